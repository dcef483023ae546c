/** The three ways to change the version or its notes. Each returns a line for the user. */
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { readTree } from '../tidy/tree.ts';
import { workspacePackages } from '../workspace.ts';
import { ReleaseError, readNotes, withNotes } from './changelog.ts';
import { VERSION_FILE, versionPattern } from './version-places.ts';

const BUILD_NUMBER = /(?<=BUILD_VERSION: string = '[^'+]+)(?:\+(\d+))?(?=')/;

/** Lets changesets choose the next version, and writes it and its notes everywhere. */
export function nextVersion(root: string) {
  const notes = readNotes(root);
  if (!notes.some(({ section }) => section !== undefined)) {
    throw new ReleaseError('there is nothing to release: describe a change with "npx changeset"');
  }
  const changeset = createRequire(import.meta.url).resolve('@changesets/cli/bin.js');
  const run = spawnSync(process.execPath, [changeset, 'version'], { cwd: root, encoding: 'utf8' });
  if (run.status !== 0) throw new ReleaseError(`${run.stdout}${run.stderr}changesets has failed`);

  // The tool `changesets` updates only the packages below the top folder, so the other places
  // follow here.
  const version = versionOf(root);
  for (const { path, lines } of readTree(root).files) {
    const pattern = versionPattern(path);
    if (pattern === undefined) continue;
    const changed = lines.map((line) => line.replace(pattern, version)).join('\n');
    if (changed !== lines.join('\n')) writeFileSync(join(root, path), `${changed}\n`);
  }
  edit(root, VERSION_FILE, (text) => text.replace(BUILD_NUMBER, ''));
  edit(root, 'CHANGELOG.md', (text) => withNotes(text, version, notes));
  return `The version is ${version}. Edit its entry in CHANGELOG.md, and commit.`;
}

/** Moves the changesets into the entry of the current version, which must not be published yet. */
export function amendVersion(root: string) {
  const [version, notes] = [versionOf(root), readNotes(root)];
  edit(root, 'CHANGELOG.md', (text) => withNotes(text, version, notes));
  for (const { file } of notes) rmSync(file);
  return `The version stays ${version}. Changesets moved into CHANGELOG.md: ${notes.length}.`;
}

/** Raises the number after the `+` of the version that nodes report. */
export function nextBuild(root: string) {
  const [, last = '0'] = BUILD_NUMBER.exec(readFileSync(join(root, VERSION_FILE), 'utf8')) ?? [];
  const build = `+${Number(last) + 1}`;
  edit(root, VERSION_FILE, (text) => text.replace(BUILD_NUMBER, build));
  return `Nodes report ${versionOf(root)}${build}.`;
}

function versionOf(root: string): string {
  return workspacePackages(root)[0].manifest.version;
}

function edit(root: string, path: string, change: (text: string) => string) {
  writeFileSync(join(root, path), change(readFileSync(join(root, path), 'utf8')));
}
