import { silentLogger } from '@dle/common';
import { parseAddress, type Rpc, type Socket, type Sockets } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startTransport, type TransportNode } from '../support/transport-node.js';
import { endpointOf } from '../support/virtual-cluster.js';

const RESPONSE = {
  type: 'heartbeatResponse',
  from: 2,
  to: 1,
  term: 1,
  round: 1,
  lostData: false,
  isFull: false,
} as const;

onVirtualTime();

interface Hooks {
  readonly arrived?: (socket: Socket) => void;
  readonly accepted?: (rpc: Rpc) => void;
}

function start(id: number, hooks: Hooks = {}): Promise<TransportNode> {
  const { components } = world.process(id);
  const sockets: Sockets = {
    ...components.sockets,
    listen: (address, arrivals) =>
      components.sockets.listen(address, {
        ...arrivals,
        arrived: (socket) => {
          hooks.arrived?.(socket);
          arrivals.arrived(socket);
        },
      }),
  };
  const parts = { ...components, sockets, logger: silentLogger };
  return startTransport(parts, id, parseAddress(endpointOf(id)), endpointOf(id), hooks.accepted);
}

async function untilHungUp({ closed }: TransportNode): Promise<void> {
  await world.until('a closed connection', () =>
    closed.some(({ hello }) => hello.lane === 'control'),
  );
}

it('messages arrive in order if the lane of the log is slow', async () => {
  let logLane: Socket | undefined;
  const arrived = (socket: Socket): void => {
    socket.on('data', (bytes) => {
      if (/lane\W+log/.test(Buffer.from(bytes).toString('latin1'))) logLane = socket;
    });
  };
  const [{ transport, self }, other] = [await start(1), await start(2, { arrived })];
  transport.setMembers([self, other.self]);
  const heard: number[] = [];
  other.transport.onMessage((_, entries) => heard.push(entries.length));
  await world.sleep(100);
  logLane!.pause();
  const request = {
    type: 'appendRequest',
    from: 1,
    to: 2,
    term: 1,
    commit: 0,
    round: 1,
    previousIndex: 1,
    previousTerm: 1,
    lastIndex: 2,
  } as const;
  transport.send(request, new Uint8Array(10));
  transport.send({ ...request, previousIndex: 2 });
  transport.flush();
  await world.sleep(100);
  expect(heard).toEqual([]);
  logLane!.resume();
  await world.sleep(1);
  expect(heard).toEqual([10, 0]);
});

it('a transport accepts no message from a node with another data directory', async () => {
  const { transport } = await start(1);
  const other = await start(2, { accepted: (rpc) => rpc.send(RESPONSE) });
  const heard: unknown[] = [];
  transport.onMessage((message) => heard.push(message));
  transport.setMembers([{ ...other.self, instance: 'instance 3' }]);
  await untilHungUp(other);
  expect(heard).toEqual([]);
});

it('a transport closes the connection to a removed member', async () => {
  const [remaining, removed] = [await start(1), await start(2)];
  for (const { transport } of [remaining, removed])
    transport.setMembers([remaining.self, removed.self]);
  const heard: unknown[] = [];
  remaining.transport.onMessage((message) => heard.push(message));
  await world.sleep(100);
  removed.transport.send(RESPONSE);
  await world.sleep(5_000);
  expect([heard, remaining.closed]).toEqual([[RESPONSE], []]);
  remaining.transport.setMembers([remaining.self]);
  await untilHungUp(remaining);
});
