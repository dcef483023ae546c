import { silentLogger } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import { parseAddress, type Socket, type Sockets, TcpServer } from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { Peer } from '../../src/cluster/peers/peer.js';
import { endpointOf } from '../support/virtual-cluster.js';

const INSTANCE = 'b'.repeat(32);
const LANES = 3;

/** Simulates a power failure: the other side never learns that the connection is gone. */
function dieSilently(socket: Socket): void {
  socket.on('data', () => {});
  socket.write = (_, taken) => {
    taken?.();
    return true;
  };
}

onVirtualTime();

it('a node reconnects to a member whose connections have died silently', async () => {
  const member = world.process(2).components;
  const arrived: Socket[] = [];
  const sockets: Sockets = {
    ...member.sockets,
    listen: (address, arrivals) =>
      member.sockets.listen(address, {
        ...arrivals,
        arrived: (socket) => {
          arrived.push(socket);
          arrivals.arrived(socket);
        },
      }),
  };
  let welcomed = 0;
  const server = new TcpServer(
    {
      clock: member.clock,
      logger: silentLogger,
      sockets,
      acceptor: {
        hello: () => ({ protocol: 1, node: 2, instance: INSTANCE, level: NEWEST_CLUSTER_VERSION }),
        accepted: () => {
          welcomed++;
          return {};
        },
      },
    },
    parseAddress(endpointOf(2)),
  );
  await server.listen();
  const welcomes = (count: number) => world.until('connections', () => welcomed >= count, 5_000);
  const { components } = world.process(1);
  const peer = new Peer(
    {
      ...components,
      logger: silentLogger,
      faults: new FaultLog({ clock: components.clock, logger: silentLogger }),
      handler: {},
    },
    {
      member: { id: 2, instance: INSTANCE, address: endpointOf(2) },
      hello: (lane) => ({ protocol: [1, 1], role: 'member', lane, node: 1 }),
      connectTimeoutMs: 100,
      busyHeartbeatValidMs: 600,
      refused: () => {},
      lost: () => {},
      probed: () => {},
      clusterVersion: () => 1,
    },
  );
  await welcomes(LANES);
  for (const socket of arrived.splice(0)) dieSilently(socket);
  await welcomes(2 * LANES);
  expect(arrived).toHaveLength(LANES);
  await peer.close();
  await server.close();
});
