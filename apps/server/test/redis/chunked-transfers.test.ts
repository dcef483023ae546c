import { SeededRandom } from '@dle/common';
import type { Control, Reply, Rpc } from '@dle/net';
import { ByteWriter } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import { ChunkedTransfers } from '../../src/ports/redis-calls/chunked-transfers.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const CHUNK_BYTES = 1_000;

function useTinyParts(): void {
  thresholds.transferChunkBytes = CHUNK_BYTES;
  onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
}

/** Gives the transfers of each node the ids 1, 2, 3 and so on, as older releases do. */
function countIdsFromOne(): void {
  const ids = new Map<ChunkedTransfers, unknown[]>();
  const shown = (transfers: ChunkedTransfers, id: unknown): number => {
    const known = ids.get(transfers) ?? [];
    ids.set(transfers, known);
    return known.indexOf(id) + 1 || known.push(id);
  };
  const real = (transfers: ChunkedTransfers, id: unknown): number =>
    Number(ids.get(transfers)?.[Number(id) - 1] ?? 0);
  const { offer, take, answer } = ChunkedTransfers.prototype;
  const spies = [
    vi.spyOn(ChunkedTransfers.prototype, 'offer').mockImplementation(function (
      this: ChunkedTransfers,
      ...given
    ) {
      return shown(this, offer.apply(this, given));
    }),
    vi.spyOn(ChunkedTransfers.prototype, 'take').mockImplementation(function (
      this: ChunkedTransfers,
      rpc,
      id,
    ) {
      return take.call(this, rpc, real(this, id));
    }),
    vi.spyOn(ChunkedTransfers.prototype, 'answer').mockImplementation(function (
      this: ChunkedTransfers,
      ...given
    ) {
      const [control, raw, rpc] = given;
      const named = control.parcel ? { ...control, parcel: real(this, control.parcel) } : control;
      const answered = answer.call(this, named, raw, rpc);
      const id = answered?.control.parcel;
      return id === undefined ? answered : { control: { parcel: shown(this, id) } };
    }),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
}

/**
 * Holds back the next request of node 3 to `leader` that `isWanted`, or its answer. Resolves with
 * the function that lets it go on.
 */
function holdNext(
  cluster: VirtualCluster,
  leader: number,
  what: 'request' | 'answer',
  isWanted: (control: Control) => boolean,
): Promise<() => void> {
  const rpc = cluster.node(3).internals.consensus!.transport.peer(leader)!.rpc('forward')!;
  const ask = rpc.ask.bind(rpc);
  return new Promise((resolve) => {
    const spy = vi.spyOn(rpc, 'ask').mockImplementation((control, raw, waiter, options) => {
      if (!isWanted(control)) return ask(control, raw, waiter, options);
      spy.mockRestore();
      if (what === 'request') return resolve(() => ask(control, raw, waiter, options));
      const succeed = (reply: Reply): void => resolve(() => waiter.succeed(reply));
      ask(control, raw, { succeed, fail: (error) => waiter.fail(error) }, options);
    });
  });
}

const isCall = ({ op }: Control): boolean => op === 'commands';
const isFetch = ({ op }: Control): boolean => op === 'getPart';

async function moveLeadership(cluster: VirtualCluster, to: number): Promise<void> {
  await cluster.client.transferLeadership(to);
  const { core } = cluster.node(3).internals.consensus!.raft;
  await world.until('a follower that knows the leader', () => core.leader === to || undefined);
}

// In each test, two leaders hold their first transfer, each for another client of node 3.
describe.each([
  ['of this release', () => {}],
  ['that count their transfers from 1', countIdsFromOne],
])('with leaders %s', (_, prepare) => {
  const [a, b] = ['a'.repeat(1.5 * CHUNK_BYTES), 'b'.repeat(1.5 * CHUNK_BYTES)];

  it('a large command does not run as that of another client', async () => {
    useTinyParts();
    prepare();
    const { cluster, connect, redis } = await startRedisCluster(3);
    const lastPart = holdNext(cluster, 1, 'answer', ({ at }) => at === CHUNK_BYTES);
    const first = connect(3).rpush('list', a);
    const goOn = await lastPart;
    await moveLeadership(cluster, 2);
    const call = holdNext(cluster, 2, 'request', isCall);
    const second = connect(3).rpush('list', b);
    const run = await call;
    goOn();
    await world.sleep(100);
    run();
    expect([await first, await second]).toEqual([1, 2]);
    expect(await redis.lrange('list', 0, -1)).toEqual([a, b]);
  });

  it('a large reply does not go to another client', async () => {
    useTinyParts();
    prepare();
    const { cluster, connect, redis } = await startRedisCluster(3);
    await redis.mset('a', a, 'b', b);
    const answer = holdNext(cluster, 1, 'answer', isCall);
    const first = connect(3).getdel('a');
    const goOn = await answer;
    await moveLeadership(cluster, 2);
    const request = holdNext(cluster, 2, 'request', isFetch);
    const second = connect(3).getdel('b');
    const fetch = await request;
    goOn();
    await world.sleep(100);
    fetch();
    expect([await first, await second]).toEqual([a, b]);
  });
});

it('a large command is not encoded for each retry while there is no leader', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const redis = connect(3);
  const value = 'v'.repeat(300_000);
  const append = vi.spyOn(ByteWriter.prototype, 'bytes');
  onTestFinished(() => append.mockRestore());
  const encodings = () => append.mock.calls.filter(([bytes]) => bytes.length > value.length).length;
  await redis.set('key', value);
  expect(encodings()).toBe(1);
  for (const id of [1, 2]) cluster.killNode(id);
  const { core } = cluster.node(3).internals.consensus!.raft;
  await world.until('a node without a leader', () => core.leader === 0 || undefined);
  await expect(redis.set('key', value)).rejects.toThrow(/no leader/);
  expect(encodings()).toBe(1);
});

