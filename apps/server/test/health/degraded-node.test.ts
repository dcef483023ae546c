// @module-tag long

import { DleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RawConnection } from '../redis/raw-connection.js';
import { elect } from '../redis/redis-cluster.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { HARMS, type Harm, startHarmedCluster } from './harms.js';

onVirtualTime();

const CAUSES: Record<Harm, RegExp> = {
  'a disk that hangs': /its disk takes \d+ ms for an fsync/,
  'a slow disk': /its disk takes 3\d\d ms for an fsync, and those of the others take \d ms/,
  'a disk that hangs now and then': /its disk takes/,
  'too little CPU': /its process waits \d+ ms for the CPU/,
  'a slow network': /its round trip to a majority takes 16\d ms/,
  'a lossy network': /its round trip to a majority/,
};

async function masterAt(id: number): Promise<number> {
  const sentinel = await RawConnection.open(id);
  const address = await sentinel.send('SENTINEL GET-MASTER-ADDR-BY-NAME dle');
  sentinel.close();
  return Number(`${(address as string[])?.[0]}`.split('.').at(-1));
}

/** A native client and one of the sentinel at node `sentinel` count, and note their latencies. */
function startLoad(cluster: VirtualCluster, sentinel: number) {
  const latencies = { native: [] as number[], redis: [] as number[] };
  const counted = { native: { done: 0, tried: 0 }, redis: { done: 0, tried: 0 } };
  let connection: RawConnection | undefined;
  let switches: RawConnection['pushes'] | undefined;
  let isOver = false;
  const calls = {
    native: () => cluster.client.increment('native', 1, { timeoutMs: 3_000 }),
    redis: async () => {
      switches ??= (await RawConnection.open(sentinel, 'SUBSCRIBE +switch-master')).pushes;
      if (switches.splice(0).length > 0 || connection?.isClosed !== false) {
        connection?.close();
        connection = await RawConnection.open(await masterAt(sentinel));
      }
      const reply = await Promise.race([connection.send('INCR redis'), world.sleep(3_000)]);
      if (typeof reply === 'number') return;
      connection.close();
      connection = undefined;
      throw new Error(`${reply}`);
    },
  };
  const loops = (['native', 'redis'] as const).map(async (way) => {
    for (; !isOver; await world.sleep(100)) {
      const began = world.clock.now();
      const isDone = await calls[way]().then(
        () => true,
        () => false,
      );
      counted[way].tried++;
      if (isDone) counted[way].done++;
      latencies[way].push(isDone ? world.clock.now() - began : Number.POSITIVE_INFINITY);
    }
  });
  const stop = async (): Promise<void> => {
    isOver = true;
    await Promise.all(loops);
  };
  onTestFinished(stop);
  /** Returns the latencies of each client in the next two seconds. */
  const measure = async () => {
    for (const all of Object.values(latencies)) all.length = 0;
    await world.sleep(2_000);
    return Object.values(latencies).map((all) => {
      const sorted = all.toSorted((one, other) => one - other);
      return { median: sorted[sorted.length >> 1]!, longest: sorted.at(-1)! };
    });
  };
  return { measure, stop, counted };
}

const termsOf = (cluster: VirtualCluster) => cluster.nodes.map((node) => node?.status().term);
const degradedIn = (cluster: VirtualCluster) =>
  cluster.nodes.flatMap((node) => (node?.status().degraded ? node.status().node : []));

/** One harm for each thing that a node measures. */
const OF_A_FOLLOWER: readonly Harm[] = ['a slow disk', 'too little CPU', 'a slow network'];

describe.each(HARMS)('a node with %s', (harm) => {
  const expectRecovery = async (size: number, leader: number): Promise<void> => {
    const { cluster, harm: begin } = await startHarmedCluster(size);
    expect(await masterAt(2)).toBe(1);
    await cluster.client.transferLeadership(leader);
    const load = startLoad(cluster, 2);
    await world.sleep(500);
    const usual = await load.measure();
    const heal = begin(1, harm);
    await world.sleep(10_000);
    for (const [at, { median, longest }] of (await load.measure()).entries()) {
      expect(median).toBeLessThan(2 * usual[at]!.median);
      // A call can meet the flush of the other client.
      expect(longest).toBeLessThan(4 * usual[at]!.median);
    }
    expect(degradedIn(cluster)).toEqual([1]);
    expect(cluster.node(1).status().degraded).toMatch(CAUSES[harm]);
    expect([await cluster.leader(), await masterAt(2)]).not.toContain(1);
    heal();
    await load.stop();
    for (const [key, { done, tried }] of Object.entries(load.counted)) {
      const count = Number(await (await RawConnection.open(2)).send(`GET ${key}`));
      expect(count, key).toBeGreaterThanOrEqual(done);
      expect(count, key).toBeLessThanOrEqual(tried);
    }
  };

  it('gives up the leadership and the role of master within ten seconds', () =>
    expectRecovery(3, 1));
  const tags = OF_A_FOLLOWER.includes(harm) ? [] : ['release'];
  it('does so as a follower, and as one of five', { tags }, () => expectRecovery(5, 3));
});

