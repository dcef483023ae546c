// @module-tag long
import { addressOf } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { elect, type RedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

/** Returns the id of the node that each of `ids` names as the master. */
function mastersAt({ connect }: RedisCluster, ...ids: number[]): Promise<number[]> {
  return Promise.all(
    ids.map(async (id) => {
      const sentinel = connect(id);
      const address = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'dle');
      sentinel.disconnect();
      return [1, 2, 3].find((one) => addressOf(one) === (address as string[] | null)?.[0]) ?? 0;
    }),
  );
}

async function listenAt(
  { connect }: RedisCluster,
  id: number,
  version?: string,
): Promise<string[]> {
  const heard: string[] = [];
  const subscriber = connect(id).on('message', (_channel, message) => heard.push(message));
  if (version !== undefined) {
    await subscriber.ping();
    await subscriber.call('CLIENT', 'SETINFO', 'LIB-VER', version);
  }
  await subscriber.subscribe('+switch-master');
  return heard;
}

const switched = (from: number, to: number): string =>
  `dle ${addressOf(from)} 6379 ${addressOf(to)} 6379`;

it('all sentinels name one master, also after changes of the leader', async () => {
  const started = await startRedisCluster(3);
  const { cluster } = started;
  const heard = await listenAt(started, 1);
  expect(await mastersAt(started, 3, 2, 1)).toEqual([1, 1, 1]);
  for (const leader of [2, 3, 2]) {
    await elect(cluster, leader);
    expect(await mastersAt(started, 1, 2, 3)).toEqual([1, 1, 1]);
    await world.sleep(3_000);
  }
  cluster.killNode(2);
  await cluster.leader();
  await cluster.startNode(2);
  expect(await mastersAt(started, 2, 1, 3)).toEqual([1, 1, 1]);
  expect(heard).toEqual([]);
});

it.each(['stops', 'is killed', 'hangs', 'is cut off', 'is removed'])(
  'a master that %s is replaced once, and for good',
  async (fault) => {
    const started = await startRedisCluster(3);
    const { cluster } = started;
    await mastersAt(started, 1);
    await elect(cluster, 3);
    const heard = await Promise.all([1, 2, 3].map((id) => listenAt(started, id)));
    if (fault === 'stops') await cluster.stopNode(1);
    else if (fault === 'is killed') cluster.killNode(1);
    else if (fault === 'hangs') cluster.processOf(1).pause();
    else if (fault === 'is cut off') cluster.partition(1);
    else await cluster.client.removeMember(1);
    await world.sleep(fault === 'hangs' || fault === 'is cut off' ? 2_600 : 20);
    expect(await mastersAt(started, 2, 3)).toEqual([3, 3]);
    if (fault === 'stops') expect(heard[0]).toEqual([switched(1, 3)]);
    if (fault === 'is removed') return;
    if (fault === 'hangs') cluster.processOf(1).resume();
    else if (fault === 'is cut off') cluster.heal();
    else await cluster.startNode(1);
    expect([0, 3]).toContain((await mastersAt(started, 1).catch(() => [0]))[0]);
    await world.sleep(5_000);
    expect(await mastersAt(started, 1, 2, 3)).toEqual([3, 3, 3]);
    expect(heard.slice(1)).toEqual([[switched(1, 3)], [switched(1, 3)]]);
  },
);

it.each(['waits', 'transfers'])(
  'every client hears of a crash late, once and in order, if the operator %s',
  async (action) => {
    const started = await startRedisCluster(3);
    const { cluster } = started;
    await mastersAt(started, 1);
    const listen = (...versions: string[]) =>
      Promise.all(versions.map((version) => listenAt(started, 3, version)));
    const old = await listen('5.11.1', '6.0.0', 'unknown');
    const mended = await listen('6.1.0', '6.10.0', '7.0.0');
    cluster.killNode(1);
    const [master = 0] = await mastersAt(started, 3);
    const [reconnected] = await listen('5.11.1');
    await world.sleep(500);
    const all = [switched(1, master)];
    expect([...old, ...mended].flat()).toEqual([]);
    if (action === 'transfers') {
      const other = master === 2 ? 3 : 2;
      await cluster.client.transferLeadership(other);
      all.push(switched(master, other));
    }
    await world.sleep(600);
    for (const heard of [...old, ...mended]) expect(heard).toEqual(all);
    expect(reconnected).toEqual(all.slice(1));
  },
);

