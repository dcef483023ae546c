import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { RaftLog } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { firstConfiguration } from '../../src/state/records/membership.js';
import { RawConnection, type Value } from '../redis/raw-connection.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const LONG = { tags: 'long' };
const DIALOGUES = [
  [['CLIENT TRACKING ON BCAST'], 'OK'],
  [['SELECT 2', 'SET k v'], 'OK'],
  [['PFCOUNT none'], 0],
  [
    ['MULTI', 'SELECT 3', 'HLEN none', 'EXEC'],
    ['OK', 0],
  ],
  [['TIME'], [expect.any(String), expect.any(String)]],
] as const;
const RIGHT = DIALOGUES.map(([, reply]) => reply);

function newCluster(size: number): VirtualCluster {
  const cluster = new VirtualCluster(size, { redisPort: 6_379, segmentSize: 4_096 });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Returns the last reply of each dialogue. */
function askAll(id: number): Promise<Value[]> {
  return Promise.all(
    DIALOGUES.map(async ([commands]) => {
      const connection = await RawConnection.open(id);
      return (await Promise.all(commands.map((command) => connection.send(command)))).at(-1)!;
    }),
  );
}

it('commands wait for a cluster that forms, or hear that the node is starting', async () => {
  const cluster = newCluster(3);
  await cluster.startNode(1);
  const starting = expect.stringMatching(/^-LOADING the node is starting/);
  expect(await askAll(1)).toEqual(DIALOGUES.map(() => starting));
  await cluster.stopNode(1);
  await cluster.startNode(1);
  await expect(cluster.clientOf(1).put('k', 'v', { timeoutMs: 200 })).rejects.toThrow(
    /the node is starting/,
  );
  const replies = askAll(1);
  await Promise.all([cluster.startNode(2), cluster.startNode(3)]);
  expect(await replies).toEqual(RIGHT);
});

it('a single node serves everything as soon as it has started', async () => {
  const cluster = newCluster(1);
  await cluster.startNode(1);
  const native = [cluster.client.increment('n'), cluster.client.put('t', 'v', { ttlMs: 1_000 })];
  expect(await askAll(1)).toEqual(RIGHT);
  await Promise.all(native);
});

it('a node that joins ignores the cluster version from before an upgrade', LONG, async () => {
  const cluster = newCluster(1);
  const components = { vfs: cluster.disks[0]!.vfs, clock: world.clock };
  const store = await LogStore.open('/data/node-1', { replicated: true }, components);
  const member = { id: 1, instance: store.log.storeId, address: endpointOf(1) };
  await new RaftLog(store).bootstrap(firstConfiguration('c', [member], 3));
  // These entries lie between the old configuration and the one that raises the version.
  for (let at = 0; at < 16; at++) {
    const entry = new EntryBatchBuilder(at + 2, 1);
    entry.put(Buffer.from(`k${at}`), new Uint8Array(1 << 19));
    entry.endEntry();
    await store.log.whenFlushed(store.log.append(entry.finish()));
  }
  await store.close();
  await cluster.startNode(1, { segmentSize: 1 << 26 });
  await cluster.leader();
  await cluster.client.finishUpgrade();
  const id = await cluster.startJoiningNode();
  world.network.slowDown(1, 20);
  const added = cluster.client.addMember(id, endpointOf(id));
  await world.until('the old configuration', () => cluster.node(id).status().level !== undefined);
  expect(cluster.node(id).status().level).toBeLessThan(NEWEST_CLUSTER_VERSION);
  expect(await askAll(id)).toEqual(RIGHT);
  await added;
});

it('healthy nodes log no false alarm over restarts and pauses', LONG, async () => {
  const cluster = newCluster(3);
  const ids = [1, 2, 3];
  await Promise.all(ids.map((id) => cluster.startNode(id)));
  let isWriting = true;
  const writing = (async () => {
    for (; isWriting; await world.sleep(500)) {
      await cluster.client.put('k', new Uint8Array(3_000)).catch(() => {});
    }
  })();
  await world.sleep(61_000);
  for (const id of ids) {
    if (id === 1) cluster.killNode(id);
    else await cluster.stopNode(id);
    await cluster.startNode(id);
    await world.sleep(5_000);
  }
  for (const id of ids) {
    cluster.processOf(id).block(9_000);
    await world.sleep(12_000);
  }
  await world.sleep(61_000);
  isWriting = false;
  await writing;
  // The others cannot tell a pause from a failure.
  const isTrue = /sent no welcome|does not answer in time|the event loop of node/;
  const alarms = ids.flatMap((id) => cluster.logOf(id).filter(({ level }) => level !== 'info'));
  expect(alarms.map(({ message }) => message).filter((text) => !isTrue.test(text))).toEqual([]);
});
