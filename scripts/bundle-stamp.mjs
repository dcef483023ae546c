/**
 * Tells whether the bundle of an app was made from the present builds of the packages. Each start
 * in a clone loads this file. As TypeScript, it would cost the time and memory of stripping types.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { crc32 } from 'node:zlib';

/** The paths of the files that change with each build of a package, and their checksum. */
export const STAMP = 'dist/.bundled.json';
/** The line with which an entry point calls `refuseStale` in a clone. Packages go without it. */
export const STALE_CHECK = /^import '[./]+\/bundle\/refuse-stale\.mjs';\n/m;

/**
 * @param {string} folder of the app
 * @param {readonly string[]} paths relative to `folder`
 */
export function fingerprint(folder, paths) {
  return paths.reduce((crc, path) => crc32(readFileSync(`${folder}/${path}`), crc), 0);
}

/**
 * Throws if the bundle is older than the packages in it, as it is after `tsc -b` alone.
 *
 * @param {string} caller the URL of the app's `bundle/refuse-stale.mjs`
 */
export function refuseStale(caller) {
  const [, url] = /^(.*)\/bundle\/refuse-stale\.mjs$/.exec(caller) ?? [];
  // Inside the bundle of an application, there is nothing to compare with.
  if (url === undefined) return;
  const folder = fileURLToPath(url);
  const { paths, checksum } = JSON.parse(readFileSync(`${folder}/${STAMP}`, 'utf8'));
  if (fingerprint(folder, paths) !== checksum) {
    throw new Error(`the bundle of dle is out of date; run: node ${folder}/bundle/build.ts`);
  }
}
