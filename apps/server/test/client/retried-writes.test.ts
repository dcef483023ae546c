// @module-tag long

import { bytes, type Client, json } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { thresholds } from '../../src/base/shared/thresholds.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
});

afterEach(() => cluster.close());

const textOf = async (key: string) => (await cluster.client.get(key))?.toString();

/** Kills the leader when a follower has its next `entries`, before the client has the answer. */
async function killLeaderAfter(entries: number): Promise<void> {
  const leader = await cluster.leader();
  const last = cluster.node(leader).internals.store.log.lastIndex + entries;
  const { log } = cluster.node((await cluster.followers())[0]).internals.store;
  await world.until('the entries', () => log.lastIndex >= last || undefined);
  cluster.killNode(leader);
}

it('each kind of write survives the death of the leader, and takes effect once', async () => {
  const { client } = cluster;
  const keys = ['gone', 'range/1', 'range/2', 'old'];
  await Promise.all(keys.map((key) => client.put(key, 'old')));
  const { revision } = await client.entry('old');
  const message = 'm'.repeat(3_000);
  await client.put('message', message);
  await cluster.converged();
  const writes = Promise.all([
    client.put('a', '1'),
    client.put('a', '2'),
    client.del('gone'),
    client.put('timed', '1', { ttlMs: 60_000 }),
    client.put('old', 'new', { ifRevision: revision }),
    client.put('new', '1', { ifRevision: 0 }),
    client.txn({ do: [{ get: 'message' }, { del: 'message' }] }),
    client.deleteRange({ prefix: 'range/' }),
  ]);
  await killLeaderAfter(8);
  const answers = await writes;
  const first = answers[0].revision;
  expect(answers.map((answer) => answer.revision - first)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  expect(answers).toMatchObject([{}, {}, { existed: true }, {}, {}, {}, {}, { deleted: 2 }]);
  expect(answers[6].results.map((one) => `${(one as { value?: unknown }).value ?? one}`)).toEqual([
    message,
    'true',
  ]);
  expect(await client.entry('a')).toMatchObject({ revision: first + 1 });
});

it.each([1, 2])('the first put of a client survives a failover at its entry %i', async (entry) => {
  const client = cluster.newClient();
  await client.get('key');
  const put = client.put('key', 'value');
  await killLeaderAfter(entry);
  const { revision } = await put;
  expect(await client.entry('key')).toMatchObject({ revision });
  const { counts } = cluster.node(await cluster.leader()).internals.consensus!.replica;
  expect(counts.sessions.size).toBe(1);
  await client.close();
  expect(counts.sessions.size).toBe(0);
});

it('a transaction that moves the largest value gets it after a failover', async () => {
  const { client } = cluster;
  await client.put('from/1', Buffer.alloc(8 * 1024 * 1024, 1));
  await cluster.converged();
  const moved = client.txn({ do: [{ move: 'from/', to: 'to/' }] }, { timeoutMs: 60_000 });
  await killLeaderAfter(1);
  expect((await moved).results).toMatchObject([{ value: { length: 8 * 1024 * 1024 } }]);
});

it('writes keep their order, and none fails, when the cluster has ended their session', async () => {
  const usual = thresholds.writeSessions;
  onTestFinished(() => void Object.assign(thresholds, { writeSessions: usual }));
  Object.assign(thresholds, { writeSessions: 1 });
  const [client, states] = [cluster.newClient(), [] as string[]];
  client.on('state', ({ state }) => states.push(state));
  await client.put('n', '1');
  await world.sleep(1_000);
  await cluster.client.put('other', '');
  await world.sleep(2_000);
  const writes: Promise<unknown>[] = [client.del('n'), client.put('n', '5')];
  for (let count = 0; count < 40; count++) {
    writes.push(client.increment('n'));
    await world.sleep(0.1);
  }
  await Promise.all(writes);
  expect(await textOf('n')).toBe('45');
  expect(states).not.toContain('sessionLost');
});

describe('close', () => {
  const writeAll = (client: Client) => [
    client.put('put', '1'),
    client.put('timed', '1', { ttlMs: 60_000 }),
    client.increment('count'),
    client.update('update', async () => '1'),
    client.space('space/', json()).put('key', 1),
    client.queue('jobs', json()).add('job'),
    client.del('gone'),
    client.txn({ do: [{ put: 'patient', value: '1' }] }, { waitMs: 1_000 }),
  ];

  it('completes the writes that have begun, also through a failover, and refuses others', async () => {
    await cluster.client.put('gone', '1');
    const client = cluster.newClient();
    const writes = Promise.all(writeAll(client));
    const closed = client.close();
    await expect(client.put('late', '1')).rejects.toMatchObject({ code: 'DLE_CLOSED' });
    await killLeaderAfter(2);
    await Promise.all([closed, writes]);
    const keys = ['put', 'timed', 'count', 'update', 'space/key', 'patient', 'gone', 'late'];
    expect((await Promise.all(keys.map(textOf))).join()).toBe('1,1,1,1,1,1,,');
  });

  it('completes the removal of a job, which takes two requests', async () => {
    const client = cluster.newClient();
    const queue = client.queue('jobs', json());
    await queue.add('job', { id: 'one' });
    expect(await Promise.all([queue.remove('one'), client.close()])).toEqual([true, undefined]);
  });

  it('waits no longer than the timeout for an update whose function never returns', async () => {
    const client = cluster.newClient();
    void client.update('key', () => new Promise(() => {}), { timeoutMs: 700 });
    const began = world.now;
    await client.close();
    expect(world.now - began).toBeCloseTo(700, -2);
  });

  it('does not wait for a transaction that waits, and a further call ends its wait', async () => {
    const client = cluster.newClient();
    const waiting = client.txn(
      { if: [{ key: 'k', exists: true }], do: [{ del: 'k' }] },
      { waitMs: 60_000 },
    );
    const began = world.now;
    await Promise.allSettled([waiting, world.sleep(100).then(() => client.close())]);
    const cutOff = cluster.newClient({ endpoints: ['10.9.9.9:9001'] });
    const put = cutOff.put('key', '1').catch((error: unknown) => error);
    await Promise.all([cutOff.close(), cutOff.close({ timeoutMs: 200 })]);
    expect(await put).toMatchObject({ code: 'DLE_CLOSED', effect: 'none' });
    expect(world.now - began).toBeLessThan(1_000);
  });
});

it('a call uses the bytes that it was given, although the caller reuses them at once', async () => {
  const { client } = cluster;
  const [key, value] = [Buffer.alloc(2), Buffer.alloc(1)];
  const space = client.space('s', bytes);
  const fill = <Result>(name: string, call: () => Result): Result[] =>
    ['a', 'b'].map((letter) => {
      key.write(name + letter);
      value.write(letter);
      return call();
    });
  await Promise.all(fill('0', () => client.put(key, value)));
  await Promise.all([
    ...fill('1', () => client.put(key, value, { ttlMs: 60_000 })),
    ...fill('2', () => client.txn({ do: [{ append: key, value }] })),
    ...fill('3', () => client.increment(key)),
    ...fill('4', () => client.update(key, () => 'u')),
    ...fill('5', () => space.put(key.toString(), value)),
    ...fill('0', () => client.txn({ if: [{ key, value }], do: [{ increment: 'met' }] })),
  ]);
  const read = await Promise.all(fill('1', () => client.get(key)));
  await Promise.all(fill('0', () => client.del(key)));
  const stored = await Array.fromAsync(
    client.range({}),
    (one) => `${one.key.slice(0, 3)}=${one.value}`,
  );
  expect(read.join()).toBe('a,b');
  expect(stored.join(' ')).toBe('1a=a 1b=b 2a0=a 2b0=b 3a=1 3b=1 4a=u 4b=u met=2 s5a=a s5b=b');
});
