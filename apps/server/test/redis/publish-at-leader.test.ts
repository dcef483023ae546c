/** The leader sends a message only to the nodes that have a subscriber for it. */
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { startCountingCluster } from '../support/call-costs.js';
import { RawConnection } from './raw-connection.js';
import { elect, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('PUBLISH at the leader takes a round trip only for subscribers at other nodes', async () => {
  const { costOf } = await startCountingCluster(3);
  const publisher = await RawConnection.open(1, 'PUBLISH first 1');
  await RawConnection.open(1, 'SUBSCRIBE near');
  await RawConnection.open(2, 'SUBSCRIBE far', 'PSUBSCRIBE news.*', 'SSUBSCRIBE shard');
  for (const [command, count, nodes] of [
    ['PUBLISH near 1', 1, 0],
    ['PUBLISH shard 1', 0, 0],
    ['SPUBLISH news.1 1', 0, 0],
    ['PUBLISH far 1', 1, 1],
    ['PUBLISH news.1 1', 1, 1],
    ['SPUBLISH shard 1', 1, 1],
  ] as const) {
    const publish = async () => expect(await publisher.send(command)).toBe(count);
    expect(await costOf(publish), command).toEqual({ client: 1, nodes, flushes: 0 });
  }
});

describe('a confirmed subscription gets the next message', () => {
  async function start() {
    const { cluster } = await startRedisCluster(3);
    const publishers = await Promise.all([1, 3].map((id) => RawConnection.open(id, 'PUBLISH c 0')));
    const subscriber = await RawConnection.open(2, 'SUBSCRIBE other');
    await world.sleep(1_000);
    const expectMessageFrom = async (id: 1 | 3): Promise<void> => {
      expect(await publishers[id === 1 ? 0 : 1]!.send('PUBLISH c m')).toBe(1);
      await world.until('the message', () => `${subscriber.heard.at(-1)}` === 'message,c,m');
    };
    return { cluster, subscriber, expectMessageFrom };
  }

  /** Delays the counts that node 2 sends to node `id`. */
  function delayCounts(id: number, ms: number): void {
    world.network.holdRules.add((packet, { host, remoteHost }) =>
      host === 2 && remoteHost === id && packet.includes('subscribers') ? ms : 0,
    );
  }

  it('at a new leader that has not counted it yet', async () => {
    const { cluster, subscriber, expectMessageFrom } = await start();
    delayCounts(3, 3_000);
    await subscriber.send('SUBSCRIBE c');
    await elect(cluster, 3);
    await world.until('a lease', () => cluster.node(3).internals.consensus!.raft.hasLease());
    await expectMessageFrom(3);
  });

  it('at a leader that was frozen and replaced', async () => {
    const { cluster, subscriber, expectMessageFrom } = await start();
    // The old leader hears neither of the subscription nor of the election.
    world.network.holdRules.add((packet, { host, remoteHost }) =>
      host <= 3 && remoteHost === 1 && /type|subscribers/.test(`${packet}`) ? 5_000 : 0,
    );
    cluster.processOf(1).freeze(1_500);
    await world.until('a new leader', () => (cluster.node(2).status().leader ?? 0) > 1);
    await subscriber.send('SUBSCRIBE c');
    await expectMessageFrom(1);
  });

  it('if its node has missed the heartbeats of a leader with a lease', async () => {
    const { cluster, subscriber, expectMessageFrom } = await start();
    const { raft } = cluster.node(2).internals.consensus!;
    const { transport } = cluster.node(1).internals.consensus!;
    const send = transport.send.bind(transport);
    transport.send = (message, entries) => void (message.to !== 2 && send(message, entries));
    await world.until('a campaign', () => raft.core.leader === 0);
    delayCounts(1, 100);
    await subscriber.send('SUBSCRIBE c');
    await expectMessageFrom(1);
  });

  it('if a connection has broken, and the leader has not noticed that', async () => {
    const { subscriber, expectMessageFrom } = await start();
    let isBroken = false;
    world.network.holdRules.add((packet, from) => {
      const isCount = from.remoteHost === 1 && packet.includes('subscribers');
      if (isBroken || !isCount) return 0;
      isBroken = true;
      void world.sleep(1).then(() => from.destroy(new Error('the connection has timed out')));
      return 3_000;
    });
    await subscriber.send('SUBSCRIBE c');
    await expectMessageFrom(1);
    expect(isBroken).toBe(true);
  });

  it('and so does one that PUBSUB has shown', async () => {
    const { subscriber, expectMessageFrom } = await start();
    const asking = await RawConnection.open(3, 'PING');
    delayCounts(1, 100);
    void subscriber.send('SUBSCRIBE c');
    await world.sleep(5);
    expect(await asking.send('PUBSUB NUMSUB c')).toEqual(['c', 1]);
    await expectMessageFrom(1);
  });
});
