// @module-tag long

import type { Client } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { newPut, type OrderMark, putRequest } from '@dle/protocol';
import { orderStateIn, withOrder } from '@dle/protocol/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WriteOrders } from '../../src/state/writes/write-orders.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
});

afterEach(() => cluster.close());

const textOf = async (key: string) => (await cluster.client.get(key))?.toString();

describe('writes that are not awaited', () => {
  it('wait for an earlier one whose session opens', async () => {
    const { client } = cluster;
    await Promise.all([client.increment('n', 5), client.put('n', '0')]);
    expect(await textOf('n')).toBe('0');
  });

  it.each([
    [1, {}],
    [1, { inParts: true }],
    [10_500, { inParts: true }],
  ])('are not deleted by an earlier deleteRange of %i keys with %o', async (count, options) => {
    const { client } = cluster;
    await Promise.all(Array.from({ length: count }, (_, at) => client.put(`cache/${at}`, 'old')));
    const [{ deleted }] = await Promise.all([
      client.deleteRange({ prefix: 'cache/' }, options),
      client.put('cache/new', 'new'),
    ]);
    expect([deleted, await textOf('cache/new')]).toEqual([count, 'new']);
  });

  it('stay behind large ones when the client turns to the leader', async () => {
    const client = cluster.clientOf((await cluster.followers())[0]);
    const drafts = Array.from({ length: 12 }, () => client.put('text', new Uint8Array(500_000)));
    await drafts[1];
    await Promise.all([...drafts, client.put('text', 'final')]);
    expect((await textOf('text'))?.slice(0, 9)).toBe('final');
  });

  it('keep their order when there are more than a session has slots', async () => {
    const { client } = cluster;
    const calls = Array.from({ length: 3_000 }, (_, at) =>
      at % 100 === 99 ? client.put('n', '0') : client.increment('n'),
    );
    const values = (await Promise.all(calls)).map((one) => ('value' in one ? one.value : 0));
    expect(values).toEqual(calls.map((_, at) => (at + 1) % 100));
  });

  it('come before the release of their lock', async () => {
    const lock = await cluster.client.lock('lock');
    const options = { whileHeld: lock, exactlyOnce: true };
    await Promise.all([cluster.client.deleteRange({ prefix: 'a' }, options), lock.release()]);
  });

  it('keep a failed condition when its answer is lost', async () => {
    const process = world.process();
    const client = cluster.newClient({}, process);
    await client.increment('session');
    const leader = await cluster.leader();
    const first = client.put('key', 'first', { ifExists: true, exactlyOnce: true });
    const outcomes = Promise.allSettled([
      first,
      client.put('key', 'second', { exactlyOnce: true }),
    ]);
    const { store } = cluster.node(leader).internals;
    const before = store.log.lastIndex;
    await world.until('the entries', () => store.log.lastIndex > before || undefined);
    world.network.links.split([leader], [process.host]);
    expect(await outcomes).toMatchObject([
      { reason: { code: 'DLE_CONFLICT' } },
      { status: 'fulfilled' },
    ]);
    expect(await textOf('key')).toBe('second');
  });
});

describe('a write that arrives late', () => {
  const mark = { writer: 7, era: 0, sequence: 1, isFirst: true, keepsOutcomes: false };

  /** Returns the era if the write is refused. */
  async function put(node: number, value: string, order: Partial<OrderMark>) {
    const puts = putRequest([newPut(Buffer.from('key'), Buffer.from(value))]);
    const { control, raw } = withOrder(puts, { ...mark, ...order });
    return (await cluster.connect(node)).request(control, raw).then(
      () => undefined,
      (thrown: unknown) => orderStateIn(DleError.from(thrown))!.era,
    );
  }

  it('is refused after a later one, also by the next leader', async () => {
    const [follower, other] = await cluster.followers();
    const era = (await put(follower, 'without an era', {}))!;
    expect(await put(follower, 'later', { era, sequence: 2 })).toBeUndefined();
    expect(await put(other, 'late', { era })).toBe(era);
    await cluster.client.transferLeadership(other);
    expect(await put(other, 'late', { era })).toBeGreaterThan(era);
    expect(await textOf('key')).toBe('later');
  });

  it('is refused after a later one, however many clients have come and gone', () => {
    const orders = new WriteOrders(() => 1);
    const { era } = orders;
    orders.admit({ ...mark, era, writer: 8 });
    orders.admit({ ...mark, era, writer: 8, sequence: 3 });
    orders.admit({ ...mark, era, writer: 9 });
    for (let writer = 10; writer < 100_000; writer++) orders.admit({ ...mark, era, writer });
    expect(() => orders.admit({ ...mark, era, writer: 8, sequence: 2 })).toThrow('not the next');
    orders.admit({ ...mark, era, writer: 9, sequence: 3 });
    for (let writer = 100_000; writer < 101_000; writer++) orders.admit({ ...mark, era, writer });
    expect(() => orders.admit({ ...mark, era, writer: 9, sequence: 2 })).toThrow('not the next');
  });

  it('is refused after the leader has forgotten its writer', () => {
    const orders = new WriteOrders(() => 1, 1);
    const { era } = orders;
    orders.admit({ ...mark, era, sequence: 2 });
    expect(() => orders.admit({ ...mark, era, writer: 8 })).toThrow('not the next one');
    expect(() => orders.admit({ ...mark, era })).toThrow('not the next one');
    expect(orders.admit({ ...mark, era: orders.era, writer: 8 }).sequence).toBe(1);
  });
});

