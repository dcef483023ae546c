// @module-tag long

import { bytes, type CommandContext, json, type StateMachine } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, expectTypeOf, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { cutOff, keysOf, List, NEVER, start, stopped, submitMany } from './support.js';

onVirtualTime();

const STATELESS = { snapshot: () => '', restore: () => {} };

it('all copies apply each command once and in order, while the leader is killed', async () => {
  const cluster = await VirtualCluster.start(3);
  const all = await Promise.all([0, 1, 2].map(() => start(cluster, new List())));
  const sent = all.map((_, from) => Array.from({ length: 60 }, (_, at) => `${from}/${at}`));
  const results = all.map(async ({ copy }, from) => {
    const calls: Promise<number>[] = [];
    for (const item of sent[from]!) {
      calls.push(copy.submit(item));
      await world.sleep(1);
    }
    return Promise.all(calls);
  });
  await world.sleep(30);
  cluster.killNode(await cluster.leader());
  const lengths = await Promise.all(results);

  const late = await start(cluster, new List());
  const { items } = late.machine;
  expect(items).toHaveLength(180);
  for (const [from, { copy, machine }] of all.entries()) {
    await copy.sync();
    expect(machine.items).toEqual(items);
    expect(copy.revision).toBe(late.copy.revision);
    expect(items.filter((item) => item.startsWith(`${from}/`))).toEqual(sent[from]);
    expect(lengths[from]!.map((length) => items[length - 1])).toEqual(sent[from]);
  }
});

it('a command has its result even if its transaction is never answered', async () => {
  const cluster = await VirtualCluster.start(1);
  const { client, copy } = await start(cluster, new List());
  const txn = client.txn.bind(client);
  client.txn = (...given) => txn(...given).then(() => new Promise(() => {}));
  expect(await copy.submit('a')).toBe(1);
});

it('a copy replaces a watch that does not bring a command which a call has seen', async () => {
  const { client } = await VirtualCluster.start(1);
  const watch = client.watch.bind(client);
  client.watch = (_, options) => {
    client.watch = watch;
    return watch({ prefix: 'silent' }, options);
  };
  const copy = await client.replicate('list', new List());
  expect(await copy.submit('a', { timeoutMs: 2_000 })).toBe(1);
});

it('sync and submit get past a leader that is cut off with their watch', async () => {
  const cluster = await VirtualCluster.start(3);
  const [writer, reader] = [await start(cluster, new List()), await start(cluster, new List())];
  // The polls of idle watches become long.
  await world.sleep(40_000);
  cluster.partition(await cluster.leader());
  await world.sleep(3_000);
  expect(await writer.copy.submit('a')).toBe(1);
  await reader.copy.sync();
  expect(reader.machine.items).toEqual(['a']);
});

it('a throw is the answer of its command, and the next command runs', async () => {
  const { client } = await VirtualCluster.start(1);
  let free = 3;
  const seats = await client.replicate('seats', {
    ...STATELESS,
    apply(wanted: number) {
      if (wanted > free) throw new RangeError(`only ${free}`);
      free -= wanted;
      return { free };
    },
  });
  expectTypeOf(seats.submit).parameter(0).toEqualTypeOf<number>();
  expectTypeOf(seats.submit).returns.toEqualTypeOf<Promise<{ free: number }>>();
  expect(await Promise.allSettled([2, 2, 1].map((wanted) => seats.submit(wanted)))).toEqual([
    { status: 'fulfilled', value: { free: 1 } },
    { status: 'rejected', reason: new RangeError('only 1') },
    { status: 'fulfilled', value: { free: 0 } },
  ]);
});

it('the sender applies what the others apply: the command as it was, and the same context', async () => {
  const cluster = await VirtualCluster.start(1);
  const seen: [unknown, CommandContext][][] = [[], []];
  const [sender, other] = await Promise.all(
    seen.map((list) => {
      const apply = (command: unknown, context: CommandContext) => list.push([command, context]);
      const codec = { encode: JSON.stringify, decode: json().decode };
      return cluster.newClient().replicate('m', { ...STATELESS, apply }, { codec });
    }),
  );
  const command = { at: new Date(0), list: [1] };
  const before = Date.now();
  const done = sender!.submit(command);
  command.list.push(2);
  await done;
  await other!.sync();
  const context = { revision: sender!.revision, now: expect.closeTo(before, -1), version: 1 };
  expect(seen[0]).toEqual([[{ at: '1970-01-01T00:00:00.000Z', list: [1] }, context]]);
  expect(seen[1]).toEqual(seen[0]);
});

