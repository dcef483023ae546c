import { type Client, json } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;
let client: Client;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1);
  ({ client } = cluster);
});

afterEach(() => cluster.close());

/** Simulates an application without types. */
const anything = (value: unknown): never => value as never;

const INVALID = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' });

const newClient = (): Client => cluster.newClient();

async function textAt(key: string): Promise<string | undefined> {
  const value = await client.get(key);
  return value && Buffer.from(value).toString();
}

async function keys(): Promise<string[]> {
  const found: string[] = [];
  for await (const { key } of client.range({}, { keysOnly: true })) {
    found.push(Buffer.from(key).toString());
  }
  return found;
}

describe('a guard that is named and undefined', () => {
  const lost = undefined as never;
  const change = (): string => 'new';
  const calls: Record<string, () => Promise<unknown>> = {
    'put: ifRevision': () => client.put('a', 'new', { ifRevision: lost }),
    'put: ifExists': () => client.put('absent', 'new', { ifExists: lost }),
    'put: whileHeld': () => client.put('a', 'new', { whileHeld: lost }),
    'put: whileHeld, with another option': () =>
      client.put('a', 'new', { whileHeld: lost, exactlyOnce: true }),
    'del: ifRevision': () => client.del('a', { ifRevision: lost }),
    'del: whileHeld': () => client.del('a', { whileHeld: lost }),
    'update: whileHeld': () => client.update('a', change, { whileHeld: lost }),
    'deleteRange: prefix': () => client.deleteRange({ prefix: lost }),
    'deleteRange: key': () => client.deleteRange({ key: lost }),
    'deleteRange: lt': () => client.deleteRange({ gte: 'a', lt: lost }),
    'deleteRange: whileHeld': () => client.deleteRange({}, { whileHeld: lost }),
    'txn: if': () => client.txn({ if: lost, do: [{ del: 'a' }] }),
    'txn: revision': () => client.txn({ if: [{ key: 'a', revision: lost }], do: [{ del: 'a' }] }),
    'txn: exists': () => client.txn({ if: [{ key: 'a', exists: lost }], do: [{ del: 'a' }] }),
    'txn: held': () => client.txn({ if: [{ held: lost }], do: [{ del: 'a' }] }),
    'txn: range': () =>
      client.txn({ if: [{ range: { prefix: lost }, exists: true }], do: [{ del: 'a' }] }),
    'space: txn: range': () =>
      client
        .space('', json())
        .txn({ if: [{ range: { key: lost }, exists: true }], do: [{ del: 'a' }] }),
    'txn: deleteRange': () => client.txn({ do: [{ deleteRange: { prefix: lost } }] }),
    'space: deleteRange': () => client.space('', json()).deleteRange({ gte: lost }),
    'space: txn: if': () => client.space('', json()).txn({ if: lost, do: [{ del: 'a' }] }),
    'space: txn: deleteRange': () =>
      client.space('', json()).txn({ do: [{ deleteRange: { gte: lost, lt: lost } }] }),
  };
  it.each(Object.entries(calls))('is refused, and nothing is written: %s', async (_, call) => {
    await client.put('a', 'old');
    await expect(call()).rejects.toEqual(INVALID);
    expect([await textAt('a'), await keys()]).toEqual(['old', ['a']]);
  });

  it('is accepted if it only sets a timeout or a signal, and in reads', async () => {
    const limits = { timeoutMs: lost, signal: lost };
    await client.put('a', 'new', limits);
    await client.update('a', change, limits);
    await client.txn({ do: [{ put: 'b', value: '1' }] }, limits);
    const found = client.range({ gte: lost, lt: lost }, { ...limits, limit: lost });
    expect((await found.next()).value).toMatchObject({ key: Uint8Array.of(97) });
    await client.deleteRange({}, limits);
    expect(await keys()).toEqual([]);
  });
});

describe('a transaction that names a key twice', () => {
  const put = { put: 'config/a', value: 'new' };
  const cases: Record<string, readonly object[]> = {
    'a put and a delete': [put, { del: 'config/a' }],
    'two deletes': [{ del: 'config/a' }, { del: 'config/a' }],
    'a range and a put in it': [{ deleteRange: { prefix: 'config/' } }, put],
    'a range without an end': [put, { get: 'x' }, { deleteRange: { gte: 'c' } }],
    'two ranges': [{ deleteRange: { gte: 'a', lt: 'd' } }, { deleteRange: { prefix: 'c' } }],
    'an increment and all keys': [{ increment: 'n' }, { deleteRange: {} }],
  };
  it.each(Object.entries(cases))('is refused with and without data: %s', async (_, operations) => {
    for (const isStored of [false, true]) {
      if (isStored) await client.put('config/a', 'old');
      const refused = { code: 'DLE_INVALID_ARGUMENT', message: expect.stringContaining('twice') };
      await expect(client.txn({ do: anything(operations) })).rejects.toMatchObject(refused);
      // The branch that does not run counts as well.
      const other = { if: [], do: [], else: anything(operations) };
      await expect(client.txn(other)).rejects.toMatchObject(refused);
      expect(await textAt('config/a')).toBe(isStored ? 'old' : undefined);
    }
  });

  it('is accepted if the ranges only touch', async () => {
    await client.put('b', 'old');
    const operations = [
      { deleteRange: { gte: 'a', lt: 'c' } },
      { put: 'c', value: '1' },
      { deleteRange: { gte: 'd', lt: 'd' } },
      { put: 'd', value: '1' },
      { get: 'b' },
    ];
    const { results } = await client.txn({ do: operations });
    expect(results.slice(0, 4)).toEqual([1, undefined, 0, undefined]);
    expect(await keys()).toEqual(['c', 'd']);
  });
});

