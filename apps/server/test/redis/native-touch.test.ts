// @module-tag long

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { createNode, type DleNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const LONG = 'x'.repeat(50_000);
const dataDir = mkdtempSync(join(tmpdir(), 'dle-touch-'));
let [node, client, redis] = [] as unknown as [DleNode, Client, Redis];

beforeAll(async () => {
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  node = await createNode({ id: 1, port, redisPort, dataDir });
  client = new Client(node.address);
  await client.put('ready', '');
  redis = new Redis(redisPort);
});

afterAll(async () => {
  redis.disconnect();
  await client.close();
  await node.close();
  rmSync(dataDir, { recursive: true });
});

it('touch extends each kind of Redis key, and count and has see them', async () => {
  await redis.set('a/short', 'x', 'EX', 60);
  await redis.set('a/long', LONG, 'EX', 60);
  await redis.multi().set('a/paged', LONG).append('a/paged', '!').expire('a/paged', 60).exec();
  await redis.multi().hset('a/hash', 'field', LONG).expire('a/hash', 60).exec();
  for (const key of ['a/short', 'a/long', 'a/paged', 'a/hash']) {
    expect(await client.touch(key, { ttlMs: 600_000 })).toMatchObject({ existed: true });
    expect(await redis.ttl(key)).toBeGreaterThan(500);
    expect(await client.has(key)).toBe(true);
  }
  expect(await redis.mget('a/short', 'a/long', 'a/paged')).toEqual(['x', LONG, `${LONG}!`]);
  expect(await redis.hget('a/hash', 'field')).toBe(LONG);
  expect(await client.count({ prefix: 'a/' })).toBe(4);
  const strings = 'a/shortxa/longa/paged!'.length + 2 * LONG.length;
  const { bytes } = await client.measure({ prefix: 'a/' }, {});
  expect(bytes).toBe(strings + (await redis.memory('USAGE', 'a/hash'))!);
});

it.each(['x', LONG])(
  'Redis commands keep or replace the time that touch has set (%#)',
  async (value) => {
    const ttlAfter = async (command: string, ...words: string[]): Promise<number> => {
      await client.put('b', value, { ttlMs: 60_000 });
      await client.touch('b', { ttlMs: 600_000 });
      await redis.call(command, 'b', ...words);
      return Math.ceil((await redis.ttl(command === 'RENAME' ? 'c' : 'b')) / 100);
    };
    expect([await ttlAfter('APPEND', '!'), await redis.get('b')]).toEqual([6, `${value}!`]);
    expect([await ttlAfter('RENAME', 'c'), await redis.get('c')]).toEqual([6, value]);
    expect([await ttlAfter('EXPIRE', '100'), await redis.get('b')]).toEqual([1, value]);
    expect([await ttlAfter('PERSIST'), await redis.get('b')]).toEqual([-0, value]);
    expect(await ttlAfter('SET', 'y')).toBe(-0);
  },
);

it('Redis clients hear of a touch, so that caches and copies get the new time', async () => {
  const listener = redis.duplicate({ protocol: 2 });
  onTestFinished(() => listener.disconnect());
  await redis.config('SET', 'notify-keyspace-events', 'Kg$');
  await client.put('heard', 'x', { ttlMs: 60_000 });
  await redis.multi().sadd('set', 'x').expire('set', 60).exec();
  const id = await listener.client('ID');
  await listener.subscribe('__redis__:invalidate');
  await redis.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id);
  await redis.pttl('heard');
  const invalidated = once(listener, 'message');
  await client.touch('heard', { ttlMs: 120_000 });
  expect(await invalidated).toEqual(['__redis__:invalidate', 'heard']);
  for (const key of ['heard', 'set']) {
    await listener.subscribe(`__keyspace@0__:${key}`);
    const event = once(listener, 'message');
    await client.touch(key, { ttlMs: 600_000 });
    expect(await event).toEqual([`__keyspace@0__:${key}`, 'expire']);
  }
});
