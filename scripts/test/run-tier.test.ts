// @module-tag long

/** Runs the real Vitest on small packages, and looks at what a run prints. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { REPOSITORY } from '../workspace.ts';
import { makeFolder } from './trees.ts';

const RUNNER = join(REPOSITORY, 'scripts/run-tests.ts');

/**
 * A Vitest configuration in which the package `a` runs in two modes, as the storage package does.
 */
const CONFIG = `
const project = (name) => ({
  test: { name, root: 'a', globals: true, isolate: false, tags: [{ name: 'long' }, { name: 'release' }], env: { MODE_NAME: name } },
});
export default { test: { tags: [{ name: 'long' }, { name: 'release' }], projects: [project('one'), project('two')] } };`;

/** The tag is written in two parts, or Vitest would apply it to this file. */
const LONG = `// @module${'-tag'} long\n`;

/**
 * @param {'quick' | 'all' | 'release'} tier
 * @param {Record<string, string>} tests the content of each test file, by name
 * @param {string[]} failedSteps
 * @param {Record<string, string>} others further files, by path
 */
async function run(tier, tests, failedSteps = [], others = {}) {
  const files = Object.entries(tests).map(([name, code]) => [`a/${name}.test.mjs`, code]);
  const root = makeFolder({
    'vitest.config.mjs': CONFIG,
    'a/x': '',
    steps: ['0 999 build', ...failedSteps.map((name) => `1 0 ${name}`)].join('\n'),
    ...Object.fromEntries(files),
    ...others,
  });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(root, 'node_modules'));
  const child = spawn(process.execPath, [RUNNER, tier, 'steps'], {
    cwd: root,
    env: { PATH: process.env.PATH, NO_COLOR: '1', DLE_TEST_ROTATION: '77' },
  });
  const [out, error, [failed]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  return { lines: out.trim().split('\n'), error, failed };
}

const MIXED = {
  quick: `
    test('talks', () => console.log('chatter'));
    test('slow', { tags: 'long' }, () => {});
    test('rare', { tags: 'release' }, () => {});
    test.runIf(process.env.MODE_NAME === 'two')('in one mode', () => {});
    describe.skip('a page (needs chromium)', () => test('opens', () => {}));
    test('mounts', ({ skip }) => skip('needs root'));
    test.skip('unexplained', () => {});`,
};

test('a quick run imports no long file, prints sums, and says what it has left out', async () => {
  const { lines, error, failed } = await run('quick', { ...MIXED, long: `${LONG}throw 1;` });
  expect(lines).toEqual([
    expect.stringMatching(/^ok +a: 2 passed +\d+ s$/),
    '',
    'The slowest steps:',
    '  999 s  build',
    expect.stringMatching(/^ +\d+ s {2}the tests$/),
    '',
    'The slowest files:',
    expect.stringMatching(/^ +\d+ s {2}a\/quick.test.mjs$/),
    '',
    '1 skipped: needs chromium',
    '1 skipped: needs root',
    '1 skipped: in a/quick.test.mjs',
    'Left for --all: the long tests of 2 files',
    '2 passed, 0 failed',
  ]);
  expect(error).not.toContain('chatter');
  expect(failed).toBe(0);
});

test('a run of all tests includes the long ones, and runs none twice', {
  tags: 'long',
}, async () => {
  const { lines } = await run('all', { ...MIXED, long: `${LONG}test('a', () => {});` });
  expect(lines.at(-1)).toBe('7 passed, 0 failed');
  expect(lines.join()).not.toContain('--all');
  expect(lines).toContain('Left for --release: the release tests of 1 files');
  expect((await run('release', MIXED)).lines.at(-1)).toBe('7 passed, 0 failed');
});

test('each kind of failure is counted, and shown in full', async () => {
  const tests = {
    wrong: `test('adds', () => { console.error('its log'); expect(1 + 1).toBe(3); });`,
    broken: `throw new Error('no import');`,
    hook: `afterAll(() => { throw new Error('no cleanup'); }); test('a', () => {});`,
    stray: `test('b', () => { Promise.reject(new Error('stray')); return new Promise(setImmediate); });`,
  };
  const { lines, error, failed } = await run('all', tests, ['lint']);
  const twice = ['a/wrong.test.mjs > adds', 'a/broken.test.mjs', 'a/hook.test.mjs'];
  twice.push('outside of a test: stray');
  expect(lines.filter((line) => line.startsWith('failed: ')).sort()).toEqual(
    [...twice, ...twice, 'lint'].map((name) => `failed: ${name}`).sort(),
  );
  expect([lines.at(-1), failed]).toEqual(['4 passed, 9 failed', 1]);
  expect(lines.filter((line) => line.startsWith('repeat: ')).sort()).toEqual(
    ['broken', 'hook', 'wrong'].map((name) =>
      expect.stringContaining(`DLE_TEST_ROTATION='77' npx vitest run a/${name}.test.mjs`),
    ),
  );
  for (const part of ['its log', 'expected 2 to be 3', 'no import', 'no cleanup', 'stray']) {
    expect(lines.join() + error).toContain(part);
  }
});

test.for(/** @type {const} */ (['all', 'release']))(
  'a promise without a test of CI is a failure of the run "%s"',
  async (tier) => {
    const cite = (/** @type {string} */ file, /** @type {string} */ title) =>
      `| \`GET\` holds. | \`packages/${file}.test.ts\`: "${title}" |`;
    const held = [
      cite('p', 'store > keeps'),
      cite('p', 'opens'),
      cite('p', 'slow'),
      cite('long', 'a'),
    ];
    const broken = [cite('p', 'rare'), cite('p', 'renamed'), '| It holds. | |'];
    const { lines } = await run(tier, {}, [], {
      'vitest.config.mjs': `export default { test: { globals: true, tags: [{ name: 'long' }, { name: 'release' }] } };`,
      'packages/p.test.ts': `
        describe('a store', () => test('keeps its data', () => {}));
        test.skip('opens (needs chromium)', () => {});
        test('rare', { tags: 'release' }, () => {});
        test('slow', { tags: 'long' }, () => {});`,
      'packages/long.test.ts': `${LONG}test('a', () => {});`,
      'docs/guarantees.md': ['| promise | test |', '| - | - |', ...held, ...broken, ''].join('\n'),
    });
    const failures = lines.filter((line) => line.startsWith('failed: '));
    expect(failures.map((line) => line.slice(line.indexOf('|')))).toEqual(broken);
  },
);

test('a worker that dies is a failure', { tags: 'long' }, async () => {
  const { lines, failed } = await run('all', {
    dies: `test('a', () => process.kill(process.pid, 'SIGKILL'));`,
  });
  expect(lines).toContain('failed: a/dies.test.mjs');
  expect(failed).toBeGreaterThan(0);
});

test('a run without any test is a failure', { tags: 'long' }, async () => {
  const { lines } = await run('all', {});
  expect(lines.slice(-2)).toEqual(['failed: no test was run', '0 passed, 1 failed']);
});