it('a key that a transaction appends lives as long as its session', async () => {
  const session = await client.session();
  await client.txn({ do: [{ append: 'present/', value: '', session }] });
  expect(await keys()).toHaveLength(1);
  await session.close();
  expect(await keys()).toEqual([]);
});

it('a test that a key exists is met by any value', async () => {
  const txn = { if: [{ key: 'a', exists: true } as const], do: [{ put: 'b', value: '1' }] };
  expect((await client.txn(txn)).succeeded).toBe(false);
  const replace = (): Promise<unknown> => client.put('a', 'new', { ifExists: true });
  await expect(replace()).rejects.toMatchObject({ code: 'DLE_CONFLICT' });
  await client.put('a', '');
  expect((await client.txn(txn)).succeeded).toBe(true);
  await replace();
  expect(await textAt('a')).toBe('new');
});

describe('what a key belongs to', () => {
  /** Whether the key keeps its time to live, or its session, after each kind of write. */
  const writes: Record<string, [(key: string) => Promise<unknown>, boolean]> = {
    put: [(key) => client.put(key, '2'), false],
    'put with ifRevision': [
      async (key) => client.put(key, '2', { ifRevision: (await client.entry(key)).revision }),
      false,
    ],
    'put with exactlyOnce': [(key) => client.put(key, '2', { exactlyOnce: true }), false],
    "put with 'keep'": [(key) => client.put(key, '2', { ttlMs: 'keep' }), true],
    'put with whileHeld': [
      (key) => client.withLock('l', (lock) => client.put(key, '2', { whileHeld: lock })),
      false,
    ],
    'put with whileHeld under the key of the lock': [
      (key) => client.withLock(key, (lock) => client.put(key, '2', { whileHeld: lock })),
      true,
    ],
    "put with whileHeld and 'keep'": [
      (key) =>
        client.withLock('l', (lock) => client.put(key, '2', { whileHeld: lock, ttlMs: 'keep' })),
      true,
    ],
    update: [(key) => client.update(key, () => '2'), true],
    "update with 'unlimited'": [
      (key) => client.update(key, () => '2', { ttlMs: 'unlimited' }),
      false,
    ],
    increment: [(key) => client.increment(key), true],
    'increment with ttlMs': [(key) => client.increment(key, 1, { ttlMs: 5_000_000 }), true],
    'put in a transaction': [(key) => client.txn({ do: [{ put: key, value: '2' }] }), false],
    'put in a transaction with held': [
      (key) =>
        client.withLock('l', (lock) =>
          client.txn({ if: [{ held: lock }], do: [{ put: key, value: '2' }] }),
        ),
      false,
    ],
    'increment in a transaction': [(key) => client.txn({ do: [{ increment: key }] }), true],
  };

  it.each(Object.entries(writes))('%s', async (_, [write, isKept]) => {
    await client.put('limited', '1', { ttlMs: 1_000_000 });
    const session = await client.session();
    await client.put('owned', '1', { session });
    await write('limited');
    await write('owned');
    const { ttlMs } = await client.entry('limited');
    expect(ttlMs === undefined ? false : ttlMs < 2_000_000).toBe(isKept);
    await session.close();
    expect(await textAt('owned')).toBe(isKept ? undefined : '2');
  });

  const changes: Record<string, (leader: Client) => Promise<unknown>> = {
    put: (leader) => leader.put('leader', 'new'),
    'put with exactlyOnce': (leader) => leader.put('leader', 'new', { exactlyOnce: true }),
    update: (leader) => leader.update('leader', () => 'new'),
    txn: (leader) => leader.txn({ do: [{ put: 'leader', value: 'new' }] }),
  };
  it.each(Object.entries(changes))('the value of a leader ends with it: %s', async (_, change) => {
    const leader = newClient();
    const lead = await leader.campaign('leader', 'old');
    await change(leader);
    expect(await textAt('leader')).toBe('new');
    await lead.release();
    expect(await textAt('leader')).toBeUndefined();
    await leader.put('leader', 'by a client that does not lead');
    await leader.close();
    expect(await textAt('leader')).toBe('by a client that does not lead');
  });
});

