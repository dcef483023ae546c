// @module-tag long

import { Client, json } from '@dle/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';

const TIMEOUT_MS = 5 * START_TIMEOUT_MS;
const [OLD, NEW] = [1, 2];
const ROUNDS = 500;

/** Returns for each call `ok`, or the code of its error. */
async function endsOf(calls: readonly Promise<unknown>[]): Promise<string[]> {
  const ends = await Promise.allSettled(calls);
  return ends.map((end) => (end.status === 'fulfilled' ? 'ok' : end.reason.code));
}

let mixed: MixedCluster;
beforeAll(async () => {
  mixed = await MixedCluster.start({ keptLog: '64MB', settings: { electionTimeoutMs: 2_500 } });
  await mixed.restart(NEW, 'new');
}, TIMEOUT_MS);
afterAll(() => mixed?.destroy());

describe.each([
  { name: 'an old leader', node: OLD, leader: OLD },
  { name: 'a new follower of an old leader', node: NEW, leader: OLD },
  { name: 'an old follower of a new leader', node: OLD, leader: NEW },
  { name: 'a new leader before the end of the upgrade', node: NEW, leader: NEW },
])('at $name', { timeout: TIMEOUT_MS }, ({ node, leader }) => {
  let used = 0;
  const run = (step: (client: Client, key: string) => Promise<void>) =>
    mixed.ledBy(leader, async () => {
      const endpoints = [mixed.cluster.server(node).address];
      await using client = new Client(endpoints);
      await step(client, `${node}-${leader}-${used++}`);
    });

  it('a touch fails no other call of its turn', () =>
    run(async (client, key) => {
      const queue = client.queue(key, json());
      const touch = { touch: key, ttlMs: 60_000 };
      const ends = await endsOf([
        client.increment(key),
        client.touch(key, { ttlMs: 60_000 }),
        queue.add('job'),
        client.txn({
          do: [
            { increment: key, by: 10 },
            { ...touch, touch: 'other' },
          ],
        }),
        client.txn({ if: [{ key, revision: 0 }], else: [touch] }),
        client.increment(key),
      ]);
      const refused = 'DLE_UNSUPPORTED';
      expect(ends).toEqual(['ok', refused, 'ok', refused, refused, 'ok']);
      expect(`${await client.get(key)}`).toBe('2');
      expect(await queue.counts()).toMatchObject({ ready: 1 });
      await expect(client.touch(key, { ttlMs: 1 })).rejects.toThrow('dle upgrade finish');
    }));

  it('writes between many touches and counts keep their order', () =>
    run(async (client, key) => {
      const [touches, counts]: Promise<unknown>[][] = [[], []];
      const writes: Promise<number>[] = [];
      for (let round = 0; round < ROUNDS; round++) {
        // A put ends a batch, so some touches have a request to themselves.
        if (round % 10 === 0) writes.push(client.put(key, `${round * 2}`).then(() => round * 2));
        touches!.push(client.touch(key, { ttlMs: 60_000 }).catch(({ code }) => code));
        if (round % 20 === 0) writes.push(client.put(key, `${round * 2}`).then(() => round * 2));
        if (round % 100 === 0) counts!.push(client.count({ prefix: key }));
        writes.push(client.increment(key, 2).then(({ value }) => value - 2));
      }
      const [counted, seen] = await Promise.all([endsOf(counts!), Promise.all(writes)]);
      expect(seen).toEqual(seen.toSorted((one, other) => one - other));
      expect(new Set(seen).size).toBe(ROUNDS);
      expect(`${await client.get(key)}`).toBe(`${ROUNDS * 2}`);
      expect(new Set(await Promise.all(touches!))).toEqual(new Set(['DLE_UNSUPPORTED']));
      // The client may find a node of the other release.
      for (const end of counted) expect(['ok', 'DLE_UNSUPPORTED']).toContain(end);
    }));

  it('a queue lists the jobs of all states', () =>
    run(async (client, key) => {
      const queue = client.queue(key, json());
      await queue.add(1, { id: 'now' });
      await queue.add(2, { id: 'then', delayMs: 3_600_000 });
      await queue.pause();
      const found = [];
      for await (const { id, state } of queue.list()) found.push(`${id} ${state}`);
      expect(found.sort()).toEqual(['now ready', 'then later']);
    }));
});
