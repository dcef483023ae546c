// @module-tag long

import { type Client, type KeyRange, utf8, type WatchEvent } from '@dle/client';
import { isDleError, type Random, SeededRandom } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const KEYS = 30;
/** Number of faults while the clients write. */
const FAULTS = 8;
/** Longest time between two writes of one writer. */
const WRITE_GAP_MS = 20;

/** Sorts only the keys, because a comparison of entries would copy their values. */
function contentOf(state: ReadonlyMap<string, string>): string {
  const keys = [...state.keys()].sort();
  return keys.map((key) => `${key},${state.get(key)}`).join('\n');
}

/** A cache that follows a range with a watch, as in docs/watch.md. */
class Cache {
  readonly state = new Map<string, string>();
  revision = 0;
  resets = 0;
  /** The content at each revision. */
  readonly history = new Map<number, string>();

  take({ revision, reset, changes }: WatchEvent): void {
    if (reset) {
      expect(revision).toBeGreaterThanOrEqual(this.revision);
      this.state.clear();
      this.resets++;
    } else if (changes.length > 0) expect(revision).toBeGreaterThan(this.revision);
    for (const { type, key, value } of changes) {
      if (type === 'put') this.state.set(`${key}`, `${value}`);
      else this.state.delete(`${key}`);
    }
    this.revision = revision;
    this.history.set(revision, this.content);
  }

  get content(): string {
    return contentOf(this.state);
  }
}

/** Writes once. The write may fail, or take effect without an acknowledgement. */
async function write(client: Client, random: Random, at: number): Promise<void> {
  const draw = (count: number): number => random.nextUint32() % count;
  const key = (): string => `${'ab'[draw(2)]}/${draw(KEYS)}`;
  // Some of the values are so large that a single one makes the nodes purge their logs.
  const value = `${at} `.padEnd(draw(10) === 0 ? 8_000 : 20, 'x');
  try {
    const kind = draw(10);
    if (kind < 5) await client.put(key(), value);
    else if (kind < 8) await client.del(key());
    else if (kind < 9) await client.deleteRange({ prefix: `a/${draw(3)}` });
    else
      await client.txn({
        do: [
          { put: 'a/both', value },
          { put: 'b/both', value },
        ],
      });
  } catch (thrown) {
    if (!isDleError(thrown)) throw thrown;
  }
}

async function fault(cluster: VirtualCluster, random: Random): Promise<void> {
  const id = (random.nextUint32() % 3) + 1;
  if (random.nextUint32() % 3 === 0) {
    await cluster.client.transferLeadership(id).catch(() => {});
    return;
  }
  await cluster.stopNode(id);
  await world.sleep(random.nextUint32() % 300);
  await cluster.startNode(id);
  await cluster.leader();
}

async function run(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const cluster = await VirtualCluster.start(3, {
    segmentSize: 16 * 1024,
    logRetentionBytes: 16 * 1024,
    maxLogBytes: 64 * 1024,
  });
  const controller = new AbortController();
  const clients = [cluster.newClient(), ...[1, 2, 3].map((id) => cluster.clientOf(id))];
  const ranges: KeyRange[] = [{}, { prefix: 'a/' }];
  const caches = ranges.map(() => clients.map(() => new Cache()));
  const following = ranges.flatMap((range, at) =>
    clients.map(async (client, which) => {
      const options = { initial: true, signal: controller.signal };
      for await (const event of client.watch(range, options)) caches[at]![which]!.take(event);
    }),
  );
  const ended = Promise.allSettled(following);
  const maps = await Promise.all(clients.map((client) => client.live('', utf8)));
  try {
    let isOver = false;
    const writing = [1, 2, 3].map(async () => {
      for (let at = 0; !isOver; at++) {
        await write(cluster.client, random, at);
        await world.sleep(random.nextUint32() % WRITE_GAP_MS);
      }
    });
    for (let at = 0; at < FAULTS; at++) await fault(cluster, random);
    isOver = true;
    await Promise.all(writing);
    await world.until('a last write', () => cluster.client.put('a/end', '').catch(() => undefined));
    for (const [at, range] of ranges.entries()) {
      const state = new Cache();
      for await (const { key, value } of cluster.client.range(range)) {
        state.state.set(`${key}`, `${value}`);
      }
      for (const cache of caches[at]!) {
        await world.until('the last change', () => cache.state.has('a/end'));
        expect(cache.content, `seed ${seed}`).toBe(state.content);
        // All caches must have the same content at the same revision.
        for (const [revision, content] of cache.history) {
          const other = caches[at]![0]!.history.get(revision) ?? content;
          expect(content, `seed ${seed}, revision ${revision}`).toBe(other);
        }
      }
      if (at > 0) continue;
      for (const map of maps) {
        await map.seen();
        expect(contentOf(new Map(map)), `live map, seed ${seed}`).toBe(state.content);
      }
    }
  } finally {
    controller.abort();
    const reasons = await ended;
    await Promise.all(clients.map((client) => client.close()));
    await cluster.close();
    for (const one of reasons) expect(one).toMatchObject({ reason: { code: 'DLE_ABORTED' } });
  }
}

const SEEDS = testSeeds(rounds(1));

it.each(SEEDS)('a cache that follows a watch equals the state of the cluster, seed %i', run);