it('equally slow nodes move nothing', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  startLoad(cluster, 2);
  const terms = termsOf(cluster);
  for (const name of ['a slow disk', 'a disk that hangs now and then', 'too little CPU'] as const) {
    const heals = [1, 2, 3].map((id) => harm(id, name));
    await world.sleep(12_000);
    for (const heal of heals) heal();
    await world.sleep(3_000);
  }
  expect(termsOf(cluster)).toEqual(terms);
  for (const id of [1, 2, 3]) expect(JSON.stringify(cluster.logOf(id))).not.toContain('degraded');
});

it('long steps and a single latency spike move nothing', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  startLoad(cluster, 2);
  const terms = termsOf(cluster);
  for (let count = 0; count < 8; count++) {
    await cluster.step(1, 900);
    await world.sleep(300);
  }
  const heal = harm(1, 'a disk that hangs');
  await world.sleep(1_500);
  heal();
  await world.sleep(6_000);
  expect(termsOf(cluster)).toEqual(terms);
  expect(JSON.stringify(cluster.logOf(1))).not.toContain('degraded');
});

it.each([
  { size: 3, harms: ['a slow disk', 'too little CPU', 'a slow network'] },
  { size: 5, harms: ['a slow disk', 'a slow disk', 'too little CPU', 'a slow network'] },
] as const)(
  'the leadership of $size comes to rest if $harms begin at once',
  async ({ size, harms }) => {
    const { cluster, harm } = await startHarmedCluster(size);
    startLoad(cluster, size);
    await world.sleep(2_000);
    for (const [at, name] of harms.entries()) harm(at + 1, name);
    await world.sleep(15_000);
    const terms = termsOf(cluster);
    await world.sleep(10_000);
    expect(termsOf(cluster)).toEqual(terms);
    if (harms.length < size) expect(await cluster.leader()).toBe(size);
  },
);

it('a transfer that has not helped is not followed by another', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  const { term } = cluster.node(1).status();
  const heal = harm(1, 'too little CPU');
  while ((await cluster.leader()) === 1) await world.sleep(100);
  heal();
  const leader = await cluster.leader();
  harm(leader, 'too little CPU');
  await world.sleep(40_000);
  expect(degradedIn(cluster)).toEqual([leader]);
  expect(cluster.node(leader).status()).toMatchObject({ role: 'leader', term: term + 1 });
});

it('a script each second does not hide a slow disk', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  startLoad(cluster, 2);
  harm(1, 'a slow disk');
  for (let second = 0; second < 10; second++) {
    await cluster.step(1, 150);
    await world.sleep(850);
  }
  expect(await cluster.leader()).not.toBe(1);
});

it('a degraded leader stays if automatic transfers are off', async () => {
  const { cluster, harm } = await startHarmedCluster(3, () => ({ automaticTransfers: false }));
  startLoad(cluster, 2);
  harm(1, 'a slow disk');
  await world.sleep(12_000);
  expect([degradedIn(cluster), await cluster.leader(), await masterAt(2)]).toEqual([[1], 1, 1]);
});

it('a degraded node keeps its Redis connections, and passes all checks', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  startLoad(cluster, 2);
  const slow = await RawConnection.open(1);
  harm(1, 'a slow disk');
  for (let count = 1, end = world.now + 12_000; world.now < end; count++) {
    expect(await slow.send('INCR count')).toBe(count);
    await world.sleep(100);
  }
  expect(degradedIn(cluster)).toEqual([1]);
  expect([await slow.send('PING'), await slow.sendText('PING\r\n')]).toEqual(['PONG', 'PONG']);
  expect(await slow.send('INFO')).toMatch(/loading:0.*role:master/s);
});

