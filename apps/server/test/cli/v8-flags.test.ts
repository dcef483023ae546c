import { spawnSync } from 'node:child_process';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { followLoad, followRest, heapFlags, type Load, workMeter } from '../../src/cli/engine.js';

const MODULE = new URL('../../dist/cli/engine.js', import.meta.url);

it('sets only V8 flags that this version of Node knows', () => {
  // The timers fire at once, so the node comes to rest.
  const program = `
    import { systemClock } from '@dle/common';
    import { tuneEngine } from '${MODULE}';
    let now = 0;
    systemClock.now = () => (now += 1_000);
    systemClock.setTimer = (callback) => now < 500_000 && setImmediate(callback);
    tuneEngine();`;
  const { status, stderr } = spawnSync(
    process.execPath,
    ['--input-type=module', '--eval', program],
    { encoding: 'utf8', cwd: import.meta.dirname },
  );
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it.each([
  ['1', 'false'],
  ['0', 'true'],
])('with DLE_V8_FLAGS=%s, it is %s that V8 keeps its flags', (DLE_V8_FLAGS, expected) => {
  // The tag is a hash of the version and the flags.
  const program = `
    import { cachedDataVersionTag } from 'node:v8';
    import { tuneEngine } from '${MODULE}';
    const before = cachedDataVersionTag();
    tuneEngine();
    process.stdout.write(String(cachedDataVersionTag() === before));`;
  const options = { encoding: 'utf8', env: { DLE_V8_FLAGS } } as const;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', program], options);
  expect(stdout).toBe(expected);
});

it('keeps the young generation small at rest after a thread has started', () => {
  const program = `
    import { once } from 'node:events';
    import { getHeapSpaceStatistics } from 'node:v8';
    import { Worker } from 'node:worker_threads';
    import { systemClock } from '@dle/common';
    import { tuneEngine } from '${MODULE}';
    const young = () =>
      getHeapSpaceStatistics().find((one) => one.space_name === 'new_space').space_size / 1024 ** 2;
    const kept = [];
    const allocate = () => kept.push(new Array(1_000).fill(0));
    let [now, check] = [0];
    systemClock.now = () => (now += 1e6);
    systemClock.setTimer = (callback) => (check = callback);
    tuneEngine();
    while (young() < 8) allocate();
    for (let second = 0; second < 100; second++) check();
    await once(new Worker('', { eval: true }), 'exit');
    while (kept.length < 10_000) allocate();
    process.stdout.write(String(young()));`;
  const options = { encoding: 'utf8', cwd: import.meta.dirname } as const;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', program], options);
  expect(Number.parseFloat(stdout)).toBeLessThan(12);
});

it('counts a node as resting after 90 seconds without a burst', () => {
  const clock = new ManualClock();
  let present: Load | undefined;
  let usedMs = 5_000;
  const endRest = followLoad(
    clock,
    () => usedMs,
    (load) => {
      present = load;
    },
  );
  const after = (seconds: number, share: number): Load | undefined => {
    for (let second = 0; second < seconds; second++) {
      usedMs += 1_000 * share;
      clock.pass(1_000);
    }
    return present;
  };
  expect([after(3, 0.25), after(1, 0.4), after(9, 1)]).toEqual(['calm', 'busy', 'busy']);
  expect([after(89, 0), after(1, 0.1), after(1, 0.8)]).toEqual(['calm', 'resting', 'busy']);
  expect([after(60, 0), after(1, 1), after(60, 0)]).toEqual(['calm', 'busy', 'calm']);
  expect(after(30, 0)).toBe('resting');
  endRest();
  expect(present).toBe('long step');
  // The work was short after all.
  expect(after(1, 0.1)).toBe('resting');
  expect([after(3, 0.5), after(1, 0.1), after(4, 0.5)]).toEqual(['resting', 'resting', 'busy']);
  expect([after(60, 0.1), after(1, 0.5), after(29, 0.1)]).toEqual(['calm', 'busy', 'resting']);
});

it.each([
  ['busy', 32, 300, 2, 0, 'no-'],
  ['long step', 8, 30, 2, 0, 'no-'],
  ['calm', 8, 30, 1, 0, 'no-'],
  ['calm', 2, 30, 2, 0, 'no-'],
  ['resting', 32, 30, 1, 20, ''],
  ['resting', 8, 30, 1, 20, ''],
  ['resting', 2, 30, 2, 20, ''],
] as const)('sizes the heap for %s with a young generation of %i MiB', (load, young, ...set) => {
  const [percent, factor, trigger, no] = set;
  expect(heapFlags(load, () => young * 1024 ** 2).split(' ')).toEqual([
    `--heap-growing-percent=${percent}`,
    `--semi-space-growth-factor=${factor}`,
    `--incremental-marking-hard-trigger=${trigger}`,
    `--${no}optimize-for-size`,
  ]);
});

it.runIf(process.platform === 'linux')('takes no wait for the machine as work', () => {
  const worked = workMeter();
  const before = worked();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  expect(worked() - before).toBeLessThan(100);
});

it.each([
  ['a crowded machine', 850, 100, 200],
  ['a quota that is used up', 1_000, 100, 1_000],
  ['a machine with time', 500, 500, 500],
  ['a system without /proc', 500, Number.NaN, 500],
])('measures the work of a second on %s', (_, activeMs, cpuMs, expected) => {
  let seconds = 0;
  const loop = () => ({ active: seconds * activeMs, idle: seconds * (1_000 - activeMs) });
  const worked = workMeter(loop, () => seconds * cpuMs);
  let before = 0;
  for (seconds = 1; seconds < 10; seconds++) before = worked();
  expect(worked() - before).toBe(expected);
});

it('optimizes no further code only while the whole process has little to do at rest', () => {
  const clock = new ManualClock();
  let cpuMs = 0;
  const check = followRest(clock, () => cpuMs);
  const optimizesAfter = (seconds: number, share: number, isResting: boolean): boolean => {
    let flag = '';
    for (let second = 0; second < seconds; second++) {
      cpuMs += 1_000 * share;
      clock.pass(1_000);
      flag = check(isResting);
    }
    return !flag.endsWith('=0');
  };
  expect(optimizesAfter(90, 0.1, false)).toBe(true);
  expect(optimizesAfter(6, 0.1, true)).toBe(false);
  // A compaction runs in its thread.
  expect(optimizesAfter(5, 1, true)).toBe(true);
  expect(optimizesAfter(10, 0.1, true)).toBe(false);
  expect(optimizesAfter(1, 0.1, false)).toBe(true);
});
