/** Finds the packages of this repository, for all scripts. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The top folder of the repository. */
export const REPOSITORY = fileURLToPath(new URL('..', import.meta.url));

/** The folders that contain the packages, as in pnpm-workspace.yaml. */
const PACKAGE_FOLDERS = ['packages', 'apps'];

/**
 * @typedef {object} WorkspacePackage
 * @property {string} folder relative to the top folder, with forward slashes, such as
 *   `packages/net`
 * @property {any} manifest the content of its package.json
 */

/**
 * Returns all packages below `root`, sorted by folder.
 * @param {string} root
 * @returns {WorkspacePackage[]}
 */
export function workspacePackages(root = REPOSITORY) {
  return PACKAGE_FOLDERS.filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) => readdirSync(join(root, folder)).map((name) => `${folder}/${name}`))
    .filter((folder) => existsSync(join(root, folder, 'package.json')))
    .map((folder) => ({ folder, manifest: readJson(join(root, folder, 'package.json')) }));
}

/** @param {string} file */
export function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/**
 * Returns the `exports` of a package as users get them.
 *
 * @param {any} manifest
 * @returns {Record<string, any>}
 */
export function publishedExports(manifest) {
  const { './test-support': _, ...published } = manifest.exports;
  return published;
}
