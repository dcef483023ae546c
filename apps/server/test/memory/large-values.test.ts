// @module-tag long

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { connect } from '@dle/client';
import { temporaryFolder } from '@dle/common/test-support';
import { LogStore, nativeStatus } from '@dle/storage';
import { MappedValue } from '@dle/storage/internal';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createNode } from '../../src/index.js';
import { PinnedState } from '../../src/state/records/pinned-state.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { eventually } from '../support/eventually.js';

const VALUE = randomBytes(1_000_000);

async function startNode() {
  const dataDir = temporaryFolder(onTestFinished);
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const node = await createNode({ id: 1, port, redisPort, dataDir });
  onTestFinished(() => node.close());
  const client = await connect(node.address);
  onTestFinished(() => client.close());
  await client.put('plain', VALUE);
  const redis = new Redis(redisPort, '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  await redis.set('paged', VALUE);
  await redis.expire('paged', 1_000);
  return { dataDir, node, client, redis };
}

describe.runIf(nativeStatus().loaded && existsSync('/proc/self/maps'))('with the addon', () => {
  it('a node gives no memory map to V8, so no file waits for a garbage collection', async () => {
    const { dataDir, node, client, redis } = await startNode();
    await redis.hset('hash', 'field', VALUE);
    const keys = ['plain', 'paged'];
    const values = [
      ...(await redis.mgetBuffer(keys)),
      ...(await Promise.all(keys.map((key) => client.get(key)))),
      await client.get('paged'),
      await redis.hgetBuffer('hash', 'field'),
      await redis.getdelBuffer('plain'),
    ];
    for (const value of values) expect(VALUE.equals(value!)).toBe(true);
    const maps = () =>
      readFileSync('/proc/self/maps', 'utf8')
        .split('\n')
        .filter((line) => line.includes(dataDir));
    // A map becomes writable when V8 gets a buffer of it.
    expect(new Set(maps().map((line) => line.split(' ')[1]))).toEqual(new Set(['r--p']));
    redis.disconnect();
    await node.close();
    expect(maps()).toEqual([]);
  });

  it('GET copies a large value straight into its reply', async () => {
    const { redis } = await startNode();
    const copies = vi.spyOn(MappedValue.prototype, 'subarray');
    onTestFinished(() => copies.mockRestore());
    expect(VALUE.equals((await redis.getBuffer('plain'))!)).toBe(true);
    expect(copies).not.toHaveBeenCalled();
  });

  it('a command copies only the part of a large value that it needs', async () => {
    const { redis } = await startNode();
    const copies = vi.spyOn(MappedValue.prototype, 'subarray');
    onTestFinished(() => copies.mockRestore());
    for (const key of ['plain', 'paged']) {
      expect(await redis.exists(key)).toBe(1);
      expect(await redis.strlen(key)).toBe(VALUE.length);
      expect(await redis.getbit(key, 8 * 777)).toBe(VALUE[777]! >> 7);
      expect(await redis.getrangeBuffer(key, -9, -1)).toEqual(VALUE.subarray(-9));
    }
    expect(await redis.expire('paged', 2_000)).toBe(1);
    expect(await redis.setbit('paged', 8 * 777, 1)).toBe(VALUE[777]! >> 7);
    expect(await redis.del('plain')).toBe(1);
    const bytes = copies.mock.results.reduce((sum, { value }) => sum + value.length, 0);
    expect(bytes).toBeGreaterThan(0);
    expect(bytes).toBeLessThan(50_000);
  });

  it('a read in slices keeps its value while compaction removes the file of it', async () => {
    const store = await LogStore.open(temporaryFolder(onTestFinished), {
      compaction: { automatic: false },
    });
    onTestFinished(() => store.close());
    const key = Buffer.from('key');
    for (const name of ['key', 'key', 'other']) await store.put(name, VALUE);
    const state = new PinnedState(store, {
      keyCount: () => 0,
      scripts: 0,
      mayHaveLifetimes: false,
    });
    onTestFinished(() => state.close());
    await store.compact();
    store.getSync(key);
    const { value } = state.locate(key)!;
    await store.put(key, 'newer');
    await store.compact();
    const isMapped = vi.spyOn(MappedValue.prototype, 'isMapped', 'get');
    onTestFinished(() => isMapped.mockRestore());
    await eventually('the removal of the map', () => {
      expect(VALUE.subarray(5, 50).equals(value.subarray(5, 50))).toBe(true);
      return isMapped.mock.results.some((result) => result.value === false);
    });
  });
});