it.each(['hangs', 'is cut off', 'hands over'])(
  'a client hears at once of a master that %s, whose connections stay open',
  async (change) => {
    const started = await startRedisCluster(3);
    const { cluster } = started;
    await mastersAt(started, 1);
    const heard = await Promise.all([2, 3].map((id) => listenAt(started, id, '5.11.1')));
    if (change === 'hangs') cluster.processOf(1).pause();
    else if (change === 'is cut off') cluster.partition(1);
    else await cluster.client.transferLeadership(2);
    await world.sleep(3_000);
    expect(heard.map(({ length }) => length)).toEqual([1, 1]);
    if (change === 'hangs') cluster.processOf(1).resume();
  },
);

it('a master stays that only one sentinel cannot reach', async () => {
  const started = await startRedisCluster(3);
  await mastersAt(started, 1);
  world.network.links.split([1], [3]);
  await elect(started.cluster, 2);
  await world.sleep(10_000);
  expect(await mastersAt(started, 1, 2, 3)).toEqual([1, 1, 1]);
});

it('a leader without a Redis port is not the master', async () => {
  const started = await startRedisCluster(3, {}, (cluster, id) =>
    cluster.startNode(id, id === 2 ? { redisPort: undefined } : {}),
  );
  const { cluster } = started;
  await cluster.client.transferLeadership(2);
  expect(await mastersAt(started, 3, 1)).toEqual([1, 1]);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  expect(await mastersAt(started, 1, 3)).toEqual([3, 3]);
});

it.each(['stopNode', 'killNode', 'partition'] as const)(
  'a master is called down after %s, also a former one, and no node that serves',
  async (fault) => {
    const started = await startRedisCluster(3);
    const { cluster } = started;
    await mastersAt(started, 1);
    const heard: string[] = [];
    const subscriber = started.connect(3);
    subscriber.on('pmessage', (_, event, text) => heard.push(`${event} ${text}`));
    await subscriber.psubscribe('[-+]sdown');
    const failAndReturn = async (id: number): Promise<void> => {
      const about = (event: string) => [expect.stringMatching(`^${event} [^@]*${addressOf(id)} `)];
      await cluster[fault](id);
      await world.sleep(5_000);
      expect(heard.splice(0)).toEqual(about('[+]sdown'));
      if (fault === 'partition') cluster.heal();
      else await cluster.startNode(id);
      await world.sleep(10_000);
      expect(heard.splice(0)).toEqual(about('-sdown'));
    };
    await failAndReturn(1);
    for (const id of [3, 2, 1]) await cluster.client.transferLeadership(id);
    await world.sleep(30_000);
    expect(heard).toEqual([]);
    await failAndReturn(2);
  },
);

it('SENTINEL MASTERS lists the names that are set, and those that clients have used', async () => {
  const started = await startRedisCluster(3, { redisMasterNames: ['mymaster'] });
  const namesAt = async (id: number) =>
    ((await started.connect(id).call('SENTINEL', 'MASTERS')) as string[][]).map(([, name]) => name);
  expect(await namesAt(2)).toEqual(['dle', 'mymaster']);
  await started.redis.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'used');
  expect(await namesAt(3)).toEqual(['dle', 'mymaster', 'used']);
  const heard = await listenAt(started, 3);
  await started.cluster.client.transferLeadership(2);
  await world.sleep(1_000);
  expect(heard).toContain(switched(1, 2).replace('dle', 'mymaster'));
});
