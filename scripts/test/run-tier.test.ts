// @module-tag long

/** Runs the real Vitest on small packages, and looks at what a run prints. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import type { Run } from '../testing/results.ts';
import type { StepResult } from '../testing/steps.ts';
import { type Budgets, TIERS } from '../testing/tiers.ts';
import { REPOSITORY } from '../workspace.ts';
import type { Task } from './run-folder.ts';
import { makeFolder } from './trees.ts';

const RUNNER = join(import.meta.dirname, 'run-folder.ts');
const TAGS = `tags: [{ name: 'long' }, { name: 'release' }, { name: 'soak' }]`;

/**
 * A Vitest configuration in which the package `a` runs in two modes, as the storage package does.
 */
const CONFIG = `
const project = (name) => ({
  test: { name, root: 'a', globals: true, isolate: false, ${TAGS}, env: { MODE_NAME: name } },
});
export default { test: { ${TAGS}, projects: [project('one'), project('two')] } };`;

/** The tag is written in two parts, or Vitest would apply it to this file. */
const LONG = `// @module${'-tag'} long\n`;

/** `tests` has the content of each test file by its name, and `others` further files by path. */
async function run(task: Task, tests: Record<string, string>, others: Record<string, string> = {}) {
  const files = Object.entries(tests).map(([name, code]) => [`a/${name}.test.mjs`, code]);
  const root = makeFolder({
    'vitest.config.mjs': CONFIG,
    'a/x': '',
    ...Object.fromEntries(files),
    ...others,
  });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(root, 'node_modules'));
  const child = spawn(process.execPath, [RUNNER, JSON.stringify(task)], {
    cwd: root,
    env: { PATH: process.env.PATH, NO_COLOR: '1', DLE_TEST_ROTATION: '77' },
  });
  const [out, error, [failed]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  return { lines: out.trim().split('\n'), error, failed, root };
}

/** Returns a run of ten seconds with one step. */
function runOf(step: Partial<StepResult>, budgets = TIERS.all.budgets as Budgets): Run {
  const steps = [{ name: 'build', seconds: 3, budget: 3, isOk: true, ...step }];
  return { steps, budgets, seconds: 10, testSeconds: 7 };
}

const MIXED = {
  quick: `
    test('talks', () => console.log('chatter'));
    test('slow', { tags: 'long' }, () => {});
    test('rare', { tags: 'release' }, () => {});
    test('endless', { tags: 'soak' }, () => {});
    test.runIf(process.env.MODE_NAME === 'two')('in one mode', () => {});
    describe.skip('a page (needs chromium)', () => test('opens', () => {}));
    test('mounts', ({ skip }) => skip('needs root'));
    test.skip('unexplained', () => {});`,
};

