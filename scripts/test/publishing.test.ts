import { expect, test } from 'vitest';
import { checkRelease, publishingOrder } from '../release/publishing.ts';
import { VERSION_FILE } from '../release/version-places.ts';
import { makeFolder, manifest } from './trees.ts';

const FILES = {
  'package.json': { name: 'dle', version: '1.0.0' },
  '.changeset/README.md': '# Changesets\n',
  'CHANGELOG.md': '# Changelog\n\n## 1.0.0\n',
  [VERSION_FILE]: "export const BUILD_VERSION: string = '1.0.0';",
  'packages/a/package.json': manifest('@dle/a', { dependencies: { '@dle/b': 'workspace:*' } }),
  'packages/b/package.json': manifest('@dle/b'),
  'apps/c/package.json': manifest('@dle/c', { private: true }),
};

test('a tag must name the version', () => {
  const root = makeFolder(FILES);
  checkRelease(root, 'v1.0.0');
  for (const tag of ['1.0.0', 'v1.0', 'v1.0.1', 'v1.0.0-rc.1']) {
    expect(() => checkRelease(root, tag)).toThrow('its tag is v1.0.0');
  }
});

test.each([
  ['CHANGELOG.md', '# Changelog\n\n## 0.9.0\n', 'does not begin with "## 1.0.0"'],
  ['.changeset/late.md', "---\n'@dle/a': patch\n---\n\nA fix.\n", 'changesets are left'],
  [VERSION_FILE, "export const BUILD_VERSION: string = '1.0.0+1';", 'the number of a build'],
])('an unfinished release is refused: %s', (path, text, reason) => {
  expect(() => checkRelease(makeFolder({ ...FILES, [path]: text }), 'v1.0.0')).toThrow(reason);
});

test('each public package is published after its dependencies', () => {
  const names = publishingOrder(makeFolder(FILES)).map((found) => found.manifest.name);
  expect(names).toEqual(['@dle/b', '@dle/a', 'dle']);
});

test('a public package cannot depend on a private one', () => {
  const files = { ...FILES, 'packages/b/package.json': manifest('@dle/b', { private: true }) };
  expect(() => publishingOrder(makeFolder(files))).toThrow('@dle/a depends on @dle/b, which is');
});
