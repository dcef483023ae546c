/** Decides whether a checkout can be published, and in which order. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson, workspacePackages } from '../workspace.ts';
import { newestVersion, ReleaseError, readNotes } from './changelog.ts';
import { VERSION_FILE } from './version-places.ts';

/** @typedef {import('../workspace.ts').WorkspacePackage} WorkspacePackage */

/**
 * Throws unless the checkout is the complete release that `tag` names.
 *
 * @param {string} root
 * @param {string} tag
 */
export function checkRelease(root, tag) {
  const read = (/** @type {string} */ path) => readFileSync(join(root, path), 'utf8');
  const { version } = readJson(join(root, 'package.json'));
  const refuse = (/** @type {string} */ reason) => {
    throw new ReleaseError(`cannot release ${tag}: ${reason}`);
  };
  if (tag !== `v${version}`) refuse(`the version is ${version}, so its tag is v${version}`);
  if (newestVersion(read('CHANGELOG.md')) !== version) {
    refuse(`CHANGELOG.md does not begin with "## ${version}"`);
  }
  if (readNotes(root).length > 0) refuse('changesets are left; run scripts/set-version.ts');
  if (read(VERSION_FILE).includes(`'${version}+`)) {
    refuse(`${VERSION_FILE} has the number of a build; run scripts/set-version.ts`);
  }
}

/**
 * Returns the public packages, each after its dependencies, and the package at the top last. Every
 * package can then be installed, even if publishing stops halfway.
 *
 * @param {string} root
 * @returns {WorkspacePackage[]}
 */
export function publishingOrder(root) {
  const all = workspacePackages(root);
  /** @type {Set<WorkspacePackage>} */
  const ordered = new Set();
  const add = (/** @type {WorkspacePackage} */ found) => {
    const { name, dependencies = {} } = found.manifest;
    for (const needed of all.filter(({ manifest }) => manifest.name in dependencies)) {
      if (needed.manifest.private) {
        throw new ReleaseError(`${name} depends on ${needed.manifest.name}, which is private`);
      }
      add(needed);
    }
    ordered.add(found);
  };
  all.filter(({ manifest }) => !manifest.private).forEach(add);
  return [...ordered, { folder: '.', manifest: readJson(join(root, 'package.json')) }];
}
