/**
 * Lists what programs compile against: the exports, their signatures, and those of each type that
 * they mention. A class or an interface has a line for each member that is neither private nor
 * `@internal`: `Lock { token: number; }`.
 */
import ts from 'typescript';
import { type Entry, isOurs, moduleOf } from './declarations.ts';

const printer = ts.createPrinter({ removeComments: true });

/**
 * Returns each line with the file that declares it. `isUsable` says whether a program can call or
 * build the declaration as it stands.
 */
export function signaturesOf(
  program: ts.Program,
  entries: readonly Entry[],
): { file: string; line: string; isUsable: boolean }[] {
  const checker = program.getTypeChecker();
  const reached = new Set(
    entries
      .flatMap((entry) => checker.getExportsOfModule(moduleOf(program, entry)))
      .flatMap((symbol) => declarationsOf(checker, symbol)),
  );
  const usable = usableFrom(checker, reached);
  const follow: (node: ts.Node) => void = (node) => {
    if (isHidden(node)) return;
    const symbol = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
    for (const each of declarationsOf(checker, symbol)) reached.add(each);
    ts.forEachChild(node, follow);
  };
  // The loop also visits what it adds.
  for (const declaration of reached) ts.forEachChild(declaration, follow);
  const declared = [...reached].flatMap((declaration) => {
    const file = declaration.getSourceFile().fileName;
    return linesOf(declaration).map((line) => ({ file, line, isUsable: usable.has(declaration) }));
  });
  return [...entries.flatMap((entry) => exportsOf(program, entry)), ...declared];
}

/**
 * Returns lines such as `export @dle/net value TcpServer`. An `export *` is one line, because the
 * names behind it are listed where they come from.
 */
function exportsOf(program: ts.Program, entry: Entry) {
  const module = moduleOf(program, entry);
  // A class that is exported with `export type` is no property of the module.
  const values = program.getTypeChecker().getTypeOfSymbol(module);
  return [...(module.exports?.values() ?? [])].map(({ name }) => {
    const kind = values.getProperty(name) ? 'value' : 'type';
    const what = name === ts.InternalSymbolName.ExportStar ? '*' : `${kind} ${name}`;
    return { file: entry.file, line: `export ${entry.name} ${what}`, isUsable: true };
  });
}

/**
 * Returns the exports, and the types that they mention as a whole. It leaves out the classes that
 * are not exported, which no program can construct.
 */
function usableFrom(checker: ts.TypeChecker, exported: ReadonlySet<ts.Declaration>) {
  const usable = new Set(exported);
  const follow: (node: ts.Node) => void = (node) => {
    if (isHidden(node) || ts.isIndexedAccessTypeNode(node)) return;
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

/** Returns the declarations of a symbol that stand at the top level of one of our files. */
function declarationsOf(checker: ts.TypeChecker, symbol: ts.Symbol | undefined) {
  const isAlias = symbol !== undefined && symbol.flags & ts.SymbolFlags.Alias;
  const declarations = (isAlias ? checker.getAliasedSymbol(symbol) : symbol)?.declarations ?? [];
  return declarations.filter(
    (each) =>
      isOurs(each) && (ts.isVariableDeclaration(each) || each.parent === each.getSourceFile()),
  );
}

function linesOf(declaration: ts.Declaration) {
  const whole = textOf(declaration).replace(/^(?:export )?(?:declare )?(\w+) (\w+)/, '$2 $1');
  if (!ts.isClassDeclaration(declaration) && !ts.isInterfaceDeclaration(declaration)) {
    return [whole];
  }
  const body = ['{', ...declaration.members.map(textOf), '}'].join(' ');
  return [
    whole.slice(0, -body.length).trimEnd(),
    ...declaration.members
      .filter((member) => !isHidden(member))
      .map((member) => `${declaration.name?.text} { ${textOf(member)} }`),
  ];
}

function textOf(node: ts.Node) {
  return printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replace(/\s+/g, ' ');
}

function isHidden(node: ts.Node) {
  if (ts.isClassElement(node) && /^#?private\b/.test(node.getText())) return true;
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}