test('a quick run imports no long file, prints sums, and says what it has left out', async () => {
  const { lines, error, failed } = await run(
    { tier: 'quick' },
    { ...MIXED, long: `${LONG}throw 1;` },
  );
  expect(lines).toEqual([
    expect.stringMatching(/^ok +a: 2 passed +\d+ s$/),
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

test('CI runs a long file in one mode, and a release run in each', {
  tags: 'long',
}, async () => {
  const tests = { ...MIXED, long: `${LONG}test('a', () => {});` };
  const { lines } = await run({ tier: 'all' }, tests);
  expect(lines.at(-1)).toBe('6 passed, 0 failed');
  expect(lines.join()).not.toContain('--all');
  expect(lines).toContain('Left for --release: the release tests of 1 files');
  expect((await run({ tier: 'release' }, tests)).lines.at(-1)).toBe('9 passed, 0 failed');
});

test('each kind of failure is counted, and shown in full', async () => {
  const tests = {
    wrong: `test('adds', () => { console.error('its log'); expect(1 + 1).toBe(3); });`,
    broken: `throw new Error('no import');`,
    hook: `afterAll(() => { throw new Error('no cleanup'); }); test('a', () => {});`,
    stray: `test('b', () => { Promise.reject(new Error('stray')); return new Promise(setImmediate); });`,
  };
  const { lines, error, failed } = await run(
    { tier: 'all', run: runOf({ name: 'lint', isOk: false }) },
    tests,
  );
  const twice = ['a/wrong.test.mjs > adds', 'a/broken.test.mjs', 'a/hook.test.mjs'];
  twice.push('outside of a test: stray');
  expect(lines.filter((line) => line.startsWith('failed: ')).sort()).toEqual(
    [...twice, ...twice, 'lint'].map((name) => `failed: ${name}`).sort(),
  );
  expect(lines).toContainEqual(expect.stringMatching(/^ +adds: expected 2 to be 3/));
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

test.for(['all', 'release'] as const)(
  'a promise without a test of CI is a failure of the run "%s"',
  async (tier) => {
    const cite = (file: string, title: string) =>
      `| \`GET\` holds. | \`packages/${file}.test.ts\`: "${title}" |`;
    const held = [
      cite('p', 'store > keeps'),
      cite('p', 'opens'),
      cite('p', 'slow'),
      cite('long', 'a'),
    ];
    const broken = [
      cite('p', 'rare'),
      cite('p', 'endless'),
      cite('p', 'renamed'),
      '| It holds. | |',
    ];
    const { lines } = await run(
      { tier },
      {},
      {
        'vitest.config.mjs': `export default { test: { globals: true, ${TAGS} } };`,
        'packages/p.test.ts': `
        describe('a store', () => test('keeps its data', () => {}));
        test.skip('opens (needs chromium)', () => {});
        test('rare', { tags: 'release' }, () => {});
        test('endless', { tags: 'soak' }, () => {});
        test('slow', { tags: 'long' }, () => {});`,
        'packages/long.test.ts': `${LONG}test('a', () => {});`,
        'docs/guarantees.md': ['| promise | test |', '| - | - |', ...held, ...broken, ''].join(
          '\n',
        ),
      },
    );
    const failures = lines.filter((line) => line.startsWith('failed: '));
    expect(failures.map((line) => line.slice(line.indexOf('|')))).toEqual(broken);
  },
);

test('a worker that dies is a failure', { tags: 'long' }, async () => {
  const { lines, failed } = await run(
    { tier: 'all' },
    {
      dies: `test('a', () => process.kill(process.pid, 'SIGKILL'));`,
    },
  );
  expect(lines).toContain('failed: a/dies.test.mjs');
  expect(failed).toBeGreaterThan(0);
});

test('the last lines say what was over its budget, which is no failure', {
  tags: 'release',
}, async () => {
  const tests = { slow: `test('a', () => new Promise((end) => setTimeout(end, 20)));` };
  const within = await run({ tier: 'quick', run: runOf({}) }, tests);
  expect(within.lines.slice(-3)).toEqual([
    '',
    'within its budget: the whole run, 10 s of 1500 s',
    '1 passed, 0 failed',
  ]);
  const budgets = { run: 9, tests: 6, file: 0.01 };
  const over = await run({ tier: 'quick', run: runOf({ budget: 2 }, budgets) }, tests);
  expect(over.lines.slice(-5)).toEqual([
    'over its budget: build, 3 s of 2 s',
    expect.stringMatching(/^over its budget: a\/slow.test.mjs, \d+ s of 0.01 s$/),
    'over its budget: the tests, 7 s of 6 s',
    'over its budget: the whole run, 10 s of 9 s',
    '1 passed, 0 failed',
  ]);
  expect(over.failed).toBe(0);
});

test('a test that blocks its worker fails at the timeout of the run, and is named', {
  tags: 'release',
}, async () => {
  const spins = `test('a', () => { require('fs').writeFileSync('pid', String(process.pid)); for (;;); });`;
  const { lines, failed, root } = await run({ tier: 'quick', timeout: 10 }, { spins });
  expect(lines).toContain('failed: a/spins.test.mjs');
  expect(lines).toContain('failed: the tests have not ended within 10 s');
  expect(failed).toBe(1);
  const worker = Number(readFileSync(join(root, 'pid'), 'utf8'));
  await vi.waitFor(() => expect(() => process.kill(worker, 0)).toThrow('ESRCH'), 30_000);
});

test('a run without any test is a failure', { tags: 'long' }, async () => {
  const { lines } = await run({ tier: 'all' }, {});
  expect(lines.slice(-2)).toEqual(['failed: no test was run', '0 passed, 1 failed']);
});
