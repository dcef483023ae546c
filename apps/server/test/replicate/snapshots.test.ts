// @module-tag long

import type { SnapshotContext, StateMachine } from '@dle/client';
import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { cutOff, keysOf, List, NEVER, StoredList, start, stopped, submitMany } from './support.js';

onVirtualTime();

/** A snapshot is due after about ten short commands. */
const OFTEN = { snapshotAfterBytes: 750 };
/** Nodes soon forget the changes that a watch needs. */
const FORGETFUL = { segmentSize: 4_096, logRetentionBytes: 0 };
const MIB: number = 1024 * 1024;

/** A list whose snapshot has a chunk for each item. It reads the live list. */
class ChunkedList implements StateMachine<string, number> {
  items: string[] = [];
  restores = 0;
  /** Awaited after each chunk. */
  step = async (): Promise<void> => {};

  apply(item: string): number {
    return this.items.push(item);
  }

  async *snapshot(_: SnapshotContext): AsyncGenerator<string> {
    for (const item of this.items) {
      yield item;
      await this.step();
    }
  }

  async restoreChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.restores++;
    this.items = [];
    for await (const chunk of chunks) {
      this.items.push(String(chunk));
      await this.step();
    }
  }
}

it('the log stays bounded, and a copy that keeps up never restores', async () => {
  const cluster = await VirtualCluster.start(1);
  let count = 0;
  const counter = { apply: () => ++count, snapshot: () => `${count}`, restore: () => {} };
  const { copy, client, errors } = await start(cluster, counter, OFTEN);
  const follower = await start(cluster, new List());
  await submitMany(copy, 150);
  expect((await keysOf(client, 'log/')).length).toBeLessThan(40);
  expect(await keysOf(client, 'part/')).toHaveLength(1);
  expect(follower.machine).toMatchObject({ applies: 150, restores: 0 });
  expect(errors).toEqual([]);
});

it('the log stays bounded if each process submits one command and ends', async () => {
  const cluster = await VirtualCluster.start(1);
  const disk = { items: [] };
  for (let run = 1; run <= 40; run++) {
    const { client, copy } = await start(cluster, new StoredList(disk), OFTEN);
    expect(await copy.submit('a')).toBe(run);
    await client.close();
  }
  expect((await keysOf(cluster.client, 'log/')).length).toBeLessThan(25);
});

it('a large state waits for as many bytes of commands before its next snapshot', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client } = await start(cluster, new List(), OFTEN);
  await submitMany(copy, 1, 'x'.repeat(20_000));
  const { revision } = await client.entry('machine/list/head');
  expect(revision).toBeGreaterThan(0);
  await submitMany(copy, 30);
  expect(await client.entry('machine/list/head')).toMatchObject({ revision });
});

it('sync waits for a command after which snapshots were taken', async () => {
  const cluster = await VirtualCluster.start(1, FORGETFUL);
  const [away, { copy }] = [
    await start(cluster, new List()),
    await start(cluster, new List(), OFTEN),
  ];
  await copy.submit('first');
  cutOff(away.process);
  const items = await submitMany(copy, 100, 'x'.repeat(100));
  await world.sleep(5_000);
  cluster.heal();
  await away.copy.sync({ timeoutMs: 30_000 });
  expect(away.machine).toMatchObject({ items: ['first', ...items], restores: 1 });
});

it('a copy notices commands that are deleted just before it reads them', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, new List(), OFTEN);
  const items = await submitMany(copy, 3);
  const client = cluster.newClient();
  const range = client.range.bind(client);
  client.range = async function* (bounds, options) {
    if (!options?.reverse && items.length === 3) items.push(...(await submitMany(copy, 60, 'b')));
    yield* range(bounds, options);
  };
  const machine = new List();
  await client.replicate('list', machine);
  expect(items).toHaveLength(63);
  expect(machine.items).toEqual(items);
});

it('a command whose result a snapshot has replaced fails with a code of its own', async () => {
  const cluster = await VirtualCluster.start(1, FORGETFUL);
  const client = cluster.newClient();
  const { promise: gate, resolve: open } = Promise.withResolvers<void>();
  const watch = client.watch.bind(client);
  client.watch = async function* (...given) {
    await gate;
    yield* watch(...given);
  };
  const machine = new List();
  const slow = await client.replicate('list', machine, NEVER);
  const lost = slow.submit('mine', { timeoutMs: 60_000 }).catch((error) => error);
  const late = await slow.submit('late', { timeoutMs: 100 }).catch((error) => error);
  const result = { code: 'DLE_RESULT_LOST', effect: 'unknown', retryable: false };
  expect(late).toMatchObject({ ...result, cause: { code: 'DLE_TIMEOUT' } });
  const items = await submitMany(
    (await start(cluster, new List(), OFTEN)).copy,
    60,
    'x'.repeat(99),
  );
  await world.sleep(5_000);
  open();
  expect(await lost).toMatchObject({ ...result, message: expect.stringContaining('snapshot') });
  await slow.sync();
  expect(machine.items).toEqual(['mine', 'late', ...items]);
});

