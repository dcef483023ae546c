import { rounds } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { runExpiry } from '../src/workloads/expiry-run.js';
import { runPoison } from '../src/workloads/poison-run.js';
import { runRecovery } from '../src/workloads/recovery-run.js';

const LONG = { tags: 'long', timeout: 1_800_000 };

async function runAll<Result>(count: number, run: (seed: number) => Promise<Result>) {
  const results: Result[] = [];
  for (let seed = 1; seed <= count; seed++) {
    const result = await run(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    results.push(result);
  }
  return results;
}

it('Redis keys expire neither early nor late through outages', LONG, async () => {
  expect(Math.max(...(await runAll(rounds(6), runExpiry)))).toBeGreaterThan(0);
});

it('a recovery keeps the acknowledged writes of all survivors', LONG, async () => {
  const runs = await runAll(rounds(18), runRecovery);
  expect(runs.every(({ kept }) => kept > 0)).toBe(true);
  expect(runs.some(({ hadLongerLog }) => hadLongerLog)).toBe(true);
  expect(runs.some(({ wasJoint }) => wasJoint)).toBe(true);
});

it('a pipeline has no gap behind a script during which two leaders are lost', LONG, async () => {
  expect(await runAll(rounds(6), runPoison)).toContain(1);
});
