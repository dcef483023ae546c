import { SeededRandom, silentLogger, systemClock } from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import { nodeSockets, type Socket, type Sockets, TcpServer } from '@dle/net';
import { expect, it } from 'vitest';
import { Peer } from '../../src/peers/peer.js';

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

it('a node reconnects to a member whose connections have died silently', async () => {
  const arrived: Socket[] = [];
  const sockets: Sockets = {
    ...nodeSockets,
    listen: (address, arrivals) =>
      nodeSockets.listen(address, {
        ...arrivals,
        arrived: (socket) => {
          arrived.push(socket);
          arrivals.arrived(socket);
        },
      }),
  };
  let welcomed = 0;
  let noteWelcome = (): void => {};
  const server = new TcpServer(
    {
      clock: systemClock,
      logger: silentLogger,
      sockets,
      acceptor: {
        hello: () => ({ protocol: 1, node: 2, instance: INSTANCE }),
        accepted: () => {
          welcomed++;
          noteWelcome();
          return {};
        },
      },
    },
    { host: '127.0.0.1', port: 0 },
  );
  const { port } = await server.listen();
  const welcomes = (count: number): Promise<void> =>
    new Promise((resolve) => {
      noteWelcome = () => void (welcomed >= count && resolve());
      noteWelcome();
    });
  const peer = new Peer(
    {
      clock: systemClock,
      random: new SeededRandom(1),
      logger: silentLogger,
      faults: new FaultLog({ clock: systemClock, logger: silentLogger }),
      handler: {},
    },
    {
      member: { id: 2, instance: INSTANCE, address: `127.0.0.1:${port}` },
      hello: (lane) => ({ protocol: [1, 1], role: 'member', lane, node: 1 }),
      connectTimeoutMs: 100,
      refused: () => {},
      lost: () => {},
      probed: () => {},
      level: () => 1,
    },
  );
  await welcomes(LANES);
  for (const socket of arrived.splice(0)) dieSilently(socket);
  await welcomes(2 * LANES);
  expect(arrived).toHaveLength(LANES);
  await peer.close();
  await server.close();
}, 10_000);