it('chunks of all sizes come back as they were', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client } = await start(cluster, new ChunkedList(), { snapshotAfterBytes: 3 * MIB });
  // The first ends with its part, the length of the third lies in two parts, and the last is empty.
  const lengths = [MIB - 4, MIB - 6, 0, 1, MIB + 100, 0];
  const items = lengths.map((length, at) => `${at}`.repeat(length));
  await Promise.all(items.slice(0, 4).map((item) => copy.submit(item)));
  await Promise.all(items.slice(4).map((item) => copy.submit(item)));
  await copy.close();
  expect(await keysOf(client, 'part/')).toHaveLength(4);
  const { machine } = await start(cluster, new ChunkedList());
  expect(machine.restores).toBe(1);
  expect(machine.items.map((item, at) => item === items[at])).toEqual(lengths.map(() => true));
});

it('a snapshot that reads the live state holds back commands, unless it resumes them', async () => {
  const cluster = await VirtualCluster.start(1);
  const machine = new ChunkedList();
  machine.step = () => world.sleep(100);
  const { copy } = await start(cluster, machine, { snapshotAfterBytes: 500 });
  const items = await submitMany(copy, 12);
  await copy.close();
  expect((await start(cluster, new ChunkedList())).machine).toMatchObject({ items, restores: 1 });

  const resuming = new ChunkedList();
  const { promise: gate, resolve: open } = Promise.withResolvers<void>();
  let views = 0;
  resuming.snapshot = async function* ({ resume }) {
    const view = [...this.items];
    views++;
    resume();
    await gate;
    yield* view;
  };
  const second = await start(cluster, resuming, { snapshotAfterBytes: 500 });
  items.push(...(await submitMany(second.copy, 20, 'more')));
  expect(views).toBe(1);
  open();
  await second.copy.close();
  expect((await start(cluster, new ChunkedList())).machine.items).toEqual(items);
});

it('a restore starts again if a newer snapshot replaces its own, even if it ignores the error', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, new ChunkedList(), OFTEN);
  const items = await submitMany(copy, 2, 'x'.repeat(0.7 * MIB));
  const machine = new ChunkedList();
  machine.step = async () => {
    if (items.length === 2) items.push(...(await submitMany(copy, 1, 'y'.repeat(2 * MIB))));
  };
  const restore = machine.restoreChunks.bind(machine);
  machine.restoreChunks = (chunks) => restore(chunks).catch(() => {});
  await start(cluster, machine);
  expect(machine.restores).toBe(2);
  expect(machine.items.join() === items.join()).toBe(true);
});

it('the next snapshot removes what a killed writer has left', async () => {
  const cluster = await VirtualCluster.start(1);
  const machine = new ChunkedList();
  const killed = await start(cluster, machine, OFTEN);
  machine.step = () => new Promise(() => killed.process.kill());
  const first = 'x'.repeat(1.5 * MIB);
  void killed.copy.submit(first);
  await world.sleep(1_000);
  const [left] = await keysOf(cluster.client, 'part/');
  expect(left).toBeDefined();

  const { copy, errors } = await start(cluster, new ChunkedList(), OFTEN);
  // The lock of the killed writer ends with its session.
  await world.sleep(35_000);
  await submitMany(copy, 1);
  const parts = await keysOf(cluster.client, 'part/');
  expect(parts).toHaveLength(2);
  expect(parts).not.toContain(left);
  expect(errors).toEqual([]);
});

it('a writer that was paused for longer than its lock does not replace a newer snapshot', async () => {
  const cluster = await VirtualCluster.start(1);
  const machine = new ChunkedList();
  const paused = await start(cluster, machine, OFTEN);
  machine.step = async () => {
    machine.step = async () => {};
    paused.process.pause();
  };
  const items = ['x'.repeat(1_000)];
  const first = paused.copy.submit(items[0]!).catch(() => {});
  await world.sleep(35_000);
  const { copy } = await start(cluster, new ChunkedList(), OFTEN);
  items.push(...(await submitMany(copy, 60)));
  paused.process.resume();
  await first;
  await world.sleep(5_000);
  expect(paused.errors).toMatchObject([{ code: 'DLE_LOCK_LOST' }]);
  expect((await start(cluster, new ChunkedList())).machine.items).toEqual(items);
});