it('takes commands from 0 bytes to 4 MiB, and refuses those that no copy could apply', async () => {
  const { client } = await VirtualCluster.start(1);
  const decode = (value: Uint8Array): Uint8Array => {
    if (value[0] === 13) throw new Error('unlucky');
    return value;
  };
  const machine = { ...STATELESS, apply: (command: Uint8Array) => command[0] ?? command.length };
  const copy = await client.replicate('m', machine, { codec: { ...bytes, decode } });
  const largest = new Uint8Array(4 * 1024 * 1024).fill(7, 0, 1);
  const calls = [new Uint8Array(0), largest, Uint8Array.of(1)].map((one) => copy.submit(one));
  largest[0] = 8;
  expect(await Promise.all(calls)).toEqual([0, 7, 1]);
  const refused = await Promise.allSettled([
    copy.submit(new Uint8Array(largest.length + 1)),
    copy.submit(Uint8Array.of(13)),
    copy.submit(5 as never),
    copy.submit(Uint8Array.of(1), { timeout: 5 } as never),
    copy.submit(Uint8Array.of(1), { signal: AbortSignal.abort() }),
  ]);
  const codes = ['VALUE_TOO_LARGE', ...Array(3).fill('INVALID_ARGUMENT'), 'ABORTED'];
  expect(refused).toMatchObject(codes.map((code) => ({ reason: { code: `DLE_${code}` } })));
});

it('refuses a machine or an option that cannot work, before it writes a key', async () => {
  const { client } = await VirtualCluster.start(1);
  const good = { ...STATELESS, apply: () => {} };
  const disk = { applied: undefined, transaction: () => {}, isFatal: () => true };
  const cases: [unknown, unknown, unknown?][] = [
    ['a/b', good],
    ['', good],
    ['n'.repeat(257), good],
    ['m', undefined],
    ['m', { ...good, restore: undefined }],
    ['m', { ...good, restoreChunks: () => {} }],
    ['m', { ...good, apply: async () => {} }],
    ['m', { ...good, version: 0 }],
    ['m', { ...good, applied: undefined }],
    ['m', { ...good, transaction: disk.transaction, isFatal: disk.isFatal }],
    ['m', { ...good, ...disk, isFatal: undefined }],
    ['m', { ...good, ...disk, applied: 17 }],
    ['m', { ...good, ...disk, transaction: async () => {} }],
    ['m', good, { codec: json }],
    ['m', good, { snapshotAfterBytes: 0 }],
    ['m', good, { submitVersion: 2 }],
    ['m', good, { onError: 'log' }],
    ['m', good, { snapshotEvery: 5 }],
  ];
  for (const [at, given] of cases.entries()) {
    const call = client.replicate(...(given as [string, StateMachine]));
    await expect(call, `case ${at}`).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  }
  expect((await client.range({}).next()).done).toBe(true);
});

it('apply can neither wait nor submit', async () => {
  const { client } = await VirtualCluster.start(1);
  const apply = (command: string): unknown =>
    command === 'submit' ? copy.submit('again') : Promise.resolve();
  const copy = await client.replicate('m', { ...STATELESS, apply });
  const closed = copy.closed.catch((error) => error);
  await expect(copy.submit('submit')).rejects.toThrow('apply must not submit');
  await expect(copy.submit('wait')).rejects.toMatchObject({ code: 'DLE_RESULT_LOST' });
  expect(await closed).toMatchObject(stopped('apply'));
});

it('a call that ends early says whether its command may take effect', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, process, machine } = await start(cluster, new List());
  await copy.submit('first');
  cutOff(process);
  const stop = new AbortController();
  const calls = [
    copy.submit('timed out', { timeoutMs: 100 }),
    copy.submit('aborted', { signal: stop.signal }),
  ];
  const patient = copy.submit('patient', { timeoutMs: 60_000 });
  await world.sleep(10);
  calls.push(copy.submit('never sent', { timeoutMs: 100 }));
  calls.push(copy.submit('never sent', { signal: stop.signal }));
  const ended = Promise.allSettled([...calls, copy.sync({ timeoutMs: 100 })]);
  const began = world.now;
  stop.abort();
  expect(await ended).toMatchObject([
    { reason: { code: 'DLE_OUTCOME_UNKNOWN', effect: 'unknown' } },
    { reason: { code: 'DLE_ABORTED', effect: 'unknown' } },
    { reason: { code: 'DLE_TIMEOUT', effect: 'none' } },
    { reason: { code: 'DLE_ABORTED', effect: 'none' } },
    { reason: { code: 'DLE_TIMEOUT' } },
  ]);
  expect(world.now - began).toBeLessThan(400);
  cluster.heal();
  expect(await patient).toBe(4);
  await copy.submit('last');
  expect(machine.items).toEqual(['first', 'timed out', 'aborted', 'patient', 'last']);
});

