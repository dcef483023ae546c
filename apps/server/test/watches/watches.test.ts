// @module-tag long

import type { Client, WatchEvent } from '@dle/client';
import { parseWatchPage, statusRequest, watchRequest } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { comparedWatch } from '../support/compared-watch.js';
import { put } from '../support/content.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;
let client: Client;

async function start(size: number): Promise<void> {
  cluster = await VirtualCluster.start(size);
  ({ client } = cluster);
}

afterEach(() => cluster.close());

/** Formats an event, for example as `put a=1, del b`. */
function textOf({ changes }: WatchEvent): string {
  return changes
    .map(({ type, key, value }) => `${type} ${key}${value === undefined ? '' : `=${value}`}`)
    .join(', ');
}

async function take(events: AsyncGenerator<WatchEvent>, count: number): Promise<WatchEvent[]> {
  const taken: WatchEvent[] = [];
  while (taken.length < count) {
    const { value, done } = await events.next();
    if (done === true) break;
    if (value.changes.length > 0) taken.push(value);
  }
  return taken;
}

/** Returns the changes after `after` until `count` revisions have changed the range. */
async function changesOf(
  asked: Client,
  prefix: string,
  after: number,
  count: number,
): Promise<string[]> {
  const events = comparedWatch(asked, { prefix }, { after });
  const taken = await take(events, count);
  await events.return();
  return taken.map(textOf);
}

describe('a watch', () => {
  beforeEach(() => start(3));

  it('returns all changes of a revision in one event', async () => {
    const { revision: after } = await client.put('whole/1', 'a');
    await client.txn({
      do: [{ put: 'whole/2', value: 'b' }, { del: 'whole/1' }, { put: 'other', value: 'c' }],
    });
    await client.put('whole/3', 'd');
    const expected = ['put whole/2=b, del whole/1', 'put whole/3=d'];
    expect(await changesOf(client, 'whole/', after, 2)).toEqual(expected);
  });

  it('continues after the last event at any node', async () => {
    const { revision } = await client.put('resume/0', '');
    for (const key of [1, 2, 3]) await client.put(`resume/${key}`, '');
    const events = comparedWatch(client, { prefix: 'resume/' }, { after: revision });
    const [first] = await take(events, 1);
    await events.return();
    for (const id of [1, 2, 3]) {
      const other = cluster.clientOf(id);
      const changes = await changesOf(other, 'resume/', first!.revision, 2);
      await other.close();
      expect(changes).toEqual(['put resume/2=', 'put resume/3=']);
    }
  });

  it('returns all changes from the beginning after revision 0', async () => {
    for (const key of ['first', 'second']) await client.put(key, 'a');
    const events = comparedWatch(client, {}, { after: 0 });
    const [first] = await take(events, 1);
    await events.return();
    expect(textOf(first!)).toBe('put first=a');
  });

  it('returns only new changes if no revision is given', async () => {
    const { revision: since } = await client.put('new/1', 'old');
    const events = comparedWatch(client, { prefix: 'new/' }, { since });
    const event = take(events, 1);
    await client.put('new/2', 'new');
    expect((await event).map(textOf)).toEqual(['put new/2=new']);
    await events.return();
  });

  it('of one key returns no changes of longer keys with the same prefix', async () => {
    const longest = 'k'.repeat(4_096);
    const { revision: after } = await client.put('before', '');
    await client.put(`${longest.slice(1)}l`, 'another');
    for (const key of ['key', 'key\0', 'key1', longest, 'end']) await client.put(key, 'v');
    for (const key of ['key', longest, 'end']) {
      const events = comparedWatch(client, { key }, { after });
      expect((await take(events, 1)).map(textOf)).toEqual([`put ${key}=v`]);
      await events.return();
    }
  });

  it('returns no records of the cluster itself', async () => {
    const { revision: after } = await client.put('own/1', '');
    const lock = await client.lock('own');
    await client.put('own/2', '', { ttlMs: 60_000, exactlyOnce: true });
    await lock.release();
    await client.put('own/3', '');
    const events = comparedWatch(client, {}, { after });
    expect((await take(events, 2)).map(textOf)).toEqual(['put own/2=', 'put own/3=']);
    await events.return();
  });

  it('reports its revision every 30 seconds even if nothing matches', async () => {
    const events = comparedWatch(client, { prefix: 'nothing/' });
    const began = world.now;
    const event = events.next();
    await world.until('a long poll', () => waitingOf(cluster) > 0);
    const { revision } = await client.put('unrelated', '');
    expect((await event).value).toMatchObject({ changes: [] });
    expect((await event).value!.revision).toBeGreaterThanOrEqual(revision);
    expect(world.now - began).toBeLessThan(33_000);
    await events.return();
  });

  it('after a revision that the cluster does not have fails, or returns the state again', async () => {
    const { revision } = await client.put('ahead', 'a');
    for (const asked of [client, ...[1, 2, 3].map((id) => cluster.clientOf(id))]) {
      const after = revision + 1_000;
      const next = asked.watch({ key: 'ahead' }, { after }).next();
      await expect(next).rejects.toMatchObject({ code: 'DLE_HISTORY_GONE' });
      const events = comparedWatch(asked, { key: 'ahead' }, { after, initial: true });
      expect((await events.next()).value).toMatchObject({ reset: true, changes: [{ revision }] });
      await events.return();
      if (asked !== client) await asked.close();
    }
  });

  it('splits many changes into several messages, but never a revision', {
    tags: 'long',
  }, async () => {
    const { asOf: after } = await client.entry('large');
    const value = 'x'.repeat(150_000);
    const keys = Array.from({ length: 20 }, (_, at) => `large/${at}`);
    for (const key of keys) await put(client, key, value);
    await client.txn({ do: keys.map((key) => ({ put: key, value: value.slice(0, 100_000) })) });
    const events = comparedWatch(client, { prefix: 'large/' }, { after });
    const seen = new Set<string>();
    for (;;) {
      const { changes } = (await take(events, 1))[0]!;
      if (changes.length > 1) {
        expect(changes.map(({ key }) => `${key}`)).toEqual(keys);
        break;
      }
      seen.add(`${changes[0]!.key}`);
    }
    expect([...seen]).toEqual(keys);
    await events.return();
  });

  it('ends at once when it is aborted and when its loop is left', async () => {
    const controller = new AbortController();
    const given = client.watch({ prefix: 'end/' }, { signal: controller.signal });
    const left = client.watch({ prefix: 'end/' });
    const events = [given.next(), left.next()];
    await world.until('two long polls', () => waitingOf(cluster) > 1);
    controller.abort();
    await expect(events[0]).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    await left.return();
    expect(await events[1]).toEqual({ done: true, value: undefined });
  });

  it('refuses invalid options', () => {
    const code = 'DLE_INVALID_ARGUMENT';
    for (const after of [-1, 1.5, Number.NaN, '1', null]) {
      const options = { after } as { after: number };
      expect(() => client.watch({}, options)).toThrow(expect.objectContaining({ code }));
    }
    for (const range of [null, 'key', { key: 'a', prefix: 'b' }, { keys: 'a' }, { key: 1 }]) {
      expect(() => client.watch(range as object)).toThrow(expect.objectContaining({ code }));
    }
    const options = { since: 1 } as object;
    expect(() => client.watch({}, options)).toThrow(expect.objectContaining({ code }));
  });
});

