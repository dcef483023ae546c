/**
 * The report of a public API. It has a line for each export, with the names of its members:
 * `@dle/net value TcpServer: close listen stats`.
 */
import ts from 'typescript';
import { isOurs, moduleOf } from './declarations.mjs';

/**
 * @param {ts.Program} program
 * @param {readonly import('./declarations.mjs').Entry[]} entries
 */
export function reportOf(program, entries) {
  const checker = program.getTypeChecker();
  const lines = entries.flatMap((entry) => {
    const module = moduleOf(program, entry);
    // A class that is exported with `export type` is not among these.
    const values = checker
      .getTypeOfSymbol(module)
      .getProperties()
      .map((value) => value.name);
    return checker.getExportsOfModule(module).map((exported) => {
      const kind = values.includes(exported.name) ? 'value' : 'type';
      const members = [...new Set(membersOf(checker, exported))].sort();
      return `${[`${entry.name} ${kind} ${exported.name}:`, ...members].join(' ')}\n`;
    });
  });
  return lines.sort().join('');
}

/**
 * Returns the exports and members that are in the report `before`, and not in `after`.
 *
 * @param {string} before
 * @param {string} after
 */
export function namesGone(before, after) {
  const kept = new Set(namesIn(after).flatMap((name) => [name, name.replace(' value ', ' type ')]));
  return namesIn(before).filter((name) => !kept.has(name));
}

/** @param {string} report */
function namesIn(report) {
  return [...report.matchAll(/^(.+?):(.*)$/gm)].flatMap(([, name, members]) => [
    name,
    ...members
      .split(' ')
      .slice(1)
      .map((member) => `${name}.${member}`),
  ]);
}

/**
 * Returns the properties and methods of an export, also the static and inherited ones, and the
 * words of a union of strings.
 *
 * @param {ts.TypeChecker} checker
 * @param {ts.Symbol} exported
 */
function membersOf(checker, exported) {
  const symbol =
    exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const declared = checker.getDeclaredTypeOfSymbol(symbol);
  const types = declared.isUnion() ? declared.types : [declared];
  const strings = types.flatMap((type) =>
    type.isStringLiteral() && !type.value.includes(' ') ? `'${type.value}'` : [],
  );
  const properties = [...types, checker.getTypeOfSymbol(symbol)]
    .flatMap((type) => type.getProperties())
    .filter(
      ({ name, declarations }) =>
        !name.includes('#') && name !== 'prototype' && (declarations?.some(isOurs) ?? true),
    );
  return [...strings, ...properties.map(({ name }) => name.replace(/^__@(\w+)@\d+$/, '[$1]'))];
}
