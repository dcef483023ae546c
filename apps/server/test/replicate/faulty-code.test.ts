// @module-tag long

/** What a copy does about mistakes in the code of a machine, and about its releases. */

import { resolveDifference, skipCommand } from '@dle/client/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { keysOf, List, NEVER, StoredList, start, stopped, submitMany } from './support.js';

onVirtualTime();

const OFTEN = { snapshotAfterBytes: 750 };

/** Throws at the items that begin with `refused`. */
class PickyList extends List {
  readonly #refused: string;

  constructor(refused: string) {
    super();
    this.#refused = refused;
  }

  override apply(item: string): number {
    if (item.startsWith(this.#refused)) throw new Error('unknown');
    return super.apply(item);
  }
}

it('copies that differ all say so, and delete no command until that is resolved', async () => {
  const cluster = await VirtualCluster.start(1);
  const old = await start(cluster, new PickyList('new'), OFTEN);
  const [current, reader] = [await start(cluster, new List()), await start(cluster, new List())];
  await Promise.all(['a', 'new'].map((item) => current.copy.submit(item)));
  const differ = [
    { code: 'DLE_COPIES_DIFFER', details: { revision: current.copy.revision, command: 2 } },
  ];
  const items = ['a', 'new', ...(await submitMany(old.copy, 60))];
  const late = await start(cluster, new List(), OFTEN);
  for (const { errors } of [old, current, reader, late]) expect(errors).toMatchObject(differ);
  expect(await keysOf(late.client, 'log/')).toHaveLength(61);
  expect(late.machine.items).toEqual(items);

  await old.copy.close();
  expect(await resolveDifference(cluster.client, 'list')).toBe(true);
  for (let round = 0; round < 6; round++) items.push(...(await submitMany(late.copy, 10)));
  expect((await keysOf(late.client, 'log/')).length).toBeLessThan(45);
  expect(await start(cluster, new List())).toMatchObject({ machine: { items }, errors: [] });
});

it('a snapshot that is due at once does not hide a command that its copy has refused', async () => {
  const cluster = await VirtualCluster.start(1);
  const old = await start(cluster, new PickyList('new'), { snapshotAfterBytes: 1 });
  await old.client.put('session', '', { exactlyOnce: true });
  const { copy } = await start(cluster, new List(), NEVER);
  await copy.submit('new');
  await submitMany(old.copy, 1);
  expect((await start(cluster, new List())).machine.items).toEqual(['new', 'item 0']);
});

it.each([
  ['succeeded', () => new List(), () => new PickyList('b')],
  ['thrown', () => new PickyList('b'), () => new List()],
])('a copy notices a command that has %s in a copy that has ended', async (_, first, second) => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, first(), NEVER);
  for (const item of ['a', 'b', 'c']) await copy.submit(item).catch(() => {});
  await copy.close();
  expect((await start(cluster, second())).errors).toMatchObject([{ code: 'DLE_COPIES_DIFFER' }]);
});

it('copies that throw alike do not differ, and their reports are deleted with the commands', async () => {
  const cluster = await VirtualCluster.start(3);
  const all = await Promise.all([0, 1, 2].map(() => start(cluster, new PickyList('no'), OFTEN)));
  for (let round = 0; round < 40; round++) {
    const count = round === 39 ? 4_000 : 3;
    const items = Array.from({ length: count }, (_, at) => ((round + at) % 9 ? 'no' : 'yes'));
    await Promise.allSettled(all.flatMap(({ copy }) => items.map((item) => copy.submit(item))));
    await world.sleep(60);
  }
  await world.sleep(1_000);
  all.push(await start(cluster, new PickyList('no')));
  expect(all.flatMap(({ errors }) => errors)).toEqual([]);
  expect((await keysOf(cluster.client, 'answers/')).length).toBeLessThan(20);
});

it('the second start restores a snapshot, and early snapshots replace no command', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy, client } = await start(cluster, new List());
  const items = await submitMany(copy, 1);
  expect((await start(cluster, new List())).machine).toMatchObject({ restores: 1, applies: 0 });
  for (let round = 0; round < 10; round++) items.push(...(await submitMany(copy, 10)));
  const { machine } = await start(cluster, new List());
  expect(machine.items).toEqual(items);
  expect(machine.applies).toBeLessThan(60);
  await submitMany(copy, 2, 'x'.repeat(2 ** 21));
  expect(await keysOf(client, 'log/')).toHaveLength(103);
});

