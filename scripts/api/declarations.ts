/** Finds and loads the built declarations of the published packages. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { REPOSITORY, readJson } from '../workspace.ts';

/** @typedef {{ name: string, file: string }} Entry an entry point, such as `@dle/net/testing` */

/** The folder with the sources of the package `dle`. */
export const WHOLE = 'apps/dle';

/** The entry points that applications use. All others export building blocks. */
export const FOR_APPLICATIONS = /^(?:dle|@?dle\/(?:client|level|server|storage))$/;

/**
 * Returns the entry points of a package, without those that only this repository uses.
 *
 * @param {string} folder such as `packages/net`
 * @returns {Entry[]}
 */
export function entriesOf(folder) {
  const { name, exports } = readJson(
    join(REPOSITORY, folder === WHOLE ? '' : folder, 'package.json'),
  );
  return Object.entries(exports)
    .filter(([path, { types }]) => types !== undefined && !/internal|test-support/.test(path))
    .map(([path, { types }]) => ({
      name: name + path.slice(1),
      file: join(REPOSITORY, folder, types.default.replace('dist/dle/', '')),
    }));
}

/** @param {readonly Entry[]} entries */
export function programOf(entries) {
  const files = entries.map(({ file }) => file);
  const missing = files.find((file) => !existsSync(file));
  if (missing) throw new Error(`there is no ${missing}: run "node scripts/setup.mjs" first`);
  return ts.createProgram(files, {
    module: ts.ModuleKind.NodeNext,
    lib: ['lib.esnext.d.ts'],
    strict: true,
    types: ['node'],
    typeRoots: [join(REPOSITORY, 'node_modules/@types')],
  });
}

/**
 * @param {ts.Program} program
 * @param {Entry} entry
 */
export function moduleOf(program, { file }) {
  const source = /** @type {ts.SourceFile} */ (program.getSourceFile(file));
  return /** @type {ts.Symbol} */ (program.getTypeChecker().getSymbolAtLocation(source));
}

/** @param {ts.Declaration} declaration */
export function isOurs(declaration) {
  return !declaration.getSourceFile().fileName.includes('/node_modules/');
}
