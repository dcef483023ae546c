import { SeededRandom, silentLogger, toBytes, toText } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import { FairTurns } from '@dle/net';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LongPolls } from '../../src/base/shared/long-polls.js';
import { followKeys } from '../../src/ports/redis-port/changed-keys.js';
import { ObservedKeys, onlyKey } from '../../src/state/feed/observed-keys.js';
import { Subscription } from '../../src/state/feed/subscription.js';
import { Watches } from '../../src/state/watches/watches.js';
import { put, ScriptedNode } from '../coordination/support/scripted-node.js';

onVirtualTime();

let node: ScriptedNode;

beforeEach(async () => {
  node = await ScriptedNode.start();
});

afterEach(() => node.close());

function partsOf({ clock, feed, store }: ScriptedNode) {
  const turns = new FairTurns({ clock });
  return { clock, feed, store, turns, logger: silentLogger, random: new SeededRandom(1) };
}

/** Returns the keys that a new subscriber gets. It takes each part when `pace` has resolved. */
function subscribe(pace?: () => Promise<void>): string[] {
  const keys: string[] = [];
  new Subscription(partsOf(node), {
    take: (change) => {
      while (change.next()) keys.push(toText(change.key)!);
      return pace?.();
    },
    lost: () => void keys.push('lost'),
  }).start();
  return keys;
}

it('an entry is decoded once for the counts, a watch, a waiting call and a subscriber', async () => {
  const parts = partsOf(node);
  const watches = new Watches({
    ...parts,
    polls: new LongPolls({ ...parts, hasLeader: () => true }),
  });
  const range = { gte: toBytes('k'), lt: prefixEnd(toBytes('k')) };
  const [answered, changed] = [vi.fn(), vi.fn()];
  watches.poll({ range, after: node.store.appliedIndex, waitMs: 9_000 }, () => false, answered);
  new ObservedKeys(parts).observe(onlyKey(toBytes('key')), changed);
  const keys = subscribe();
  await node.live(10);
  const visit = vi.spyOn(node.store.log.entries, 'visit');
  const { apply } = node.store;
  const applying = vi.spyOn(node.store, 'apply').mockImplementation((index) => {
    const { length } = visit.mock.calls;
    const result = apply.call(node.store, index);
    // The store's own reading does not count.
    visit.mock.calls.length = length;
    return result;
  });
  await node.txn({ do: [put('key', '1'), put('other', '2')] });
  await node.live(10);
  expect([answered.mock.calls.length, changed.mock.calls, keys]).toEqual([
    1,
    [[true]],
    ['key', 'other'],
  ]);
  expect(node.counts.keyCount(0)).toBe(2);
  expect([applying.mock.calls.length, visit.mock.calls.length]).toEqual([1, 1]);
});

it('a slow subscriber gets each change once and in order, from the log', async () => {
  const waiting: (() => void)[] = [];
  const slow = subscribe(() => new Promise((resolve) => waiting.push(resolve)));
  const quick = subscribe();
  const written = Array.from({ length: 30 }, (_, at) => `key ${at}`);
  for (const key of written) await node.txn({ do: [put(key, 'x'.repeat(100_000))] });
  await node.live(10);
  expect([quick, slow]).toEqual([written, written.slice(0, 1)]);
  while (waiting.length > 0) {
    waiting.pop()!();
    await node.live(10);
  }
  expect(slow).toEqual(written);
});

it('a subscriber that cannot be given a change is told so, and gets the later ones', async () => {
  const keys = subscribe();
  const visit = vi.spyOn(node.feed, 'read').mockImplementationOnce(() => {
    throw new Error('damaged');
  });
  await node.txn({ do: [put('first', '')] });
  await node.live(10);
  visit.mockRestore();
  await node.txn({ do: [put('second', '')] });
  await node.live(10);
  expect(keys).toEqual(['lost', 'second']);
});

it('a subscriber gets the changes that have to be loaded from the disk first', async () => {
  const keys = subscribe();
  const load = vi.spyOn(node.feed, 'load').mockResolvedValueOnce(undefined);
  await node.txn({ do: [put('cold', '')] });
  await node.live(10);
  expect(load).toHaveBeenCalled();
  expect(keys).toEqual(['cold']);
});

it('changes that cannot be read invalidate all keys of Redis caches', async () => {
  const changed: unknown[] = [];
  const following = followKeys(
    partsOf(node),
    async (keys) => void changed.push(...keys),
    async () => 0,
  );
  vi.spyOn(node.feed, 'read').mockImplementationOnce(() => {
    throw new Error('damaged');
  });
  await node.txn({ do: [put('key', '')] });
  await node.live(10);
  following.close();
  expect(changed).toStrictEqual([undefined]);
});
