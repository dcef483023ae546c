import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { guardPackage } from '../node-guard.ts';
import { refusal } from '../old-node.mjs';
import { REPOSITORY, readJson, workspacePackages } from '../workspace.ts';

const SENTENCE = 'dle needs Node 26.15 or newer, but this is Node 24.1.0.';
const AS_OLD =
  "data:text/javascript,Object.defineProperty(process.versions,'node',{value:'24.1.0'})";

function node(cwd: string, ...words: string[]) {
  const options = { cwd, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, words, options);
  return { status, said: `${stdout}${stderr}`.trim() };
}

test.each([
  { node: '26.15.0' },
  { node: '27.0.0' },
  { node: '100.1.0' },
  { node: '24.3.0', bun: '1.5.0' },
  { node: '24.2.0', deno: '2.5.0' },
  undefined,
])('%j is accepted', (versions) => {
  expect(refusal(versions)).toBeUndefined();
});

test.each(['26.14.9', '26.9.0', '25.20.0', '9.99.9'])('Node %s is refused', (node) => {
  expect(refusal({ node })).toBe(SENTENCE.replace('24.1.0', node));
});

test('all manifests require the version that the sentence names', () => {
  const manifests = workspacePackages().map(({ manifest }) => manifest);
  for (const { engines } of [readJson(join(REPOSITORY, 'package.json')), ...manifests]) {
    expect(engines.node).toBe(`>=${/\d+\.\d+/.exec(SENTENCE)}.0`);
  }
});

test.each([
  'scripts/setup.mjs',
  'scripts/pack.mjs',
  'scripts/before-prepare.mjs',
  'apps/dle/bin/dle.js',
  'apps/dle/bin/dle-server.js',
  'apps/dle/bin/dle-store.js',
  'apps/server/bin/dle-server.js',
])('%s answers an old Node with the sentence, and loads no TypeScript before', (program) => {
  const words = ['--no-strip-types', '--import', AS_OLD, program, '--help'];
  expect(node(REPOSITORY, ...words)).toEqual({ status: 1, said: SENTENCE });
});

test('a guarded package has nothing that fails before its guard, and still works', async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'dle-guard-'));
  const files = {
    'package.json': '{ "type": "module" }',
    'dist/index.js': "import { work } from './work.js';\nconsole.log(work());",
    'dist/name.js': "export const name = 'disposed';",
    'dist/work.js': [
      "import { mkdtempDisposable as make } from 'node:fs/promises';",
      "import { name } from './name.js';",
      'export function work() {',
      '  using _ = { [Symbol.dispose]: () => console.log(name) };',
      '  return typeof make;',
      '}',
    ].join('\n'),
  };
  mkdirSync(join(root.path, 'dist'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root.path, name), text);
  await guardPackage(root.path, { exports: { '.': { default: './dist/index.js' } } });

  expect(readFileSync(join(root.path, 'dist/work.js'), 'utf8')).not.toMatch(/using _ |from .node:/);
  expect(node(root.path, 'dist/index.js')).toEqual({ status: 0, said: 'disposed\nfunction' });
  expect(node(root.path, '--import', AS_OLD, 'dist/index.js')).toEqual({
    status: 1,
    said: expect.stringContaining(`\n[Error: ${SENTENCE}]\n\nNode.js`),
  });
});
