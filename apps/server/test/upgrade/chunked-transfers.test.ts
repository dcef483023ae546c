// @module-tag long

import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { exchangeOwnValues } from '../redis/own-values.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';

/** More than one chunk of a chunked transfer. */
const VALUE_BYTES = 4_500_000;

it('large commands and replies pass between nodes of 2027ef1 and new ones', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ release: '2027ef1', keptLog: '256MB', redis: true });
  onTestFinished(() => mixed.destroy());
  await mixed.restart(1, 'new');
  for (const [leader, follower] of [
    [1, 2],
    [2, 1],
  ] as const) {
    await mixed.ledBy(leader, async () => {
      const redis = new Redis(mixed.cluster.redisPorts[follower - 1]!, '127.0.0.1');
      onTestFinished(() => redis.disconnect());
      const value = `${leader}`.repeat(VALUE_BYTES);
      await redis.set('key', value);
      expect((await redis.getdel('key')) === value).toBe(true);
      // A new node asks for the expiry of the key, and only a new leader reports it.
      await redis.multi().rpush('list', value).expire('list', 1_000).exec();
      expect((await redis.lpop('list')) === value).toBe(true);
    });
  }
});

it('large values keep their clients while the leadership moves beside nodes of 2027ef1', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ release: '2027ef1', keptLog: '256MB', redis: true });
  onTestFinished(() => mixed.destroy());
  const exchangeAt = (follower: number, leaders: readonly number[]): Promise<void> => {
    const connect = (): Redis => {
      const redis = new Redis(mixed.cluster.redisPorts[follower - 1]!, '127.0.0.1');
      onTestFinished(() => redis.disconnect());
      return redis;
    };
    return exchangeOwnValues(connect, async () => {
      for (const leader of [...leaders, ...leaders]) await mixed.ledBy(leader, () => sleep(200));
    });
  };
  await mixed.restart(1, 'new');
  await exchangeAt(1, [2, 3]);
  await mixed.restart(2, 'new');
  await exchangeAt(3, [1, 2]);
});

it('a cache does not redirect to the next client with the same id at a node of 2027ef1', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ release: '2027ef1', keptLog: '256MB', redis: true });
  onTestFinished(() => mixed.destroy());
  const connect = (id: number): Redis => {
    const options = { retryStrategy: () => null };
    const redis = new Redis(mixed.cluster.redisPorts[id - 1]!, '127.0.0.1', options);
    onTestFinished(() => redis.disconnect());
    return redis.on('error', () => {});
  };
  /** Returns the id of a new subscriber at the old node 2, and its number of messages so far. */
  const listen = async () => {
    const redis = connect(2);
    const listener = { id: await redis.client('ID'), heard: 0 };
    await redis.subscribe('__redis__:invalidate');
    redis.stream.on('data', () => listener.heard++);
    return listener;
  };
  await mixed.restart(1, 'new');
  await mixed.ledBy(1, async () => {
    const [cache, writer, first] = [connect(1), connect(1), await listen()];
    await cache.call('CLIENT', 'TRACKING', 'ON', 'BCAST', 'REDIRECT', first.id);
    await writer.set('key', '1');
    await expect.poll(() => first.heard, { timeout: START_TIMEOUT_MS }).toBe(1);
    await mixed.restart(2, 'old');
    let stranger = await listen();
    while (stranger.id < first.id) stranger = await listen();
    expect(stranger.id).toBe(first.id);
    await writer.set('key', '2');
    const hasNoticed = () => cache.status === 'end' || stranger.heard > 0;
    await expect.poll(hasNoticed, { timeout: START_TIMEOUT_MS }).toBe(true);
    expect(stranger.heard).toBe(0);
  });
});
