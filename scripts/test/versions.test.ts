import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newestVersion, readNotes } from '../release/changelog.ts';
import { VERSION_FILE } from '../release/version-places.ts';
import { amendVersion, nextBuild, nextVersion } from '../release/versions.ts';
import { readTree } from '../tidy/tree.ts';
import { versionProblems } from '../tidy/version-rules.ts';
import { REPOSITORY, readJson, workspacePackages } from '../workspace.ts';
import { findings, makeFolder, manifest } from './trees.ts';

const read: (root: string, path: string) => string = (root, path) =>
  readFileSync(join(root, path), 'utf8');
const changeset: (name: string, kind: string, text: string) => string = (name, kind, text) =>
  `---\n'${name}': ${kind}\n---\n\n${text}\n`;

const OLD_ENTRY = '## 1.0.0\n\n### New\n\n- Everything.\n';
const { version: CURRENT } = readJson(join(REPOSITORY, 'package.json'));
/** A repository at version 1.0.0, with the real settings of changesets and the real version.ts. */
const FILES = {
  'package.json': { name: 'dle', version: '1.0.0' },
  'pnpm-workspace.yaml': read(REPOSITORY, 'pnpm-workspace.yaml'),
  '.changeset/config.json': read(REPOSITORY, '.changeset/config.json'),
  '.changeset/README.md': '# Changesets\n',
  'packages/common/package.json': manifest('@dle/common'),
  'packages/b/package.json': manifest('@dle/b', { dependencies: { '@dle/common': 'workspace:*' } }),
  'apps/hidden/package.json': manifest('@dle/hidden', { private: true }),
  [VERSION_FILE]: read(REPOSITORY, VERSION_FILE).replace(/(?<= = ')[^']+/g, '1.0.0'),
  'README.md': 'Install `dle-1.0.0.tgz`. Nodes of 1.0.0 need no change.\n',
  'CHANGELOG.md': `# Changelog\n\n${OLD_ENTRY}`,
};

test('the packages of this repository have one version, and the changelog begins with it', () => {
  const versions = workspacePackages().map((found) => found.manifest.version);
  expect([...new Set(versions)]).toEqual([CURRENT]);
  expect(newestVersion(read(REPOSITORY, 'CHANGELOG.md'))).toBe(CURRENT);
});

test('tidy finds each place with another version', () => {
  const files = {
    ...FILES,
    'package.json': { name: 'dle', version: '2.0.0' },
    'apps/hidden/package.json': manifest('@dle/hidden', { version: '3.0.0' }),
    [VERSION_FILE]: FILES[VERSION_FILE].replace("string = '1.0.0", "string = '4.0.0+1"),
    'docs/install.md': 'npm install ./dle-5.0.0-rc.1.tgz',
    'README.md': 'Version 6.0.0 ([changelog](CHANGELOG.md)).',
  };
  expect(findings(versionProblems, files).sort()).toEqual([
    expect.stringContaining('README.md:1: version 6.0.0,'),
    'apps/hidden/package.json:3: version 3.0.0, not 1.0.0: all packages share one',
    expect.stringContaining('docs/install.md:1: version 5.0.0-rc.1,'),
    expect.stringContaining('package.json:3: version 2.0.0,'),
    expect.stringMatching(/version.ts:\d+: version 4.0.0,/),
  ]);
});

test('a release sets the version everywhere, and writes each note once', () => {
  const root = makeFolder({
    ...FILES,
    '.changeset/a.md': changeset('@dle/b', 'patch', 'A fix: no major\none.'),
    '.changeset/b.md': '---\n"@dle/b": patch\n"@dle/hidden": minor\n---\n\nIt costs $& less.\n',
    '.changeset/c.md': '---\n---\n',
  });
  nextBuild(root);
  expect(nextBuild(root)).toBe('Nodes report 1.0.0+2.');
  expect(read(root, VERSION_FILE)).toMatch(/ VERSION = '1.0.0';.* = '1.0.0\+2';/s);

  expect(nextVersion(root)).toContain('1.1.0');
  expect([...versionProblems(readTree(root))]).toEqual([]);
  expect(read(root, VERSION_FILE)).toBe(FILES[VERSION_FILE].replaceAll("'1.0.0'", "'1.1.0'"));
  expect(read(root, 'README.md')).toBe('Install `dle-1.1.0.tgz`. Nodes of 1.0.0 need no change.\n');
  const entry = '## 1.1.0\n\n### New\n\n- It costs $& less.\n\n### Fixed\n\n- A fix: no major one.';
  expect(read(root, 'CHANGELOG.md')).toBe(`# Changelog\n\n${entry}\n\n${OLD_ENTRY}`);
  expect(readTree(root).files.filter(({ path }) => path.endsWith('/CHANGELOG.md'))).toEqual([]);
  expect(() => nextVersion(root)).toThrow('there is nothing to release');
});

test('late changesets join the newest entry, and the version stays', () => {
  const root = makeFolder({
    ...FILES,
    '.changeset/a.md': changeset('@dle/b', 'minor', 'More.'),
    '.changeset/b.md': changeset('@dle/b', 'patch', 'A fix.'),
  });
  amendVersion(root);
  const added = '- More.\n\n### Fixed\n\n- A fix.\n';
  expect(read(root, 'CHANGELOG.md')).toBe(`${FILES['CHANGELOG.md']}${added}`);
  expect(readNotes(root)).toEqual([]);
  expect(readJson(join(root, 'packages/b/package.json')).version).toBe('1.0.0');
});

test('a wrong changeset stops the release before anything is changed', () => {
  const root = makeFolder({ ...FILES, '.changeset/a.md': changeset('dle', 'minor', 'More.') });
  expect(() => nextVersion(root)).toThrow('not in the workspace');
  writeFileSync(join(root, '.changeset/b.md'), 'Only a sentence.');
  expect(() => amendVersion(root)).toThrow('.changeset/b.md is no changeset');
  expect(read(root, 'CHANGELOG.md')).toBe(FILES['CHANGELOG.md']);
  expect(read(root, '.changeset/a.md')).toContain('More.');
});
