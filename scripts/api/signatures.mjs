/**
 * Lists the signatures that programs compile against: those of the exports, and of each type that
 * they mention. A class or an interface has a line for each member: `Lock { token: number; }`.
 */
import ts from 'typescript';
import { isOurs, moduleOf } from './declarations.mjs';

const INTERNAL = ' // internal';
const printer = ts.createPrinter({ removeComments: true });

/**
 * Returns each line with the file that declares it. The types that an `@internal` member mentions
 * are listed too, but not the types that those mention, which are most of dle. `isUsable`
 * says whether a program can call or build the declaration as it stands.
 *
 * @param {ts.Program} program
 * @param {readonly import('./declarations.mjs').Entry[]} entries
 * @returns {{ file: string, line: string, isUsable: boolean }[]}
 */
export function signaturesOf(program, entries) {
  const checker = program.getTypeChecker();
  const reached = new Set(
    entries
      .flatMap((entry) => checker.getExportsOfModule(moduleOf(program, entry)))
      .flatMap((symbol) => declarationsOf(checker, symbol)),
  );
  const usable = usableFrom(checker, reached);
  /** @type {Set<ts.Declaration>} */
  const behindInternals = new Set();
  /** @type {(node: ts.Node, found: Set<ts.Declaration>) => void} */
  const follow = (node, found) => {
    if (ts.isIdentifier(node)) {
      for (const each of declarationsOf(checker, checker.getSymbolAtLocation(node)))
        found.add(each);
    }
    ts.forEachChild(node, (child) => follow(child, isInternal(child) ? behindInternals : found));
  };
  // The loop also visits what it adds.
  for (const declaration of reached) follow(declaration, reached);
  return [...new Set([...reached, ...behindInternals])].flatMap((declaration) => {
    const file = declaration.getSourceFile().fileName;
    return linesOf(declaration).map((line) => ({ file, line, isUsable: usable.has(declaration) }));
  });
}

/**
 * Returns the exports, and the types that they mention as a whole. It leaves out the classes that
 * are not exported, which no program can construct.
 *
 * @param {ts.TypeChecker} checker
 * @param {ReadonlySet<ts.Declaration>} exported
 */
function usableFrom(checker, exported) {
  const usable = new Set(exported);
  /** @type {(node: ts.Node) => void} */
  const follow = (node) => {
    if (isInternal(node) || ts.isIndexedAccessTypeNode(node)) return;
    if (ts.isTypeNode(node) && /^(?:Partial|Pick)<.*>$/s.test(node.getText())) return;
    const symbol = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
    for (const each of declarationsOf(checker, symbol)) {
      if (!ts.isClassDeclaration(each) || ts.isHeritageClause(node.parent.parent)) usable.add(each);
    }
    ts.forEachChild(node, follow);
  };
  for (const declaration of usable) follow(declaration);
  return usable;
}

/**
 * Returns the lines that only `before` has, those that only `after` has, and the internal ones
 * among the latter. A known line that is now marked as internal is in none of them.
 *
 * @param {readonly string[]} before
 * @param {readonly string[]} after
 */
export function compareSignatures(before, after) {
  const unmarked = (/** @type {string} */ line) => line.replace(INTERNAL, '');
  const [known, kept] = [before, after].map((lines) => new Set(lines.map(unmarked)));
  const added = after.filter((line) => !known.has(unmarked(line)));
  return {
    changed: before.filter((line) => !kept.has(unmarked(line))),
    added,
    leaked: added.filter((line) => line.endsWith(INTERNAL)),
  };
}

/**
 * Returns the declarations of a symbol that stand at the top level of one of our files.
 *
 * @param {ts.TypeChecker} checker
 * @param {ts.Symbol | undefined} symbol
 */
function declarationsOf(checker, symbol) {
  const isAlias = symbol !== undefined && symbol.flags & ts.SymbolFlags.Alias;
  const declarations = (isAlias ? checker.getAliasedSymbol(symbol) : symbol)?.declarations ?? [];
  return declarations.filter(
    (each) =>
      isOurs(each) && (ts.isVariableDeclaration(each) || each.parent === each.getSourceFile()),
  );
}

/** @param {ts.Declaration} declaration */
function linesOf(declaration) {
  const mark = (/** @type {ts.Node} */ node) => (isInternal(node) ? INTERNAL : '');
  const whole = textOf(declaration).replace(/^(?:export )?(?:declare )?(\w+) (\w+)/, '$2 $1');
  if (!ts.isClassDeclaration(declaration) && !ts.isInterfaceDeclaration(declaration)) {
    return [whole + mark(declaration)];
  }
  const body = ['{', ...declaration.members.map(textOf), '}'].join(' ');
  return [
    whole.slice(0, -body.length).trimEnd() + mark(declaration),
    ...declaration.members
      .map((member) => `${declaration.name?.text} { ${textOf(member)} }${mark(member)}`)
      .filter((line) => !line.includes('{ #private; }')),
  ];
}

/** @param {ts.Node} node */
function textOf(node) {
  return printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replace(/\s+/g, ' ');
}

/** @param {ts.Node} node */
function isInternal(node) {
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}
