// @module-tag long

import { silentLogger, systemClock, systemRandom } from '@dle/common';
import { type Acceptor, PROTOCOL_RANGE, type Rpc, TcpServer } from '@dle/net';
import { FaultProxy } from '@dle/net/testing';
import {
  type FaultyTransportUnderTest,
  type TransportEnd,
  transportComplianceSuite,
  transportFaultsComplianceSuite,
} from '@dle/raft/testing';
import { describe, expect, it } from 'vitest';
import { PeerTransport } from '../../src/peers/peer-transport.js';
import type { Member } from '../../src/shared/member.js';

const CLUSTER = 'c1';
const COMPONENTS = { clock: systemClock, random: systemRandom, logger: silentLogger };

interface Node {
  readonly self: Member;
  readonly server: TcpServer;
  /** The other node connects through this proxy. */
  readonly proxy: FaultProxy;
  readonly transport: PeerTransport;
}

/** Reads the lane of a connection from its first bytes. */
function laneOf(bytes: Uint8Array): string | undefined {
  return /lane\W+(control|log|forward)/.exec(Buffer.from(bytes).toString('latin1'))?.[1];
}

/** Starts a server with a transport and nothing else. It accepts every connection. */
async function start(
  id: number,
  hungUp: () => void = () => {},
  called: (rpc: Rpc) => void = () => {},
): Promise<Node> {
  const instance = `instance ${id}`;
  let transport: PeerTransport | undefined;
  const acceptor: Acceptor = {
    hello: () => ({ protocol: PROTOCOL_RANGE[1], node: id, instance, cluster: CLUSTER }),
    accepted: (rpc) => {
      transport!.addInbound(rpc);
      called(rpc);
      const closed = () => {
        transport!.removeInbound(rpc);
        if (rpc.hello.lane === 'control') hungUp();
      };
      return { ...transport!.handler(), closed };
    },
  };
  const server = new TcpServer({ ...COMPONENTS, acceptor }, { host: '127.0.0.1', port: 0 });
  const { host, port } = await server.listen();
  const proxy = new FaultProxy(COMPONENTS, { target: `${host}:${port}`, callerOf: laneOf });
  const self = { id, instance, address: await proxy.listen() };
  transport = new PeerTransport(COMPONENTS, {
    self,
    cluster: CLUSTER,
    hints: [],
    connectTimeoutMs: 2_000,
    removalNoticeMs: 1_000,
    nodeInfo: () => ({ ...self, met: [] }),
    replaced: () => [],
    refused: () => {},
    level: () => 1,
  });
  return { self, server, proxy, transport };
}

/** Starts two nodes. `isKnown` says which of them know the members and connect to them. */
async function underTest(isKnown: (caller: number) => boolean): Promise<FaultyTransportUnderTest> {
  const nodes = [await start(1), await start(2)] as const;
  const members = nodes.map(({ self }) => self);
  for (const { self, transport } of nodes) if (isKnown(self.id)) transport.setMembers(members);
  const end = ({ self, transport }: Node): TransportEnd => ({
    id: self.id,
    transport,
    onMessage: (receive) => transport.onMessage(receive),
  });
  return {
    ends: [end(nodes[0]), end(nodes[1])],
    dispose: async () => {
      await Promise.all(nodes.map(({ transport }) => transport.close()));
      await Promise.all(nodes.flatMap(({ server, proxy }) => [server.close(), proxy.close()]));
    },
    cut: () => {
      for (const { proxy } of nodes) {
        proxy.refuse(true);
        proxy.cut();
      }
    },
    heal: () => {
      for (const { proxy } of nodes) proxy.refuse(false);
    },
  };
}

describe('PeerTransport', () => {
  describe('between nodes that call each other', () => {
    transportComplianceSuite(it, () => underTest(() => true));
    transportFaultsComplianceSuite(it, () => underTest(() => true));
  });

  describe('from a node that knows no members, and answers on the same connection', () => {
    transportComplianceSuite(it, () => underTest((caller) => caller === 1));
    transportFaultsComplianceSuite(it, () => underTest((caller) => caller === 1));
  });

  it('sends messages in order on a slow link', async () => {
    const nodes = [await start(1), await start(2)] as const;
    const [{ transport }, other] = nodes;
    transport.setMembers(nodes.map(({ self }) => self));
    const heard: (number | undefined)[] = [];
    const hasHeardBoth = new Promise<void>((resolve) => {
      other.transport.onMessage((_, entries) => {
        if (heard.push(entries.length) === 2) resolve();
      });
    });
    const common = { type: 'appendRequest', from: 1, to: 2, term: 1, commit: 0, round: 1 } as const;
    const request = { ...common, previousIndex: 1, previousTerm: 1, lastIndex: 2 };
    while (transport.peer(2)?.rpc('log') === undefined || !transport.peer(2)!.reachable) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    other.proxy.toTarget({ delayMs: 100 }, 'log');
    transport.send(request, new Uint8Array(10));
    transport.send({ ...request, previousIndex: 2 });
    transport.flush();
    await hasHeardBoth;
    expect(heard).toEqual([10, 0]);
    await Promise.all(nodes.map((node) => node.transport.close()));
    await Promise.all(nodes.flatMap(({ server, proxy }) => [server.close(), proxy.close()]));
  });

  it('accepts no message from a node with another data directory', async () => {
    let hungUp: () => void = () => {};
    const isHungUp = new Promise<void>((resolve) => {
      hungUp = resolve;
    });
    const rounds = { round: 1, lostData: false, isFull: false };
    const nodes = [
      await start(1),
      await start(2, hungUp, (rpc) => {
        rpc.send({ type: 'heartbeatResponse', from: 2, to: 1, term: 1, ...rounds });
      }),
    ] as const;
    const [{ transport }, other] = nodes;
    const heard: unknown[] = [];
    transport.onMessage((message) => heard.push(message));
    transport.setMembers([{ ...other.self, instance: 'instance 3' }]);
    await isHungUp;
    expect(heard).toEqual([]);
    await Promise.all(nodes.map((node) => node.transport.close()));
    await Promise.all(nodes.flatMap(({ server, proxy }) => [server.close(), proxy.close()]));
  });

  it('closes the connection to a removed member', async () => {
    let hungUp: () => void = () => {};
    const isHungUp = new Promise<void>((resolve) => {
      hungUp = resolve;
    });
    const nodes = [await start(1, () => hungUp()), await start(2)] as const;
    const [remaining, removed] = nodes;
    const members = nodes.map(({ self }) => self);
    for (const { transport } of nodes) transport.setMembers(members);
    await new Promise<void>((resolve) => {
      remaining.transport.onMessage(() => resolve());
      const tick = { type: 'heartbeatResponse', from: 2, to: 1, term: 1 } as const;
      const cancel = setInterval(() => {
        if (removed.transport.peer(1)?.reachable !== true) return;
        clearInterval(cancel);
        removed.transport.send({ ...tick, round: 1, lostData: false, isFull: false });
      });
    });
    remaining.transport.setMembers([remaining.self]);
    await isHungUp;
    await Promise.all(nodes.map(({ transport }) => transport.close()));
    await Promise.all(nodes.flatMap(({ server, proxy }) => [server.close(), proxy.close()]));
  });
});