it('a failed snapshot or delete is reported, and the copy continues', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client, machine, errors } = await start(cluster, new List(), OFTEN);
  const deleteRange = client.deleteRange;
  const failure = new Error('no answer');
  client.deleteRange = () => Promise.reject(failure);
  const items = await submitMany(copy, 15, 'a');
  client.deleteRange = deleteRange;
  machine.snapshot = () => machine as never;
  await world.sleep(5_000);
  items.push(...(await submitMany(copy, 15, 'b')));
  expect(errors).toMatchObject([failure, { code: 'DLE_INVALID_ARGUMENT' }]);
  machine.snapshot = List.prototype.snapshot;
  await world.sleep(5_000);
  items.push(...(await submitMany(copy, 1, 'c')));
  expect((await start(cluster, new List())).machine).toMatchObject({ items, restores: 1 });
});

it('a copy whose restore fails, or whose snapshot lacks a part, applies nothing', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client } = await start(cluster, new List(), OFTEN);
  await submitMany(copy, 15);
  const machine = new List();
  machine.restore = () => {
    throw new Error('no memory');
  };
  await expect(start(cluster, machine)).rejects.toMatchObject(stopped('restore'));
  await client.deleteRange({ prefix: 'machine/list/part/' });
  const second = new List();
  await expect(start(cluster, second)).rejects.toMatchObject(stopped('keys'));
  expect([machine.applies, second.applies, second.restores]).toEqual([0, 0, 0]);
});

it('a head that arrives after its timeout does not name deleted parts', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client, errors } = await start(cluster, new List(), OFTEN);
  const [txn, deleteRange] = [client.txn.bind(client), client.deleteRange.bind(client)];
  const unknown = new DleError('DLE_OUTCOME_UNKNOWN', 'no answer');
  let arrive: (() => Promise<unknown>) | undefined;
  client.txn = ((...given: Parameters<typeof txn>) => {
    if (!given[0].do?.some((step) => 'put' in step && step.put === 'machine/list/head')) {
      return txn(...given);
    }
    arrive = () => txn(...given);
    return Promise.reject(unknown);
  }) as typeof txn;
  // The worst moment: the writer has read the head again, and deletes what it does not name.
  client.deleteRange = async (...given) => {
    await arrive?.();
    return deleteRange(...given);
  };
  const items = await submitMany(copy, 15);
  expect(errors).toEqual([unknown]);
  expect((await start(cluster, new List())).machine.items).toEqual(items);
});

it('the error of a snapshot is reported even if its parts cannot be deleted', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client, machine, errors } = await start(cluster, new List(), OFTEN);
  const [failure, refusal] = [new Error('no snapshot'), new Error('no delete')];
  machine.snapshot = () => {
    client.deleteRange = () => Promise.reject(refusal);
    throw failure;
  };
  await submitMany(copy, 15);
  expect(errors).toEqual([refusal, failure]);
});

it('close does not wait for a snapshot that stalls, and reads no more of it', async () => {
  const cluster = await VirtualCluster.start(1);
  const machine = new ChunkedList();
  const { promise: gate, resolve: open } = Promise.withResolvers<void>();
  const steps: string[] = [];
  machine.snapshot = async function* () {
    try {
      steps.push('began');
      await gate;
      yield 'a';
      steps.push('continued');
    } finally {
      steps.push('ended');
    }
  };
  const { copy, client, errors } = await start(cluster, machine, OFTEN);
  await submitMany(copy, 1, 'x'.repeat(1_000));
  // This command waits for the snapshot.
  await submitMany((await start(cluster, new ChunkedList())).copy, 1);
  void client.close().then(() => steps.push('closed'));
  await world.sleep(6_000);
  open();
  await world.sleep(100);
  expect(steps).toEqual(['began', 'closed', 'ended']);
  expect(machine.items).toHaveLength(1);
  expect(errors).toEqual([]);
});

it('a restore gets no more chunks after its copy has ended', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, new ChunkedList(), OFTEN);
  await submitMany(copy, 15);
  const machine = new ChunkedList();
  const stop = new AbortController();
  machine.step = async () => stop.abort();
  const starting = start(cluster, machine, { signal: stop.signal });
  await expect(starting).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  expect(machine.items).toHaveLength(1);
});
