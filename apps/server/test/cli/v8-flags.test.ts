import { spawnSync } from 'node:child_process';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { followLoad } from '../../src/cli/engine.js';

const MODULE = new URL('../../dist/cli/engine.js', import.meta.url);

it('sets only V8 flags that this version of Node knows', () => {
  const program = `import { tuneEngine } from '${MODULE}'; tuneEngine();`;
  const { status, stderr } = spawnSync(
    process.execPath,
    ['--input-type=module', '--eval', program],
    { encoding: 'utf8' },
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

it('lets the heap grow only while the node is busy', () => {
  const clock = new ManualClock();
  const growths: number[] = [];
  let usedMs = 5_000;
  followLoad(
    clock,
    () => usedMs,
    (percent) => growths.push(percent),
  );
  const afterCheck = (busyMs: number): number[] => {
    usedMs += busyMs;
    clock.pass(3_000);
    return growths.splice(0);
  };
  expect([500, 1_000, 2_500, 500, 0].map(afterCheck)).toEqual([[30], [300], [], [30], []]);
});