describe('a reply that is too large for its slot', { tags: 'long' }, () => {
  it.each([
    ['hands over the leadership', (cluster: VirtualCluster) => moveLeadership(cluster, 2)],
    ['stops', (cluster: VirtualCluster) => cluster.stopNode(1)],
    ['dies', async (cluster: VirtualCluster) => cluster.killNode(1)],
  ])('reaches its client if the leader %s meanwhile', async (_, act) => {
    const { cluster, connect, redis } = await startRedisCluster(3);
    const value = 'v'.repeat(5_000_000);
    await redis.set('key', value);
    const held = holdNext(cluster, 1, 'request', isFetch);
    const script = "local value = redis.call('GETDEL', KEYS[1]) return { value, value }";
    const taken = connect(3).eval(script, 1, 'key') as Promise<string[]>;
    const fetch = await held;
    await act(cluster);
    await world.sleep(700);
    fetch();
    expect((await taken).map((one) => one === value)).toEqual([true, true]);
  });
});

describe('the id of a chunked transfer', () => {
  const rpc = {} as Rpc;
  const bytes = Buffer.from('ab');
  const nodeWith = (seed: number, term = () => 1): ChunkedTransfers =>
    new ChunkedTransfers({ clock: world.clock, random: new SeededRandom(seed), term });
  const put = (transfers: ChunkedTransfers, size = bytes.length): number =>
    Number(transfers.answer({ op: 'putPart', bytes: size, at: 0 }, bytes, rpc)!.control.parcel);

  // A member of an older release sends an id to the node that leads by then.
  it('names nothing at another node, and neither does that of an older release', () => {
    const [one, other] = [nodeWith(1), nodeWith(2)];
    const [id, own] = [put(one), put(other)];
    const offered = one.offer(rpc, [bytes]);
    other.offer(rpc, [bytes]);
    for (const foreign of [id, offered, 1, 2]) {
      expect(() => other.take(rpc, foreign)).toThrow('dropped');
      expect(() => other.answer({ op: 'getPart', parcel: foreign }, bytes, rpc)).toThrow('dropped');
    }
    expect(other.take(rpc, own)).toEqual(bytes);
  });

  it('runs no commands of an earlier term, no incomplete ones, and no replies', () => {
    let term = 1;
    const transfers = nodeWith(1, () => term);
    const early = put(transfers);
    term++;
    for (const id of [early, put(transfers, 3), transfers.offer(rpc, [bytes])]) {
      expect(() => transfers.take(rpc, id)).toThrow('dropped');
    }
  });
});

it('the id of a client names no other client after a restart of its node', async () => {
  const { cluster } = await startRedisCluster(3);
  const id = await (await RawConnection.open(3)).send('CLIENT ID');
  await cluster.stopNode(3);
  await cluster.startNode(3);
  await cluster.converged();
  const [stranger, operator] = [await RawConnection.open(3, 'PING'), await RawConnection.open(1)];
  await world.sleep(2_000);
  expect(await operator.send(`CLIENT TRACKING ON REDIRECT ${id}`)).toContain('does not exist');
  expect(await operator.send(`CLIENT KILL ID ${id}`)).toBe(0);
  expect(await stranger.send('PING')).toBe('PONG');
});

it('the leader runs no command with a large reply for a member that has yet to fetch others', async () => {
  useTinyParts();
  thresholds.largeWriteBytes = thresholds.unansweredBytes = 2 * CHUNK_BYTES;
  const { cluster } = await startRedisCluster(3);
  await cluster.client.transferLeadership(1);
  const value = 'v'.repeat(5 * CHUNK_BYTES);
  for (const key of ['first', 'second']) await cluster.client.put(key, value);
  const [one, two, small] = [
    await RawConnection.open(3),
    await RawConnection.open(3),
    await RawConnection.open(3),
  ];
  const held = holdNext(cluster, 1, 'request', ({ op }) => op === 'getPart');
  const first = one.send('GETDEL first');
  const release = await held;
  const second = two.send('GETDEL second');
  await world.sleep(200);
  expect(await small.send('SET small 1')).toBe('OK');
  expect(await cluster.client.has('second')).toBe(true);
  release();
  expect(await Promise.all([first, second])).toEqual([value, value]);
  expect(await cluster.client.has('second')).toBe(false);
});