it('without a cluster, the start and commands time out without effect', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, new List());
  await copy.submit('a');
  cluster.killNode(1);
  await world.sleep(100);
  const timeout = { code: 'DLE_TIMEOUT', effect: 'none' };
  await expect(copy.submit('b', { timeoutMs: 500 })).rejects.toMatchObject(timeout);
  const machine = new List();
  await expect(start(cluster, machine, { timeoutMs: 500 })).rejects.toMatchObject(timeout);
  const stop = new AbortController();
  void world.sleep(100).then(() => stop.abort());
  const aborted = start(cluster, new List(), { signal: stop.signal });
  await expect(aborted).rejects.toMatchObject({ code: 'DLE_ABORTED' });
  await cluster.startNode(1);
  expect(await copy.submit('c')).toBe(2);
  // The failed start has not changed the machine. After this one, it would apply commands twice.
  await (await start(cluster, machine)).copy.close();
  await expect(start(cluster, machine)).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
  expect(machine.items).toEqual(['a', 'c']);
});

it('commands do not time out while they wait behind others that get through', async () => {
  const cluster = await VirtualCluster.start(1);
  const { client, copy } = await start(cluster, new List());
  await copy.submit('first');
  const txn = client.txn.bind(client);
  client.txn = (...given) => world.sleep(400).then(() => txn(...given));
  const calls = Array.from({ length: 4_000 }, () => copy.submit('a', { timeoutMs: 500 }));
  expect((await Promise.all(calls)).at(-1)).toBe(4_001);
  expect(await keysOf(client, 'log/')).toHaveLength(5);
});

it('close answers the commands that are submitted, and then the machine is called no more', async () => {
  const cluster = await VirtualCluster.start(1);
  const { client, copy, machine } = await start(cluster, new List());
  const other = await start(cluster, new List());
  await copy.submit('first');
  const sent = copy.submit('sent');
  await world.sleep(0.001);
  const closed = { code: 'DLE_CLOSED', effect: 'none' };
  const queued = expect(copy.submit('queued')).resolves.toBe(3);
  await client.close();
  await Promise.all([queued, copy.closed]);
  expect(await sent).toBe(2);
  expect(await other.copy.submit('later')).toBe(4);
  await expect(copy.sync()).rejects.toMatchObject(closed);
  await expect(client.replicate('list', new List())).rejects.toMatchObject(closed);
  expect(machine.items).toEqual(['first', 'sent', 'queued']);
});

it('close ends within seconds without a cluster', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, process } = await start(cluster, new List());
  await copy.submit('first');
  cutOff(process);
  const sent = copy.submit('sent', { timeoutMs: 60_000 }).catch((error) => error);
  await world.sleep(10);
  const began = world.now;
  await copy.close();
  expect(world.now - began).toBeLessThan(5_100);
  expect(await sent).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
});

it('old code stops at a newer command, and submitVersion lets it run during a deployment', async () => {
  const cluster = await VirtualCluster.start(1);
  const versions: number[] = [];
  const apply = (_: string, { version }: CommandContext) => versions.push(version);
  const newer = { ...STATELESS, version: 2, apply };
  const old = await start(cluster, new List(), NEVER);
  const closed = old.copy.closed.catch((error) => error);
  const careful = await start(cluster, newer, { submitVersion: 1 });
  await careful.copy.submit('one');
  expect(await old.copy.submit('two')).toBe(2);
  await careful.copy.close();

  versions.length = 0;
  const { copy } = await start(cluster, { ...newer }, { snapshotAfterBytes: 1 });
  await copy.submit('three');
  expect(versions).toEqual([1, 1, 2]);
  expect(await closed).toMatchObject(stopped('version'));
  expect(old.machine.items).toEqual(['one', 'two']);
  await copy.close();
  await expect(start(cluster, new List())).rejects.toThrow('the snapshot has version 2');
});

it('a copy with another codec stops, and skips no command', async () => {
  const cluster = await VirtualCluster.start(1);
  await (await start(cluster, new List(), NEVER)).copy.submit('a');
  const other = start(cluster, new List(), { codec: json() });
  await expect(other).rejects.toMatchObject(stopped('decode'));
});

it('a copy that catches up with slow commands lets the event loop run', async () => {
  const cluster = await VirtualCluster.start(1);
  await submitMany((await start(cluster, new List(), NEVER)).copy, 100);
  const process = world.process();
  const { clock } = process.components;
  let [spentMs, inTurn, most] = [0, 0, 0];
  const now = clock.now.bind(clock);
  clock.now = () => now() + spentMs;
  const apply = (): void => {
    spentMs += 5;
    if (inTurn++ === 0) clock.defer(() => (inTurn = 0));
    most = Math.max(most, inTurn);
  };
  await cluster.newClient({}, process).replicate('list', { ...STATELESS, apply }, NEVER);
  expect([spentMs, most]).toEqual([500, 2]);
});