it('an operator skips a command that stops every copy, and no other', async () => {
  const cluster = await VirtualCluster.start(1);
  const fragile = () => {
    const list = new StoredList({ items: [] });
    list.apply = (item) => {
      if (item === 'poison') throw new Error('disk full');
      return list.items.push(item);
    };
    return list;
  };
  const { copy } = await start(cluster, fragile(), NEVER);
  const closed = copy.closed.catch((error) => error);
  await submitMany(copy, 1);
  const applied = copy.revision;
  await Promise.allSettled(['a', 'poison', 'b'].map((item) => copy.submit(item)));
  const { revision, command } = (await closed).details;
  await expect(start(cluster, fragile())).rejects.toMatchObject(stopped('apply'));
  const skip = (at: number, number?: number) => skipCommand(cluster.client, 'list', at, number);
  await expect(skip(applied)).rejects.toThrow('a replica has applied');
  await expect(skip(revision)).rejects.toThrow('has 3 commands');
  await expect(skip(revision + 1)).rejects.toThrow('has no command');
  await skip(revision, command);
  const both = [await start(cluster, fragile(), NEVER), await start(cluster, fragile())];
  await submitMany(both[0]!.copy, 1);
  for (const one of both) {
    expect(one).toMatchObject({ machine: { items: ['item 0', 'a', 'b', 'item 0'] }, errors: [] });
  }
});

it('a snapshot that hangs is reported, and its copy and the snapshots of others go on', async () => {
  const cluster = await VirtualCluster.start(1);
  const machine = new List();
  machine.snapshot = () => new Promise(() => {}) as never;
  const hung = await start(cluster, machine, OFTEN);
  const items = await submitMany(hung.copy, 1, 'x'.repeat(750));
  await world.sleep(21_000);
  expect(hung.errors).toMatchObject([{ code: 'DLE_TIMEOUT' }]);
  items.push(...(await submitMany(hung.copy, 20)));
  const { copy, client } = await start(cluster, new List(), OFTEN);
  for (let round = 0; round < 9; round++) items.push(...(await submitMany(copy, 10)));
  expect((await keysOf(client, 'log/')).length).toBeLessThan(70);
  expect(machine.items).toEqual(items);
});

it('a snapshot that is only slow gets more time at the next attempt', async () => {
  const cluster = await VirtualCluster.start(1);
  const machine = new List();
  machine.snapshot = () => world.sleep(30_000).then(() => JSON.stringify(machine.items)) as never;
  const { copy, errors } = await start(cluster, machine, { snapshotAfterBytes: 1 });
  for (let round = 0; round < 2; round++) {
    await copy.submit('a');
    await world.sleep(61_000);
  }
  expect(errors).toHaveLength(1);
  expect((await start(cluster, new List())).machine).toMatchObject({ restores: 1, applies: 0 });
});

it('a release with submitVersion can be taken back, and says when the log grows', async () => {
  const cluster = await VirtualCluster.start(1);
  const newer = Object.assign(new List(), { version: 2 });
  const { copy, errors } = await start(cluster, newer, { ...OFTEN, submitVersion: 1 });
  const items = await submitMany(copy, 60);
  expect(errors).toMatchObject([{ code: 'DLE_LIMIT' }]);
  expect((await start(cluster, new List())).machine.items).toEqual(items);
});

it('onChange is called after the commands of any copy, when the state has them', async () => {
  const cluster = await VirtualCluster.start(1);
  const { copy } = await start(cluster, new List());
  await submitMany(copy, 1);
  const [machine, seen] = [new List(), [] as number[][]];
  const onChange = (revision: number) => seen.push([revision, machine.items.length]);
  const second = await start(cluster, machine, { onChange });
  await submitMany(copy, 1);
  const { revision } = copy;
  await submitMany(second.copy, 1);
  expect(seen).toEqual([
    [revision, 2],
    [copy.revision, 3],
  ]);
});
