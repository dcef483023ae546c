import { describe, expect, it } from 'vitest';
import type { BatchOperation, LogStore } from '../../src/index.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

const FULL = { code: 'DLE_DISK_FULL' };

/** Writes until there is no space for a put of any length. */
async function fill(store: LogStore): Promise<void> {
  let number = 0;
  for (const length of [10_000, 1_000, 10]) {
    const value = 'x'.repeat(length);
    while (await store.put(`key ${number++}`, value).then(...IS_DONE));
  }
}
const IS_DONE = [() => true, () => false] as const;

it('a batch of too many operations is refused before any of them is read', async () => {
  const store = await openStore(new Machine());
  const unread = Object.defineProperty({ type: 'del' }, 'key', {
    get: () => expect.unreachable('it was read'),
  }) as BatchOperation;
  await expect(store.batch(Array(1_048_577).fill(unread))).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
    message: expect.stringContaining('1048577 operations'),
  });
  await store.close();
});

it.each([
  [{ a: 'b' }, 'batch takes an array of operations'],
  [[{ key: 'a', value: 'b' }], "operation 0 has no type; expected 'put' or 'del'"],
  [[{ type: 'del', key: 'a' }, undefined], "operation 1 has no type; expected 'put' or 'del'"],
  [[{ type: 'set', key: 'a' }], "operation 0 has the type \"set\"; expected 'put' or 'del'"],
])('a batch of %j is refused, and the message says why', async (operations, message) => {
  const store = await openStore(new Machine());
  await expect(store.batch(operations as BatchOperation[])).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
    message,
  });
  await store.close();
});

it('writes to a closed store name the store, as reads do', async () => {
  const store = await openStore(new Machine());
  await store.close();
  const refusal = { code: 'DLE_CLOSED', message: 'the store is closed' };
  await expect(store.put('a', '1')).rejects.toMatchObject(refusal);
  await expect(store.get('a')).rejects.toMatchObject(refusal);
});

describe('a store after a refused write', () => {
  it('accepts batches of deletes on a full disk after a batch of puts', async () => {
    const machine = new Machine(1, { capacityBytes: 20_000_000 });
    const store = await openStore(machine, { segmentSize: 2_000_000 });
    await fill(store);
    await store.batch([{ type: 'del', key: 'key 1' }]);
    const puts = Array.from({ length: 10 }, (_, at): BatchOperation => {
      return { type: 'put', key: `new ${at}`, value: 'x'.repeat(1_000) };
    });
    await expect(store.batch(puts)).rejects.toMatchObject(FULL);
    await store.batch([{ type: 'del', key: 'key 2' }]);
    expect([store.has('key 1'), store.has('key 2')]).toEqual([false, false]);
    await store.close();
  });

  it('answers all writes of a turn if the first ones fail', async () => {
    const machine = new Machine();
    const store = await openStore(machine, { segmentSize: 64 * 1024 ** 2 });
    store.log.reserve(60_000_000);
    await store.put('before', 'it');
    machine.vfs.plan({ failWrite: 1 });
    const value = 'x'.repeat(500_000);
    // More than fits into one batch.
    const puts = Array.from({ length: 60 }, (_, at) => store.put(`key ${at}`, value));
    const answers = await Promise.allSettled(puts);
    expect(answers.map(({ status }) => status)).toEqual(puts.map(() => 'rejected'));
    await store.close();
  });
});
