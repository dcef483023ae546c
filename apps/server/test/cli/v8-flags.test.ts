import { spawnSync } from 'node:child_process';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import {
  afterFirstRequests,
  followLoad,
  followRest,
  followTakeovers,
  heapFlags,
  type Load,
  workMeter,
} from '../../src/cli/engine.js';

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
  const worked = workMeter(() => 0);
  const before = worked();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  expect(worked() - before).toBeLessThan(100);
});

it.each([
  ['light load on a crowded machine', 100, 850, 100, 150],
  ['full load on a crowded machine', 8_000, 850, 100, 850],
  ['few, large requests', 100, 500, 500, 500],
  ['a system without /proc', 100, 500, Number.NaN, 500],
])('measures the work of a second with %s', (_, requests, activeMs, cpuMs, expected) => {
  let seconds = 0;
  const times = (each: number) => () => seconds * each;
  const worked = workMeter(times(requests), times(activeMs), times(cpuMs));
  seconds++;
  expect(worked()).toBe(expected);
});

it('counts a rest as light only while the whole process has little to do', () => {
  const clock = new ManualClock();
  let [cpuMs, handled] = [0, 0];
  const check = followRest(
    clock,
    () => cpuMs,
    () => handled,
  );
  const after = (seconds: number, share: number, rate: number, isResting = true): boolean => {
    let isLight = false;
    for (let second = 0; second < seconds; second++) {
      cpuMs += 1_000 * share;
      handled += rate;
      clock.pass(1_000);
      isLight = check(isResting);
    }
    return isLight;
  };
  expect([after(90, 0.1, 100, false), after(6, 0.1, 100)]).toEqual([false, true]);
  // A compaction runs in its thread.
  expect([after(5, 1, 100), after(5, 0.1, 100)]).toEqual([false, true]);
  expect([after(5, 0.1, 2_000), after(5, 0.1, 100)]).toEqual([false, true]);
  expect(after(1, 0.1, 100, false)).toBe(false);
});

it('optimizes code that has become hot during a rest, at the latest after it', () => {
  const program = `
    import { systemClock } from '@dle/common';
    import { tuneEngine } from '${MODULE}';
    let [now, check] = [0];
    systemClock.now = () => (now += 1e6);
    systemClock.setTimer = (callback) => (check = callback);
    const endRest = tuneEngine();
    for (let second = 0; second < 100; second++) check();
    for (const name of ['at rest', 'afterwards']) {
      %GlobalPrint(name);
      for (let at = 0; at < 1e6; at++) Reflect.apply(hot, undefined, [at]);
      endRest();
    }
    function hot(number) {
      return [number, number + 1].join().length;
    }`;
  const flags = ['--trace-opt', '--no-concurrent-recompilation', '--no-turbo-inlining'];
  const options = { encoding: 'utf8', cwd: import.meta.dirname } as const;
  const words = [...flags, '--input-type=module', '-e', program];
  const { stdout } = spawnSync(process.execPath, ['--allow-natives-syntax', ...words], options);
  const optimized = /completed (?:compiling|optimizing) .*JSFunction hot .*TURBOFAN/;
  const waits = Number.parseInt(process.versions.node, 10) <= 22;
  expect(stdout.split('afterwards').map((part) => optimized.test(part))).toEqual([!waits, waits]);
});

it('holds the optimizer back for 9 seconds after a takeover, but not in a new cluster', () => {
  const clock = new ManualClock();
  let [handled, factor] = [3, 1];
  const takeOver = followTakeovers(
    clock,
    () => handled,
    (value) => {
      factor = value;
    },
  );
  const after = (steps: number): number => {
    for (let step = 0; step < steps; step++) clock.pass(3_000);
    return factor;
  };
  takeOver();
  expect([0, 1].map(after)).toEqual([1, 1]);
  handled = 1e6;
  takeOver();
  expect([0, 2].map(after)).toEqual([8, 2]);
  takeOver();
  expect([0, 1, 1, 1, 100].map(after)).toEqual([8, 4, 2, 1, 1]);
});

it('takes neither a first job nor the entries of an earlier run as load', () => {
  const clock = new ManualClock();
  let [handled, calls] = [0, 0];
  afterFirstRequests(
    clock,
    () => handled,
    () => calls++,
  );
  const after = (more: number): number => {
    handled += more;
    clock.pass(50);
    return calls;
  };
  expect([1e6, 40, 0, 60, 1_000].map(after)).toEqual([0, 0, 0, 1, 1]);
});

it('optimizes at a new node with a Redis port during long work, and after its first requests', () => {
  const program = `
    import { systemClock } from '@dle/common';
    import { tuneEngine } from '${MODULE}';
    let [handled, due] = [0, []];
    systemClock.setTimer = (callback, ms) => ms < 1_000 && due.push(callback);
    systemClock.defer = (callback) => due.push(callback);
    const turn = () => due.splice(0).forEach((callback) => callback());
    const beginLongWork = tuneEngine(() => handled, true);
    const load = () => [1, 2].forEach(() => turn((handled += 1_000)));
    for (const [number, event] of [turn, beginLongWork, turn, load].entries()) {
      event();
      %GlobalPrint('next phase');
      const hot = new Function(\`return function hot(n) { return [n, \${number}].join().length }\`)();
      for (let at = 0; at < 2e5; at++) Reflect.apply(hot, undefined, [at]);
    }`;
  const flags = ['--trace-opt', '--no-concurrent-recompilation', '--no-turbo-inlining'];
  const options = { encoding: 'utf8', cwd: import.meta.dirname } as const;
  const words = [...flags, '--input-type=module', '-e', program];
  const { stdout } = spawnSync(process.execPath, ['--allow-natives-syntax', ...words], options);
  const optimized = /completed (?:compiling|optimizing) .*JSFunction hot .*TURBOFAN/;
  const waits = Number.parseInt(process.versions.node, 10) <= 22;
  const phases = stdout.split('next phase').slice(1);
  expect(phases.map((part) => optimized.test(part))).toEqual([!waits, true, !waits, true]);
});