describe('a node', () => {
  beforeEach(() => start(3));

  it('without a leader refuses new watches and ends waiting ones', async () => {
    const leader = await cluster.leader();
    const left = (leader % 3) + 1;
    const rpc = await cluster.connect(left);
    const range = { gte: Buffer.from('alone'), lt: Buffer.from('alonf') };
    const { asOf: after } = await client.entry('alone');
    const { control, raw } = watchRequest(range, after, 30_000);
    const waiting = rpc.request(control, raw);
    waiting.catch(() => {});
    const others = [1, 2, 3].filter((id) => id !== left);
    for (const id of others) await cluster.stopNode(id);
    await expect(waiting).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true });
    const again = rpc.request(control, raw);
    await expect(again).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true });
  });

  it('that lags behind waits for a revision that it does not have yet', async () => {
    await cluster.converged();
    const id = ((await cluster.leader()) % 3) + 1;
    const { raft, transport } = cluster.node(id).internals.consensus!;
    transport.onMessage((message, entries) => {
      if (entries.length === 0) raft.receive(message, entries);
    });
    const { revision: after } = await client.put('lag/1', 'a');
    expect(cluster.node(id).status().applied).toBeLessThan(after);
    const rpc = await cluster.connect(id);
    const { control, raw } = watchRequest(
      { gte: Buffer.from('lag/'), lt: undefined },
      after,
      9_000,
    );
    const answer = rpc.request(control, raw);
    // Requests of one connection arrive in order.
    await rpc.request(statusRequest().control, statusRequest().raw);
    transport.onMessage((message, entries) => raft.receive(message, entries));
    await client.put('lag/2', 'b');
    const reply = await answer;
    const { changes } = parseWatchPage(reply.control, reply.raw);
    expect(changes.map(({ key }) => `${Buffer.from(key)}`)).toEqual(['lag/2']);
  });

  it('ends its watches when it stops, and the clients miss no change', async () => {
    const events = comparedWatch(client, { prefix: 'stop/' }, { since: 0 });
    const event = take(events, 2);
    const asked = await world.until('a long poll', () => {
      return cluster.nodes.find((node) => waitingOfNode(node) > 0)?.status().node;
    });
    const began = world.now;
    await cluster.stopNode(asked);
    expect(world.now - began).toBeLessThan(1_000);
    await client.put('stop/1', 'a');
    await client.put('stop/2', 'b');
    expect((await event).map(textOf)).toEqual(['put stop/1=a', 'put stop/2=b']);
    await events.return();
  });
});

it('a node serves 10,000 watches, refuses another one at once, and accepts new ones when they end', {
  tags: 'long',
}, async () => {
  await start(1);
  const rpc = await cluster.connect(1);
  const { asOf: after } = await client.entry('idle');
  const ask = (at: number) => {
    const range = { gte: Buffer.from(`idle/${at}`), lt: undefined };
    const { control, raw } = watchRequest(range, after, 30_000);
    return rpc.request(control, raw);
  };
  const waiting = Array.from({ length: 10_000 }, (_, at) => ask(at).catch(() => {}));
  await world.until('all of them', () => waitingOf(cluster) === 10_000);
  await expect(ask(0)).rejects.toMatchObject({ code: 'DLE_LIMIT', retryable: false });
  rpc.close();
  await Promise.all(waiting);
  await world.until('room', () => waitingOf(cluster) === 0);
});

function waitingOf({ nodes }: VirtualCluster): number {
  return nodes.reduce((sum, node) => sum + waitingOfNode(node), 0);
}

function waitingOfNode(node: VirtualCluster['nodes'][number]): number {
  return node?.internals.consensus?.watches.size ?? 0;
}