it.each(['hangs', 'is full'])(
  'a follower whose disk %s ends its waits, and lets no cache keep an old value',
  async (fault) => {
    const { cluster, harm, redis } = await startHarmedCluster(3);
    await redis.set('price', 'old');
    const cache = await RawConnection.open(3, 'HELLO 3', 'CLIENT TRACKING ON', 'GET price');
    const blocked = (await RawConnection.open(3)).send('BLPOP list 0');
    await world.sleep(100);
    const { vfs } = cluster.disks[2]!;
    if (fault === 'hangs') harm(3, 'a disk that hangs');
    else {
      vfs.capacityBytes = vfs.usedBytes;
      const { core } = cluster.node(3).internals.consensus!.raft;
      while (!core.isFull) await redis.set('filler', Buffer.alloc(1_000_000));
    }
    await redis.multi().set('price', 'new').rpush('list', 'job').exec();
    await world.sleep(5_000);
    expect([cache.isClosed, await blocked]).toEqual([true, '-closed']);
    expect(await redis.lrange('list', 0, -1)).toEqual(['job']);
    expect(cluster.node(3).status().degraded).toBeDefined();
  },
);

it('a transfer just after another one succeeds', async () => {
  const { cluster } = await startHarmedCluster(3);
  for (const node of [3, 2, 1, 3, 2, 1]) {
    expect(await cluster.client.transferLeadership(node)).toEqual({ node });
  }
});

it('steps around another kind of fault that begins when the last one ends', {
  tags: 'release',
}, async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  let load = startLoad(cluster, 3);
  await world.sleep(500);
  const usual = await load.measure();
  const harms = ['a slow disk', 'a slow network', 'a disk that hangs', 'too little CPU'] as const;
  for (const name of harms) {
    const leader = await cluster.leader();
    // The client knows one sentinel, which must not be the sick node.
    await load.stop();
    load = startLoad(cluster, (leader % 3) + 1);
    const heal = harm(leader, name);
    await world.sleep(20_000);
    expect(degradedIn(cluster), name).toEqual([leader]);
    for (const [at, { median }] of (await load.measure()).entries()) {
      expect(median, name).toBeLessThan(2 * usual[at]!.median);
    }
    heal();
  }
});

describe('a priority', () => {
  const farThird = (id: number) => ({ priority: id === 3 ? 0 : 50 });

  it('keeps the leadership off a node while a better one is healthy', async () => {
    const { cluster } = await startHarmedCluster(3, farThird);
    await world.sleep(6_000);
    // Only the far node has the last entry, and so only that one can win.
    await cluster.stopNode(2);
    await cluster.client.put('key', 'value');
    cluster.killNode(1);
    await cluster.startNode(2);
    await world.until('the far leader', () => cluster.node(3).internals.consensus?.raft.isLeader);
    await world.sleep(7_000);
    expect(await cluster.leader()).toBe(2);
  });

  it('decides the successor of a leader that stops, and the master', async () => {
    const { cluster } = await startHarmedCluster(3, (id) => ({ priority: [90, 10, 50][id - 1]! }));
    await world.sleep(6_000);
    expect(await masterAt(2)).toBe(1);
    const { term } = cluster.node(1).status();
    await cluster.stopNode(1);
    await world.sleep(3_000);
    expect(cluster.node(3).status()).toMatchObject({ role: 'leader', term: term + 1 });
    expect(await masterAt(2)).toBe(3);
    await cluster.startNode(1, { priority: 90 });
    await world.sleep(8_000);
    expect([await cluster.leader(), await masterAt(2)]).toEqual([1, 1]);
  });

  it('draws no leadership to a node that has not applied its log', async () => {
    const { cluster } = await startHarmedCluster(3);
    await cluster.stopNode(3);
    await cluster.startNode(3, { priority: 90 });
    const { health } = await world.until('Raft', () => cluster.node(3).internals.consensus);
    await world.sleep(1_000);
    const behind = vi
      .spyOn(health, 'report', 'get')
      .mockReturnValue({ ...health.report!, applied: 1 });
    await elect(cluster, 2);
    await world.sleep(8_000);
    expect(await cluster.leader()).toBe(2);
    behind.mockRestore();
    await world.sleep(6_000);
    expect(await cluster.leader()).toBe(3);
  });

  it('brings the leadership back only once to a node that keeps losing it', {
    tags: 'long',
  }, async () => {
    const { cluster } = await startHarmedCluster(3, (id) => ({ priority: id === 1 ? 90 : 50 }));
    const { raft } = cluster.node(1).internals.consensus!;
    let resigned = 0;
    for (let second = 0; second < 80; second++) {
      if (raft.isLeader) resigned++;
      raft.resign();
      await world.sleep(1_000);
    }
    expect(resigned).toBe(2);
  });

  it('lets a node be far away without being degraded', async () => {
    const { cluster, harm } = await startHarmedCluster(3, farThird);
    harm(3, 'a slow network');
    await world.sleep(8_000);
    expect(degradedIn(cluster)).toEqual([]);
  });

  it('does not undo a transfer whose announcement was lost', async () => {
    const { cluster } = await startHarmedCluster(3, farThird);
    await world.sleep(6_000);
    const control = cluster.node(1).internals.consensus!.transport.peer(3)!.rpc('control')!;
    const lost = new DleError('DLE_CONNECTION_LOST', 'the connection was lost');
    vi.spyOn(control, 'request').mockRejectedValueOnce(lost).mockRejectedValueOnce(lost);
    await cluster.client.transferLeadership(3);
    await cluster.stopNode(1);
    await world.sleep(10_000);
    expect(await cluster.leader()).toBe(3);
  });

  it('does not undo the transfer of an operator to a far node', async () => {
    const { cluster, harm } = await startHarmedCluster(3, farThird);
    harm(3, 'a slow network');
    await world.sleep(3_000);
    await cluster.client.transferLeadership(3);
    await world.sleep(12_000);
    expect(await cluster.leader()).toBe(3);
  });

  it('does not undo the transfer of an operator, until that node becomes degraded', async () => {
    const { cluster, harm } = await startHarmedCluster(3, farThird);
    startLoad(cluster, 2);
    await cluster.client.transferLeadership(3);
    await world.sleep(10_000);
    expect(await cluster.leader()).toBe(3);
    harm(3, 'a slow disk');
    await world.sleep(8_000);
    expect(await cluster.leader()).not.toBe(3);
  });
});

