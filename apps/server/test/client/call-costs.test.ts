// @module-tag long

import { type Client, json, type Lock } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startCountingCluster } from '../support/call-costs.js';

onVirtualTime();

const COMMIT = { client: 1, nodes: 1, flushes: 1 };

/** The clients have their sessions, and know the leader. */
async function start() {
  const { cluster, costOf } = await startCountingCluster(3);
  const [client, other] = [cluster.client, cluster.newClient()];
  for (const one of [client, other]) await one.withLock('first', () => one.increment('count'));
  return { cluster, client, other, costOf };
}

it('a write takes one commit, and a read one round trip between nodes or none', async () => {
  const { client, costOf } = await start();
  const txn = { if: [{ key: 'key', exists: true }], do: [{ put: 'key', value: 'txn' }] } as const;
  expect(await costOf(() => client.put('key', 'value'))).toEqual(COMMIT);
  expect(await costOf(() => client.txn(txn))).toEqual(COMMIT);
  expect(await costOf(() => client.increment('count'))).toEqual(COMMIT);
  expect(await costOf(() => client.get('key'))).toEqual({ ...COMMIT, flushes: 0 });
  const byLease = () => client.get('key', { level: 'lease' });
  expect(await costOf(byLease)).toEqual({ client: 1, nodes: 0, flushes: 0 });
});

it('the first write of a client takes one more commit', async () => {
  const { cluster, costOf } = await start();
  let client: Client;
  const connect = (): Promise<unknown> => {
    client = cluster.newClient();
    return client.get('key');
  };
  const cost = await costOf(() => client.put('key', 'value'), connect);
  expect(cost).toEqual({ client: 2, nodes: 2, flushes: 2 });
});

it('update takes a read at the leader and one commit', async () => {
  const { client, costOf } = await start();
  const update = () => client.update('count', (old) => `${Number(old) + 1}`);
  expect(await costOf(update)).toEqual({ ...COMMIT, client: 2 });
});

it('a lock, its release, and its way to the next holder take one commit each', async () => {
  const { client, other, costOf } = await start();
  let [lock, next]: [Lock?, Promise<Lock>?] = [];
  const take = async (): Promise<void> => {
    lock = await client.lock('lock');
  };
  const release = async () => lock?.release();
  expect(await costOf(take, release)).toEqual(COMMIT);
  await release();
  expect(await costOf(release, take)).toEqual(COMMIT);
  const contend = async (): Promise<void> => {
    await (await next)?.release();
    await take();
    next = other.lock('lock');
  };
  expect(await costOf(() => Promise.all([release(), next]), contend)).toEqual(COMMIT);
});

it('a job reaches the handler of an idle worker in one commit', async () => {
  const { client, other, costOf } = await start();
  let handled = (): void => {};
  await other.queue('jobs', json()).work(async () => handled());
  const job = () =>
    new Promise<void>((resolve) => {
      handled = resolve;
      void client.queue('jobs', json()).add('job');
    });
  await job();
  expect(await costOf(job)).toEqual(COMMIT);
});

it('submit takes one commit', async () => {
  const { client, costOf } = await start();
  const copy = await client.replicate('machine', { apply() {}, snapshot: () => '', restore() {} });
  await copy.submit('first');
  // The first command leads to a snapshot.
  await world.sleep(1_000);
  expect(await costOf(() => copy.submit('command'))).toEqual(COMMIT);
});

it('a watch has a change one commit after the put was sent', async () => {
  const { client, other, costOf } = await start();
  const watch = other.watch({ prefix: 'key' })[Symbol.asyncIterator]();
  let change: Promise<unknown>;
  const listen = (): void => {
    change = watch.next();
  };
  const put = () => Promise.all([client.put('key', 'value'), change]);
  expect(await costOf(put, listen)).toEqual(COMMIT);
});

it.each([
  ['throws', () => Promise.reject(new Error('too little'))],
  ['leaves the key absent', () => undefined as never],
])('an update that %s does not rely on the lease', async (_, refuse) => {
  const { client, other } = await start();
  const seen: (string | undefined)[] = [];
  await client.update('key', async (old) => {
    // To the update, this is the same as a leader that has returned an old value.
    if (seen.push(old?.toString()) === 1) await other.put('key', 'new');
    return old === undefined ? refuse() : `${old}er`;
  });
  expect([seen, `${await client.get('key')}`]).toEqual([[undefined, 'new'], 'newer']);
});