/** A call, and what it makes of the value of its key. */
interface Call {
  readonly key: string;
  readonly apply: (value: string | undefined) => string | undefined;
  readonly outcome: Promise<{ revision: number } | DleError>;
}

function randomCall(client: Client, dice: Dice, number: number): Call {
  const key = `k/${dice.between(1, 3)}`;
  const value = String(number * 1_000);
  const options = dice.pick([{}, {}, { exactlyOnce: true }, { timeoutMs: 400 }]);
  const large = () => ({ put: 'large', value: new Uint8Array(200_000) });
  const [apply, send] = dice.pick<[Call['apply'], () => Promise<{ revision: number }>]>([
    [() => value, () => client.put(key, value, options)],
    [() => value, () => client.put(key, value, options)],
    [() => value, () => client.txn({ do: [{ put: key, value }, large()] })],
    [(old) => old && value, () => client.put(key, value, { ...options, ifExists: true })],
    [(old) => old ?? value, () => client.put(key, value, { ...options, ifRevision: 0 })],
    [(old) => String(Number(old ?? 0) + 1), () => client.increment(key)],
    [() => undefined, () => client.del(key, options)],
    [() => undefined, () => client.deleteRange({ prefix: key }, options)],
  ]);
  return { key, apply, outcome: send().catch((thrown: unknown) => DleError.from(thrown)) };
}

async function disturb(dice: Dice, host: number): Promise<void> {
  const leader = await cluster.leader();
  const fault = dice.pick(['transfer', 'kill', 'stop', 'partition', 'cut off']);
  if (fault === 'transfer') await cluster.client.transferLeadership().catch(() => {});
  else if (fault === 'kill') cluster.killNode(leader);
  else if (fault === 'stop') await cluster.stopNode(leader);
  else if (fault === 'partition') cluster.partition(leader);
  else world.network.links.split([leader], [host]);
  await world.sleep(dice.between(50, 3_000));
  cluster.heal();
  if (cluster.nodes[leader - 1] === undefined) await cluster.startNode(leader);
}

it.each(testSeeds(rounds(1)))(
  'random writes take effect in the order of their calls while leaders change (seed %i)',
  async (seed) => {
    const dice = new Dice(seed, 0);
    const process = world.process();
    const client = cluster.newClient({}, process);
    const { revision: after } = await cluster.client.put('start', '');
    const calls: Call[] = [];
    for (let round = 0; round < 5; round++) {
      const fault = world.sleep(dice.between(0, 30)).then(() => disturb(dice, process.host));
      for (let count = 0; count < 80; count++) {
        calls.push(randomCall(client, dice, calls.length + 1));
        if (dice.chance(0.3)) await world.sleep(dice.magnitude(40));
      }
      await fault;
    }
    const outcomes = await Promise.all(calls.map(({ outcome }) => outcome));
    await world.sleep(5_000);
    const { revision: until } = await cluster.client.put('end', '');
    const changes: { key: string; value: string | undefined; revision: number }[] = [];
    for await (const event of cluster.client.watch({ prefix: 'k/' }, { after, until })) {
      for (const { key, value, revision } of event.changes) {
        changes.push({ key: String(key), value: value?.toString(), revision });
      }
    }

    // The model: how many of the changes the calls so far can explain, in their order.
    let explained = new Set([0]);
    for (const [at, { key, apply }] of calls.entries()) {
      const outcome = outcomes[at]!;
      const next = new Set<number>();
      for (const count of explained) {
        const old = changes.slice(0, count).findLast((change) => change.key === key)?.value;
        const value = apply(old);
        const change = changes[count];
        const isNext = change?.key === key && change.value === value;
        if (!isDleError(outcome)) {
          if (value === old) next.add(count);
          else if (isNext && change.revision === outcome.revision) next.add(count + 1);
        } else if (outcome.code === 'DLE_CONFLICT') {
          if (value === old) next.add(count);
        } else {
          next.add(count);
          if (outcome.effect === 'unknown' && isNext) next.add(count + 1);
        }
      }
      expect(next.size, `call ${at + 1} is out of order`).toBeGreaterThan(0);
      explained = next;
    }
    expect([...explained]).toContain(changes.length);
    expect(changes.length).toBeGreaterThan(calls.length / 4);
  },
);
