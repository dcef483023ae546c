import { spawnSync } from 'node:child_process';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { followLoad } from '../../src/cli/engine.js';

const MODULE = new URL('../../dist/cli/engine.js', import.meta.url);

it('sets only V8 flags that this version of Node knows', () => {
  // The timers fire at once, so the node comes to rest.
  const program = `
    import { systemClock } from '@dle/common';
    import { tuneEngine } from '${MODULE}';
    let now = 0;
    systemClock.now = () => (now += 1_000);
    systemClock.setTimer = (callback) => now < 100_000 && setImmediate(callback);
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

it('lets the heap grow only while the node is busy, and shrink while it rests', () => {
  const clock = new ManualClock();
  const loads: string[] = [];
  let usedMs = 5_000;
  const endRest = followLoad(
    clock,
    () => usedMs,
    (load) => loads.push(load),
  );
  const after = (seconds: number, share: number): string => {
    for (let second = 0; second < seconds; second++) {
      usedMs += 1_000 * share;
      clock.pass(1_000);
    }
    return loads.splice(0).join();
  };
  expect([after(3, 0.2), after(1, 0.3), after(2, 0.4), after(9, 1)]).toEqual([
    'calm',
    '',
    'busy',
    '',
  ]);
  expect([after(21, 0), after(1, 0), after(1, 0.5), after(1, 1), after(25, 0.1)]).toEqual([
    'calm',
    'resting',
    '',
    'busy',
    'calm,resting',
  ]);
  endRest();
  expect(after(0, 0)).toBe('calm');
});
