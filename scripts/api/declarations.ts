/** Finds and loads the built declarations of the published packages. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { REPOSITORY, readJson } from '../workspace.ts';

/** an entry point, such as `@dle/net/testing` */
export interface Entry {
  name: string;
  file: string;
}

/** The folder with the sources of the package `dle`. */
export const WHOLE = 'apps/dle';

/** The entry points that applications use. All others export building blocks. */
export const FOR_APPLICATIONS = /^(?:dle|@?dle\/(?:client|level|server|storage))$/;

/**
 * Returns the entry points of a package, without those that only this repository uses.
 *
 * @param folder such as `packages/net`
 */
export function entriesOf(folder: string): Entry[] {
  const { name, exports } = readJson(
    join(REPOSITORY, folder === WHOLE ? '' : folder, 'package.json'),
  );
  return Object.entries<{ types: string }>(exports)
    .filter(([path, { types }]) => types !== undefined && !/internal|test-support/.test(path))
    .map(([path, { types }]) => ({
      name: name + path.slice(1),
      file: join(REPOSITORY, folder, types.replace('dist/dle/', '')),
    }));
}

export function programOf(entries: readonly Entry[]) {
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

export function moduleOf(program: ts.Program, { file }: Entry) {
  const source = program.getSourceFile(file) as ts.SourceFile;
  return program.getTypeChecker().getSymbolAtLocation(source) as ts.Symbol;
}

export function isOurs(declaration: ts.Declaration) {
  return !declaration.getSourceFile().fileName.includes('/node_modules/');
}
