// @module-tag long

/** What the manual promises of every call also holds for replicated machines. */

import type { Client, Pair } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { type Disk, keysOf, List, StoredList, start, stopped, submitMany } from './support.js';

onVirtualTime();

const OFTEN = { snapshotAfterBytes: 750 };

async function dumpOf(client: Client): Promise<Pair[]> {
  return Array.fromAsync(client.dump());
}

async function load(client: Client, pairs: readonly Pair[]): Promise<void> {
  await Promise.all(pairs.map(({ key, value }) => client.put(key, value)));
}

it('a role with the prefix of one machine can use it and no other, and a reader can follow', async () => {
  const cluster = await VirtualCluster.start(1);
  const admin = cluster.newClient({ token: (await cluster.client.access.createToken()).token });
  await admin.access.setRole('writer', { read: ['machine/list/'], write: ['machine/list/'] });
  await admin.access.setRole('reader', { read: ['machine/list/'] });
  const writer = cluster.newClient(await tokenOf('writer'));
  const readerToken = await admin.access.createToken({ role: 'reader' });
  const reader = cluster.newClient({ token: readerToken.token });
  async function tokenOf(role: string): Promise<{ token: string }> {
    return { token: (await admin.access.createToken({ role })).token };
  }
  const errors: unknown[] = [];
  const options = { ...OFTEN, onError: (error: unknown) => errors.push(error) };
  const items = await submitMany(await writer.replicate('list', new List(), options), 40);
  const machine = new List();
  const copy = await reader.replicate('list', machine, options);
  const closed = copy.closed.catch((error) => error);
  expect(machine).toMatchObject({ items, restores: 1 });
  const forbidden = { code: 'DLE_FORBIDDEN' };
  await expect(copy.submit('a')).rejects.toMatchObject(forbidden);
  await expect(writer.replicate('list2', new List())).rejects.toMatchObject(forbidden);
  await copy.sync();
  expect(errors).toEqual([]);
  await admin.access.revokeToken(readerToken.id);
  expect(await closed).toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
});

it('a machine continues from a dump in a cluster whose revisions are lower, twice', async () => {
  const cluster = await VirtualCluster.start(1);
  const disk: Disk = { items: [] };
  let { copy, client } = await start(cluster, new StoredList(disk), OFTEN);
  const items = await submitMany(copy, 45);
  for (const count of [3, 40]) {
    const { revision } = copy;
    await copy.close();
    const pairs = await dumpOf(client);
    await cluster.stopNode(1);
    cluster.wipe(1);
    await cluster.startNode(1);
    await load(cluster.newClient(), pairs);
    await expect(start(cluster, new StoredList(disk))).rejects.toMatchObject(
      stopped('foreignState'),
    );
    const early = await start(cluster, new List());
    ({ copy, client } = await start(cluster, new List(), OFTEN));
    items.push(...(await submitMany(copy, count, `after ${revision}`)));
    expect(copy.revision).toBeGreaterThan(revision);
    await early.copy.sync();
    expect(early.machine.items).toEqual(items);
    await early.copy.close();
    const late = await start(cluster, new List());
    expect(late.machine.items).toEqual(items);
    await late.copy.close();
  }
  expect((await keysOf(client, 'log/')).length).toBeLessThan(40);
});

it('an older dump that is loaded over a machine stops its copies', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client } = await start(cluster, new List(), OFTEN);
  const closed = copy.closed.catch((error) => error);
  await submitMany(copy, 15);
  const pairs = await dumpOf(client);
  await submitMany(copy, 40);
  await load(client, pairs);
  expect(await closed).toMatchObject(stopped('keys'));
  await expect(start(cluster, new List())).rejects.toMatchObject(stopped('keys'));
});

it('a copy stops if its cluster is replaced by another one', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, new List());
  const closed = copy.closed.catch((error) => error);
  await copy.submit('a');
  await cluster.stopNode(1);
  cluster.wipe(1);
  await cluster.startNode(1);
  expect(await closed).toMatchObject({ code: 'DLE_FOREIGN_CLUSTER' });
});

it('a full disk refuses commands without effect, and the copy continues when there is room', async () => {
  const cluster = await VirtualCluster.start(1, { segmentSize: 16 * 1024 });
  const { copy, machine } = await start(cluster, new List(), { snapshotAfterBytes: 4_000 });
  const items = await submitMany(copy, 1);
  const { vfs } = cluster.disks[0]!;
  vfs.capacityBytes = vfs.usedBytes;
  const refusal = await world.until('a refused command', async () => {
    const item = `${items.length}`.repeat(1_000);
    const failure = await copy.submit(item, { timeoutMs: 500 }).catch((error) => error);
    return typeof failure === 'number' ? void items.push(item) : failure;
  });
  expect(refusal).toMatchObject({ effect: 'none', cause: { code: 'DLE_DISK_FULL' } });
  await copy.sync();
  vfs.capacityBytes = Number.POSITIVE_INFINITY;
  items.push(...(await submitMany(copy, 3, 'then')));
  expect(machine.items).toEqual(items);
  expect((await start(cluster, new List())).machine.items).toEqual(items);
});

it('a command does not overtake an earlier write of its client', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client } = await start(cluster, new List());
  const [{ revision }] = await Promise.all([client.put('before', ''), copy.submit('a')]);
  expect(copy.revision).toBeGreaterThan(revision);
});