describe('more writes than a slow network carries', () => {
  /** Lets 53 clients write for twenty seconds, or until an election. Each write must succeed. */
  async function saturate(slowNodes: readonly number[]) {
    const { cluster, harm } = await startHarmedCluster(3);
    await world.sleep(3_000);
    const { core } = cluster.node(1).internals.consensus!.raft;
    const { term } = core;
    Object.assign(world.network, { plan: { ...world.network.plan, windowBytes: 65_536 } });
    for (const id of slowNodes) harm(id, 'a slow network');
    const end = world.clock.now() + 20_000;
    const goesOn = () => world.clock.now() < end && core.term === term;
    const value = new Uint8Array(20_000);
    const write = async (key: string): Promise<void> => {
      await using client = cluster.newClient();
      while (goesOn()) await client.put(key, value);
    };
    const count = async (id: number): Promise<void> => {
      const redis = await RawConnection.open(id);
      for (let sum = 1; goesOn(); sum++) expect(await redis.send(`INCR at-${id}`)).toBe(sum);
    };
    const writers = Array.from({ length: 50 }, (_, at) => write(`key ${at}`));
    await Promise.all([...writers, ...[1, 2, 3].map(count)]);
    return { leader: await cluster.leader(), elections: cluster.node(2).status().term - term };
  }

  it('do not keep a degraded leader from handing over', async () => {
    expect(await saturate([1])).toEqual({ leader: 2, elections: 1 });
  });

  it('move nothing if all nodes are equally far apart', async () => {
    expect(await saturate([1, 2, 3])).toEqual({ leader: 1, elections: 0 });
  });
});

describe('a disk that reads entries too slowly for the followers to keep up', () => {
  /** Lets 50 clients write for twenty seconds, or until an election. */
  async function overload(slowNodes: readonly number[]) {
    const { cluster, harm } = await startHarmedCluster(3, undefined, true);
    await world.sleep(3_000);
    const { core } = cluster.node(1).internals.consensus!.raft;
    const { term } = core;
    for (const id of slowNodes) harm(id, 'a slow disk');
    const end = world.clock.now() + 20_000;
    const goesOn = () => world.clock.now() < end && core.term === term;
    const write = async (at: number): Promise<void> => {
      await using client = cluster.newClient();
      // The clients are out of step, so that the leader always has entries to read.
      for (let round = 1; goesOn(); round++) {
        await world.sleep((at * 97 + round * 131) % 1_000);
        await client.put(`key ${at}`, `${round}`, { timeoutMs: 20_000 });
      }
    };
    await Promise.all(Array.from({ length: 50 }, (_, at) => write(at)));
    return { leader: await cluster.leader(), elections: cluster.node(2).status().term - term };
  }

  it('does not keep a degraded leader from handing over', async () => {
    expect(await overload([1])).toEqual({ leader: 2, elections: 1 });
  });

  it('moves nothing if all nodes have such a disk', async () => {
    expect(await overload([1, 2, 3])).toEqual({ leader: 1, elections: 0 });
  });
});
