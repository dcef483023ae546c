// @module-tag long
import { expect, test } from 'vitest';
import { COUNTER_COMMANDS } from '../src/testing/random-counters.js';
import { Store } from './command-store.js';
import { send, startPort } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('HyperLogLog', COUNTER_COMMANDS);

test('the estimates are those of Redis, for sparse and dense counters', () => {
  const store = new Store().fill('PFADD few', 1_000).fill('PFADD many', 100_000);
  const lines = ['STRLEN few', 'PFCOUNT few', 'STRLEN many', 'PFCOUNT many'];
  expect(lines.map((line) => store.run(line))).toEqual(['1901', '1002', '12304', '98718']);
});

test('known elements and PFCOUNT change nothing, so they abort no transaction', async () => {
  const client = await (await startPort()).connect();
  await send(client, 'PFADD k a b', 'WATCH k', 'PFADD k b', 'PFCOUNT k');
  expect(await send(client, 'MULTI', 'PFCOUNT k', 'EXEC')).toEqual(['+OK', '+QUEUED', ':2']);
});

test('a count that Redis has cached holds until the next change', () => {
  const store = new Store().fill('PFADD k', 5_000);
  store.run('SETRANGE k 8', ['\x07\0\0\0\0\0\0\0']);
  expect(store.run('PFCOUNT k')).toBe('7');
  store.fill('PFADD k', 6_000);
  expect(Number(store.run('PFCOUNT k'))).toBeGreaterThan(5_800);
});

test('a counter with too many registers is refused, and stays as it is', () => {
  const store = new Store().fill('PFADD k', 3);
  store.run('APPEND k hello');
  const before = store.run('GET k');
  const many = Array.from({ length: 5_000 }, (_, at) => `${at}`);
  for (const reply of [
    store.run('PFCOUNT k'),
    store.run('PFMERGE k'),
    store.run('PFADD k', many),
  ]) {
    expect(reply).toBe('INVALIDOBJ Corrupted HLL object detected');
  }
  expect(store.run('GET k')).toBe(before);
});
