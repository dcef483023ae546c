// @module-tag long

import { DleError, toBytes } from '@dle/common';
import type { Rpc } from '@dle/net';
import { newPut, parsePutResult, putRequest } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { type RedisCluster, startRedisCluster } from '../redis/redis-cluster.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** Two of them do not fit into the smallest window. */
const LARGE = Buffer.alloc(1024 * 1024, 1);
const KEYS = Array.from({ length: 6 }, (_, at) => `large/${at}`);

type Write = (key: string, value: Buffer) => Promise<unknown>;

async function put(rpc: Rpc, key: string, value: Uint8Array): Promise<number> {
  const { control, raw } = putRequest([newPut(toBytes(key), value)]);
  const reply = await rpc.request(control, raw);
  return parsePutResult(reply.control, reply.raw).index;
}

/** Resolves with the effect of each write: `done`, `none` or `unknown`. */
function putAll(rpc: Rpc): Promise<string[]> {
  const effectOf = (thrown: unknown): string => DleError.from(thrown).effect;
  return Promise.all(KEYS.map((key) => put(rpc, key, LARGE).then(() => 'done', effectOf)));
}

/** Node 1 leads, and commits nothing for a moment. */
function pauseMajority(cluster: VirtualCluster, but: number = 1): void {
  for (const id of but === 1 ? [2, 3] : [1]) cluster.processOf(id).pause(150);
}

async function revisions(cluster: VirtualCluster): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  for await (const { key, revision } of cluster.client.range({})) found.set(`${key}`, revision);
  return found;
}

const WAYS: Record<string, (nodes: RedisCluster, id: number) => Promise<Write>> = {
  put: async ({ cluster }, id) => put.bind(undefined, await cluster.connect(id)),
  transaction: async ({ cluster }) => {
    const client = cluster.newClient();
    return (key, value) => client.txn({ do: [{ put: key, value }] });
  },
  SET: async ({ connect }, id) => {
    const redis = connect(id);
    return (key, value) => redis.set(key, value);
  },
};

describe('a small write passes the large ones of other connections', () => {
  it.each([
    ['put', 1],
    ['put', 2],
    ['transaction', 1],
    ['SET', 1],
    ['SET', 2],
  ])('%s at node %i', async (way, id) => {
    const nodes = await startRedisCluster(3);
    const [small, ...large] = await Promise.all(['', ...KEYS].map(() => WAYS[way]!(nodes, id)));
    await Promise.all([small!, ...large].map((write) => write('first', Buffer.of(1))));
    pauseMajority(nodes.cluster, id);
    const writes = large.map((write, at) => write(KEYS[at]!, LARGE));
    await world.sleep(50);
    await Promise.all([...writes, small!('small', Buffer.of(1))]);
    const found = await revisions(nodes.cluster);
    expect(KEYS.filter((key) => found.get(key)! > found.get('small')!)).toHaveLength(5);
  });
});

it('the writes of one client keep their order, and its read does not wait for them', async () => {
  const { cluster } = await startRedisCluster(3);
  const { client } = cluster;
  await client.put('first', '1');
  pauseMajority(cluster);
  let ended = 0;
  const large = KEYS.map((key) => client.put(key, LARGE).finally(() => ended++));
  const small = [client.put('small', '1'), client.txn({ do: [{ put: 'txn', value: '1' }] })];
  const deleted = world.sleep(50).then(() => client.del(KEYS.at(-1)!));
  await client.get('first');
  expect(ended).toBeLessThan(3);
  await Promise.all([...large, ...small]);
  expect(await deleted).toMatchObject({ existed: true });
  const found = [...(await revisions(cluster))].sort(([, one], [, other]) => one - other);
  expect(found.map(([key]) => key)).toEqual(['first', ...KEYS.slice(0, -1), 'small', 'txn']);
});

describe('a write that has only waited has no effect', () => {
  it('if the leader loses its majority', async () => {
    const { cluster } = await startRedisCluster(3);
    const rpc = await cluster.connect(1);
    cluster.partition(1);
    expect(await putAll(rpc)).toEqual(['unknown', ...Array(5).fill('none')]);
    cluster.heal();
    // The first write takes effect if the same node is elected again.
    expect([...(await revisions(cluster)).keys()].filter((key) => key !== KEYS[0])).toEqual([]);
  });

  it('if its connection is closed', async () => {
    const { cluster } = await startRedisCluster(3);
    const rpc = await cluster.connect(1);
    pauseMajority(cluster);
    const effects = putAll(rpc);
    await world.sleep(50);
    rpc.close();
    await effects;
    await world.sleep(1_000);
    expect([...(await revisions(cluster)).keys()]).toEqual([KEYS[0]]);
  });
});

it('a leader that stops tells each waiting write what became of it', async () => {
  const { cluster } = await startRedisCluster(3);
  const rpc = await cluster.connect(1);
  pauseMajority(cluster);
  const all = putAll(rpc);
  await world.sleep(50);
  const [effects] = await Promise.all([all, cluster.stopNode(1)]);
  const found = await revisions(cluster);
  expect(effects).toEqual(KEYS.map((key) => (found.has(key) ? 'done' : 'none')));
});