describe('deleteRange in parts', { tags: 'long' }, () => {
  const MANY = 10_500;
  const fill = async (): Promise<void> => {
    const puts = Array.from({ length: MANY }, (_, at) => ({ put: `many/${at}`, value: '1' }));
    await client.txn({ do: puts.slice(0, MANY / 2) });
    await client.txn({ do: puts.slice(MANY / 2) });
  };

  it('deletes more keys than one step can, and tells its progress', async () => {
    await fill();
    await client.put('other', '1');
    const whole = client.deleteRange({ prefix: 'many/' });
    await expect(whole).rejects.toMatchObject({ code: 'DLE_LIMIT', effect: 'none' });
    const seen: number[] = [];
    const onProgress = ({ deleted }: { readonly deleted: number }): void => void seen.push(deleted);
    const done = await client.deleteRange({ prefix: 'many/' }, { inParts: true, onProgress });
    expect(done.deleted).toBe(MANY);
    expect(seen).toEqual([...seen].sort((a, b) => a - b));
    expect([seen.length > 1, seen.at(-1)]).toEqual([true, MANY]);
    expect(await keys()).toEqual(['other']);
  });

  it('keeps what is written after it began', async () => {
    await fill();
    let wasFirst = true;
    const writes: Promise<unknown>[] = [];
    const onProgress = (): void => {
      if (wasFirst) writes.push(client.put('many/9999', '2'), client.put('many/new', '2'));
      wasFirst = false;
    };
    await client.deleteRange({ prefix: 'many/' }, { inParts: true, onProgress });
    await Promise.all(writes);
    expect(await keys()).toEqual(['many/9999', 'many/new']);
  });

  it('says how many keys are deleted if a step fails', async () => {
    await fill();
    const lock = await client.lock('l');
    let releasing: Promise<void> | undefined;
    const onProgress = (): void => {
      releasing ??= lock.release();
    };
    const options = { inParts: true, onProgress, whileHeld: lock };
    const error = await client.deleteRange({ prefix: 'many/' }, options).catch((thrown) => thrown);
    await releasing;
    expect(error).toMatchObject({ code: 'DLE_LOCK_LOST', effect: 'unknown' });
    expect(error.details.deleted + (await keys()).length).toBe(MANY);
  });
});

describe('update', () => {
  const add = (value: Uint8Array | undefined): string =>
    String(Number(Buffer.from(value ?? '0').toString()) + 1);

  it('writes with the whole timeout if its function takes longer than that', async () => {
    const slow = async (): Promise<string> => {
      await world.sleep(120);
      return 'paid';
    };
    // Opening the session of the client would take part of the timeout.
    await client.increment('other');
    await client.update('order', slow, { timeoutMs: 100 });
    expect(await textAt('order')).toBe('paid');
  });

  it.each([
    ['one client', 1, 500],
    ['many clients', 100, 2],
  ])(
    'hundreds of one key at once do not compete: %s',
    { tags: 'long' },
    async (_, clients, each) => {
      let calls = 0;
      const counting = (value: Uint8Array | undefined): string => {
        calls++;
        return add(value);
      };
      const all = Array.from({ length: clients }, newClient).flatMap((one) =>
        Array.from({ length: each }, () => one.update('n', counting)),
      );
      await Promise.all(all);
      expect(await textAt('n')).toBe(String(clients * each));
      expect(calls).toBeLessThan(3 * clients * each);
    },
  );

  it('waits only seconds for a client that was killed in its turn', async () => {
    const conflicting = (then: () => Promise<string> | string) => {
      let wasFirst = true;
      return async (value: Uint8Array | undefined): Promise<string> => {
        if (!wasFirst) return then();
        wasFirst = false;
        await client.put('n', add(value));
        return 'late';
      };
    };
    const process = world.process();
    const dying = cluster.newClient({}, process);
    await new Promise<void>((resolve) => {
      const die = (): Promise<never> => {
        process.kill();
        resolve();
        return new Promise(() => {});
      };
      void dying.update('n', conflicting(die));
    });
    const changed = conflicting(() => 'new');
    const began = world.now;
    await newClient().update('n', changed, { timeoutMs: 60_000 });
    expect(await textAt('n')).toBe('new');
    expect(world.now - began).toBeLessThan(20_000);
  });

  it('fails in time if the cluster does not answer, however many wait for their turn', async () => {
    await cluster.stopNode(1);
    const away = newClient();
    const began = world.now;
    const all = Array.from({ length: 300 }, () => away.update('n', add));
    const outcomes = await Promise.allSettled(all);
    expect(outcomes.every(({ status }) => status === 'rejected')).toBe(true);
    expect(world.now - began).toBeLessThan(100_000);
  });

  it('goes on beside another one of the key that takes long or waits for it', async () => {
    const { value } = await client.update('a', async (outer) => {
      if (outer === undefined) await client.update('a', () => '1');
      return add(outer);
    });
    expect(Buffer.from(value!).toString()).toBe('2');
  });
});
