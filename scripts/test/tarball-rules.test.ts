import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { tarballProblems } from '../tarball-rules.ts';

const MANIFEST = {
  name: '@dle/one',
  keywords: ['raft'],
  files: ['dist', 'src', 'MORE.md'],
  exports: { './testing': { types: './dist/testing/index.d.ts' } },
};
const GOOD = {
  'package.json': JSON.stringify(MANIFEST),
  'README.md': 'See [more](MORE.md#more) on `@dle/one/testing`.\n',
  'MORE.md': '# More\n',
  LICENSE: '',
  'api/README.md': '',
  'dist/testing/index.js': "export { fake } from './fake.js';\n",
  'dist/testing/fake.js': '',
  'dist/testing/fake.d.ts.map': '',
  'src/testing/fake.ts': '',
};

function problemsWith(changes: Record<string, string | undefined>) {
  const root = mkdtempSync(join(tmpdir(), 'dle-tarball-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries({ ...GOOD, ...changes })) {
    if (text === undefined) continue;
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return tarballProblems(root);
}

it('accepts a package that stands alone', () => {
  expect(problemsWith({})).toEqual([]);
});

it.each([
  ['there is no LICENSE', { LICENSE: undefined }],
  ['there is no API reference', { 'api/README.md': undefined }],
  ['names docs/one.md', { 'README.md': '`docs/one.md` describes `@dle/one/testing`.\n' }],
  ['MORE.md#more leads nowhere', { 'MORE.md': undefined }],
  ['has no "keywords"', { 'package.json': JSON.stringify({ ...MANIFEST, keywords: [] }) }],
  ['imports @dle/two/internal', { 'MORE.md': '# More\n```js\nimport "@dle/two/internal";\n```\n' }],
  ['does not mention @dle/one/testing', { 'README.md': 'Nothing.\n' }],
  ['dist/testing/worker.js is for tests', { 'dist/testing/worker.js': '' }],
  ['src/one.test.ts is for tests', { 'src/one.test.ts': '' }],
])('finds: %s', (problem, changes) => {
  expect(problemsWith(changes)).toEqual([expect.stringContaining(problem)]);
});
