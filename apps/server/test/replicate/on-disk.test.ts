import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { type Disk, List, StoredList, start, stopped, submitMany } from './support.js';

onVirtualTime();

const OFTEN = { snapshotAfterBytes: 750 };

it('a machine on disk applies nothing twice, and restores only if the log has moved on', async () => {
  const cluster = await VirtualCluster.start(1);
  const disk: Disk = { items: [] };
  const { copy } = await start(cluster, new List(), OFTEN);
  const first = await start(cluster, new StoredList(disk));
  const items = await submitMany(copy, 25, 'a');
  first.process.kill();
  items.push(...(await submitMany(copy, 3, 'b')));
  const second = await start(cluster, new StoredList(disk));
  expect(second.machine).toMatchObject({ items, applies: 3, restores: 0 });

  second.process.kill();
  items.push(...(await submitMany(copy, 60, 'c')));
  // The process ends between the restore and the transaction that stores its revision.
  const crashing = new StoredList(disk);
  crashing.transaction = () => {
    disk.items = crashing.items;
    throw new Error('killed');
  };
  await expect(start(cluster, crashing)).rejects.toMatchObject(stopped('apply'));
  expect((await start(cluster, new StoredList(disk))).machine).toMatchObject({
    items,
    restores: 1,
  });
  expect((await start(cluster, new StoredList(disk))).machine).toMatchObject({ items, applies: 0 });
});

it.each([
  ['isFatal names it', new Error('disk full')],
  ['the system has refused a call', Object.assign(new Error('EIO'), { syscall: 'write' })],
  ['memory is short', new RangeError('Array buffer allocation failed')],
])('a copy stops at an error of apply if %s, and continues after a restart', async (_, error) => {
  const cluster = await VirtualCluster.start(1);
  const disk: Disk = { items: [] };
  const { copy, machine } = await start(cluster, new StoredList(disk));
  const closed = copy.closed.catch((thrown) => thrown);
  await copy.submit('a');
  machine.apply = (item) => {
    if (item === 'c') throw error;
    return machine.items.push(item);
  };
  const calls = await Promise.allSettled(['b', 'c', 'd'].map((item) => copy.submit(item)));
  expect(calls).toMatchObject(calls.map(() => ({ reason: { code: 'DLE_RESULT_LOST' } })));
  expect(await closed).toMatchObject({ ...stopped('apply'), cause: error });
  await expect(copy.submit('e')).rejects.toMatchObject({ ...stopped('apply'), effect: 'none' });
  await expect(copy.sync()).rejects.toMatchObject(stopped('apply'));
  expect(disk.items).toEqual(['a']);
  expect((await start(cluster, new StoredList(disk))).machine.items).toEqual(['a', 'b', 'c', 'd']);
});

it.each<[string, (run: () => void) => unknown]>([
  ['does not run the commands', () => {}],
  ['runs them later', (run) => Promise.resolve().then(run)],
  ['runs them twice', (run) => [run(), run()]],
  ['cannot commit', (run) => [run(), JSON.parse('')]],
])('a copy stops if its transaction %s', async (_, transaction) => {
  const cluster = await VirtualCluster.start(1);
  const { copy, machine } = await start(cluster, new StoredList({ items: [] }));
  const closed = copy.closed.catch((thrown) => thrown);
  machine.transaction = (_applied, run) => transaction(run);
  await expect(copy.submit('a')).rejects.toMatchObject({ code: 'DLE_RESULT_LOST' });
  expect(await closed).toMatchObject(stopped('apply'));
  expect(copy.revision).toBe(0);
});

it('a state of another machine, or of keys that were deleted, is refused and stays as it is', async () => {
  const cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  const disk: Disk = { items: [] };
  const { copy } = await start(cluster, new StoredList(disk));
  const closed = copy.closed.catch((thrown) => thrown);
  await copy.submit('a');
  const other = client.replicate('other', new StoredList(disk));
  await expect(other).rejects.toMatchObject(stopped('foreignState'));

  await client.deleteRange({ prefix: 'machine/list/' });
  expect(await closed).toMatchObject(stopped('keys'));
  await expect(start(cluster, new StoredList(disk))).rejects.toMatchObject(stopped('foreignState'));
  expect(disk.items).toEqual(['a']);
  expect(await (await start(cluster, new List())).copy.submit('new')).toBe(1);
});

it('a copy that has not heard of the delete of its keys writes nothing', async () => {
  const cluster = await VirtualCluster.start(1);
  const client = cluster.newClient();
  const watch = client.watch.bind(client);
  client.watch = async function* (...given) {
    await world.sleep(60_000);
    yield* watch(...given);
  };
  const copy = await client.replicate('list', new List());
  copy.closed.catch(() => {});
  await client.deleteRange({ prefix: 'machine/list/' });
  await expect(copy.submit('a')).rejects.toMatchObject({ ...stopped('keys'), effect: 'none' });
  expect((await client.range({}).next()).done).toBe(true);
});
