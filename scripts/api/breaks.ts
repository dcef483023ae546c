/** Finds the changes of signatures that demand more of a program than before. */
import ts from 'typescript';

/**
 * Something that a program gives or gets: a field, such as `Options.ttl`, or an argument, such as
 * `open(1)`. `isPassed`: dle passes it to a function that a program may have written.
 */
interface Slot {
  parent: string;
  isRequired: boolean;
  isPassed?: boolean;
}

/** Returns a sentence for each break between two lists of signatures. */
export function breaksBetween(before: readonly string[], after: readonly string[]) {
  const known = slotsOf(before);
  return [...slotsOf(after)].flatMap(([path, { parent, isRequired, isPassed }]) => {
    if (!known.has(parent)) return [];
    if (isPassed && !known.has(path))
      return [`${path} is a new argument for a function of a program`];
    return isRequired && !known.get(path)?.isRequired ? [`${path} is now required`] : [];
  });
}

/** Returns a sentence for each export, member or word of a union that only `before` has. */
export function namesGone(before: readonly string[], after: readonly string[]) {
  const exported = new Set(after.flatMap((line) => [line, line.replace(' value ', ' type ')]));
  const exports = before.filter((line) => line.startsWith('export ') && !exported.has(line));
  const kept = slotsOf(after);
  const members = [...slotsOf(before)]
    .filter(([path, { parent }]) => kept.has(parent) && !kept.has(path))
    .map(([path]) => path);
  return [...exports, ...members].map((name) => `${name} is gone`);
}

function slotsOf(lines: readonly string[]) {
  const statements = parse(lines);
  const slots: Map<string, Slot> = new Map();
  /** The fewest arguments that an overload of a function needs. */
  const fewest: Map<string, number> = new Map();

  const addCall: (node: ts.SignatureDeclaration, path: string, isPassed: boolean) => void = (
    { parameters, type },
    path,
    isPassed,
  ) => {
    const needed = parameters.filter((one) => !one.questionToken && !one.dotDotDotToken).length;
    const least = Math.min(needed, fewest.get(path) ?? needed);
    fewest.set(path, least);
    for (let at = 0; at < parameters.length || slots.has(`${path}(${at + 1})`); at++) {
      slots.set(`${path}(${at + 1})`, { parent: path, isRequired: at < least, isPassed });
      addType(parameters[at]?.type, `${path}(${at + 1})`);
    }
    if (isPassed) addType(type, path);
  };

  const addMember: (node: ts.Node, parent: string, isOurs: boolean) => void = (
    node,
    parent,
    isOurs,
  ) => {
    const { name, questionToken, type } = node as ts.PropertySignature;
    const path = [parent, name?.getText()].filter(Boolean).join('.');
    if (name) slots.set(path, { parent, isRequired: !isOurs && !questionToken });
    const call = type && !ts.isFunctionLike(node) ? type : node;
    if (ts.isFunctionLike(call)) addCall(call, path, !isOurs);
    else if (!isOurs) addType(type, path);
  };

  const addType: (node: ts.Node | undefined, path: string) => void = (node, path) => {
    if (node === undefined) return;
    if (ts.isFunctionTypeNode(node)) addCall(node, path, true);
    else if (ts.isTypeElement(node)) addMember(node, path, false);
    else if (ts.isStringLiteral(node))
      slots.set(`${path}.'${node.text}'`, { parent: path, isRequired: false });
    else if (ts.isExpressionWithTypeArguments(node)) {
      const bases = statements.filter(ts.isInterfaceDeclaration);
      addType(
        bases.find(({ name }) => name.text === node.expression.getText()),
        path,
      );
    } else if (ts.isUnionTypeNode(node) && node.types.filter(hasFields).length > 1) {
      // A program need not use a new variant. A variant is known by its tag, or by its place.
      for (const [at, variant] of node.types.entries()) {
        const own = `${path}<${/'.*?'/.exec(variant.getText()) ?? at + 1}>`;
        slots.set(own, { parent: path, isRequired: false });
        addType(variant, own);
      }
    } else ts.forEachChild(node, (child) => addType(child, path));
  };

  const addClass: (node: ts.ClassDeclaration, path: string) => void = (
    { members, heritageClauses },
    path,
  ) => {
    const name = heritageClauses?.[0].types[0].expression.getText();
    const base = statements.filter(ts.isClassDeclaration).find((one) => one.name?.text === name);
    if (base) addClass(base, path);
    for (const member of members) addMember(member, path, true);
  };

  for (const node of statements) {
    if (ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node)) {
      slots.set(node.name.text, { parent: '', isRequired: false });
      addType(node, node.name.text);
    } else {
      addMember(
        ts.isVariableStatement(node) ? node.declarationList.declarations[0] : node,
        '',
        true,
      );
      if (ts.isClassDeclaration(node)) addClass(node, `${node.name?.text}`);
    }
  }
  return slots;
}

function hasFields(node: ts.Node) {
  return node.getText().includes('{');
}

/** Turns the lines of `signaturesOf` back into declarations. */
function parse(lines: readonly string[]) {
  const declarations = lines.map((line) => {
    const [, name, kind, rest] = /^(\w+) (class|interface|type|function)\b(.*)/.exec(line) ?? [];
    if (kind === undefined) return /^\w+:/.test(line) ? `const ${line};` : '';
    if (kind === 'type' || kind === 'function') return `${kind} ${name}${rest}`;
    const members = lines.filter((other) => other.startsWith(`${name} { `));
    return `${kind} ${name}${rest} {${members.map((one) => one.slice(name.length + 2, -1)).join('')}}`;
  });
  return ts.createSourceFile('api.d.ts', declarations.join('\n'), ts.ScriptTarget.Latest, true)
    .statements;
}
