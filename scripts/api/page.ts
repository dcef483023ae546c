/**
 * Generates `docs/api.md`: each name that applications use, with the first sentence of its doc
 * comment. A class also has its members. `@internal` hides a name.
 */
import ts from 'typescript';
import { type Entry, isOurs, moduleOf } from './declarations.ts';

const HEAD = `# API

<!-- "npx pnpm api" generates this page from the doc comments. -->

This page lists every name that applications use. \`dle\` itself exports the most common ones, and
\`dle/client\` also exports the codecs and errors. Your editor shows the full signatures.
The guides have examples and options: [open](open.md), [store](store.md), [client](client.md),
[values](values.md), [tables](tables.md), [transactions](transactions.md), [time to live](ttl.md),
[watches](watch.md), [locks](coordination.md), [jobs](jobs.md), [replicate](replicate.md),
[Level](level.md).`;

export interface Named {
  name: string;
  symbol: ts.Symbol;
}

/**
 * Returns the page, and the names that have no sentence. A name that several entries export is
 * listed under the first.
 */
export function pageOf(program: ts.Program, entries: readonly Entry[]) {
  const checker = program.getTypeChecker();
  const undescribed: string[] = [];
  const itemIn: (owner: string) => (named: Named) => string =
    (owner) =>
    ({ name, symbol }) => {
      const sentence = sentenceOf(checker, symbol);
      if (sentence === '') undescribed.push(owner + name);
      return `- \`${name}${parametersOf(symbol)}\`: ${sentence}`;
    };
  const paragraphs = [HEAD];
  const listed: Set<ts.Symbol> = new Set();
  for (const entry of entries) {
    const exports = exportsOf(program, entry).filter(({ symbol }) => !listed.has(symbol));
    for (const { symbol } of exports) listed.add(symbol);
    paragraphs.push(`## ${entry.name}`);
    const item = itemIn(`${entry.name} `);
    const classes = exports.filter(({ symbol }) => symbol.flags & ts.SymbolFlags.Class);
    const others = exports.filter((named) => !classes.includes(named));
    const values = others.filter(({ symbol }) => symbol.flags & ts.SymbolFlags.Value);
    if (values.length > 0) paragraphs.push(values.map(item).join('\n'));
    for (const { name, symbol } of classes) {
      paragraphs.push(`### ${name}`, item({ name, symbol }).replace(/^.*?`: /, ''));
      const members = membersOf(checker, symbol).map(itemIn(`${entry.name} ${name}.`));
      if (members.length > 0) paragraphs.push(members.join('\n'));
    }
    const types = others.filter((named) => !values.includes(named));
    if (types.length > 0) paragraphs.push(`### Types of ${entry.name}`, types.map(item).join('\n'));
  }
  return { text: `${paragraphs.join('\n\n')}\n`, undescribed };
}

function exportsOf(program: ts.Program, entry: Entry): Named[] {
  const checker = program.getTypeChecker();
  return checker
    .getExportsOfModule(moduleOf(program, entry))
    .map((exported) => ({
      name: exported.name,
      symbol: exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported,
    }))
    .filter(({ symbol }) => isShown(symbol))
    .sort((a, b) => a.name.localeCompare(b.name, 'en'));
}

/**
 * Returns the static and other members of a class in the order of its source, also inherited ones.
 */
function membersOf(checker: ts.TypeChecker, owner: ts.Symbol): Named[] {
  const of: (type: ts.Type, prefix: string) => Named[] = (type, prefix) =>
    type
      .getProperties()
      // Symbols, private names, and the `name` of an error say nothing to a reader.
      .filter((symbol) => /^(?!name$)[a-z]\w*$/i.test(symbol.name) && isShown(symbol))
      .map((symbol) => ({ name: prefix + symbol.name, symbol }));
  return [
    ...of(checker.getTypeOfSymbol(owner), `${owner.name}.`),
    ...of(checker.getDeclaredTypeOfSymbol(owner), ''),
  ];
}

function isShown({ declarations = [] }: ts.Symbol) {
  return declarations.some(
    (declaration) =>
      isOurs(declaration) &&
      !(
        ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier
      ) &&
      !ts.getJSDocTags(declaration).some(({ tagName }) => tagName.text === 'internal'),
  );
}

function sentenceOf(checker: ts.TypeChecker, symbol: ts.Symbol) {
  const comment = ts.displayPartsToString(symbol.getDocumentationComment(checker));
  return /^(?:`[^`]*`|[^`])+?[.](?= |$)/.exec(comment.replace(/\s+/g, ' '))?.[0] ?? '';
}

/**
 * Returns `(key, options?)` for a function or method. Of overloads, the last is the most general.
 */
function parametersOf({ declarations = [] }: ts.Symbol) {
  const last = declarations.at(-1);
  if (last === undefined || !ts.isFunctionLike(last) || ts.isAccessor(last)) return '';
  const names = last.parameters.map(
    ({ dotDotDotToken, name, questionToken }) =>
      (dotDotDotToken ? '...' : '') +
      (ts.isIdentifier(name) ? name.text : 'options') +
      (questionToken ? '?' : ''),
  );
  return `(${names.join(', ')})`;
}
