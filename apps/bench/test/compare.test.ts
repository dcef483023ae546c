import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { describe, expect, it } from 'vitest';
import { figuresOf } from '../src/compare/figures.js';
import { meanRatio, verdictOf } from '../src/compare/ratio.js';
import { directory, finish, json, POSITIVE, start } from './support/program.js';

const CHECKOUT = join(import.meta.dirname, '../../..');
const SHORT = ['--seconds', '1', '--starts', '2', '--json', 'out.json'];

describe('meanRatio', () => {
  it.each([2, 4, 8, 12, 30])('has the truth in 19 of 20 intervals with %i starts', (length) => {
    const random = new SeededRandom(length);
    const uniform = () => randomBelow(random, 10_000) / 9_999 - 0.5;
    const noise = () => Array.from({ length: 12 }, uniform).reduce((sum, one) => sum + one);
    const runs = Array.from({ length: 2_000 }, () =>
      meanRatio(Array.from({ length }, () => 1.05 * Math.exp(0.02 * noise()))),
    );
    const right = runs.filter((run) => run!.low <= 1.05 && 1.05 <= run!.high);
    expect(right.length / runs.length).toBeGreaterThan(0.935);
    expect(right.length / runs.length).toBeLessThan(0.965);
  });

  it('finds 5 % although one start of ten has stalled', () => {
    const ratios = [1.04, 1.06, 1.05, 1.03, 1.07, 0.6, 1.05, 1.04, 1.06, 1.05];
    const { value, low, high } = meanRatio(ratios)!;
    expect(value).toBeCloseTo(1.05, 2);
    expect([low > 1.03, high < 1.07]).toEqual([true, true]);
  });

  it('gives no interval for one start, or for a cost that is not there', () => {
    expect(meanRatio([1.1])).toBeUndefined();
    expect(meanRatio([Number.NaN, Number.NaN])).toBeUndefined();
  });
});

it.each([
  [0.9, 0.99, 'faster'],
  [0.98, 1.03, 'within 3 %'],
  [0.98, 1.04, 'unclear'],
  [1.01, 1.08, 'SLOWER'],
  [1.04, 1.08, 'SLOWER by over 3 %'],
])('the verdict for %f to %f is %s', (low, high, verdict) => {
  expect(verdictOf({ value: (low + high) / 2, low, high })).toBe(verdict);
});

it('names a slower part if the whole is unclear', () => {
  const between = (low: number, high: number) => ({ value: (low + high) / 2, low, high });
  const parts = { client: undefined, leader: between(1.02, 1.14), follower: between(1.005, 1.1) };
  expect(verdictOf(between(0.99, 1.06), parts)).toBe('SLOWER leader');
  expect(verdictOf(between(0.99, 1.03), parts)).toBe('within 3 %');
});

it('does not call a build faster that has moved more work to the background', () => {
  const total = { value: 1.1, low: 1.04, high: 1.16 };
  expect(verdictOf({ value: 0.9, low: 0.88, high: 0.92 }, {}, total)).toBe('SLOWER with upkeep');
});

it('finds 5 % although the faster build fills a segment, and counts that in the total', () => {
  const block = (all: number) => {
    const times = { client: 0, leader: all, follower: 0, all, total: all };
    return { ...times, bytes: 500, operations: 10, elapsedMs: 5 };
  };
  const old = [100, 100, 400, 200, 100, 100, 100, 100];
  expect(figuresOf(old.map((all) => [block(all), block(105)]))).toMatchObject([
    { leader: 10, all: 10, total: 15, bytes: 50, rate: 2_000 },
    { leader: 10.5, all: 10.5, total: 10.5 },
  ]);
});

describe.runIf(existsSync('/proc/self/schedstat'))(
  'bench compare (needs Linux)',
  { tags: 'long' },
  () => {
    it('finds a store that does more work', { tags: 'release' }, async () => {
      const build = join(directory, 'wasteful');
      mkdirSync(join(build, 'apps/server/dist'), { recursive: true });
      mkdirSync(join(build, 'packages/storage/dist'), { recursive: true });
      writeFileSync(join(build, 'package.json'), '{ "type": "module" }');
      const real = pathToFileURL(join(CHECKOUT, 'packages/storage/dist/index.js'));
      writeFileSync(
        join(build, 'packages/storage/dist/index.js'),
        `import { openSync, writeSync } from 'node:fs';
      import { LogStore } from '${real}';
      export { LogStore };
      const { getSync, batch } = LogStore.prototype;
      LogStore.prototype.getSync = function (key) {
        for (let at = 0; at < 1_000; at++) getSync.call(this, key);
        return getSync.call(this, key);
      };
      const [sink, waste] = [openSync('/dev/null', 'w'), Buffer.alloc(2 ** 28)];
      LogStore.prototype.batch = function (...all) {
        writeSync(sink, waste);
        return batch.apply(this, all);
      };`,
      );
      const only = ['--only', 'store-get,store-batch'];
      const { exitCode, stderr } = await finish(
        start('compare', CHECKOUT, 'wasteful', ...only, ...SHORT),
      );
      expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
      const [gets, batches] = json().rows;
      // A short run measures few waves, so the waste of one must outweigh a whole compaction.
      expect(gets.all.value).toBeGreaterThan(10);
      expect(batches.bytes.value).toBeGreaterThan(3);
    });

    it('measures the cluster of the previous release', {
      tags: 'release',
    }, async () => {
      const started = start('compare', '5da98910', '--only', 'put,SET', ...SHORT);
      const { exitCode, stderr } = await finish(started);
      expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
      const ratio = { value: POSITIVE };
      const ratios = { client: ratio, leader: ratio, follower: ratio, bytes: ratio, rate: ratio };
      expect(json().rows).toMatchObject(
        ['put', 'SET'].map((row) => ({ row, starts: 2, ...ratios })),
      );
      expect(readdirSync(directory)).toEqual(['out.json']);
    });

    it('names a commit that is not there', async () => {
      const { exitCode, stderr } = await finish(start('compare', 'no-such-commit'));
      expect(exitCode).toBe(1);
      expect(stderr).toContain('the commit no-such-commit is not in this checkout');
    });
  },
);
