/** Decides whether a checkout can be published, and in which order. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson, type WorkspacePackage, workspacePackages } from '../workspace.ts';
import { newestVersion, ReleaseError, readNotes } from './changelog.ts';
import { VERSION_FILE } from './version-places.ts';

/** Throws unless the checkout is the complete release that `tag` names. */
export function checkRelease(root: string, tag: string) {
  const read = (path: string) => readFileSync(join(root, path), 'utf8');
  const { version } = readJson(join(root, 'package.json'));
  const refuse = (reason: string) => {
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
 */
export function publishingOrder(root: string): WorkspacePackage[] {
  const all = workspacePackages(root);
  const ordered: Set<WorkspacePackage> = new Set();
  const add = (found: WorkspacePackage) => {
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
