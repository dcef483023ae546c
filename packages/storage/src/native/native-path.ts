import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const FILE = 'dle-storage.node';

/**
 * The folder with `native` and `prebuilds`: from `src/native` or `dist/native`, from the bundle in
 * the package `dle`, from that bundle in a clone, and from the bundle in `@dle/server`.
 */
const OWN_PACKAGE = ['../..', '../../storage', '../../../packages/storage', '../../../storage'];

/** Returns the path of the addon for this platform, whether it exists or not. */
export function nativePath(): string {
  const here = thisFile();
  const prebuilt = join('prebuilds', `${process.platform}-${process.arch}`, FILE);
  for (const path of OWN_PACKAGE) {
    const folder = join(dirname(here), path);
    if (existsSync(join(folder, 'native/build.mjs'))) return join(folder, prebuilt);
  }
  return pathForBundle(here, prebuilt);
}

/**
 * CommonJS bundles have `__filename`, and modules have `import.meta.url`. Turbopack defines both, but
 * its `__filename` is a path that does not exist.
 */
function thisFile(): string {
  const name = typeof __filename === 'string' ? __filename : undefined;
  const isReal = name !== undefined && (existsSync(name) || import.meta.url === undefined);
  return isReal ? name : fileURLToPath(import.meta.url);
}

/** Looks beside the bundle, and then in the packages that the bundle could import. */
function pathForBundle(bundle: string, prebuilt: string): string {
  const beside = join(dirname(bundle), FILE);
  const places = [beside];
  let folder = bundle;
  do {
    folder = dirname(folder);
    places.push(join(folder, 'node_modules/dle/dist/storage', prebuilt));
    places.push(join(folder, 'node_modules/@dle/storage', prebuilt));
  } while (folder !== dirname(folder));
  return places.find((path) => existsSync(path)) ?? beside;
}
