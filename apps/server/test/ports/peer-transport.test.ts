// @module-tag long

import { silentLogger, systemClock, systemRandom } from '@dle/common';
import type { Rpc } from '@dle/net';
import { FaultProxy } from '@dle/net/testing';
import type { Message } from '@dle/raft';
import {
  type FaultyTransportUnderTest,
  type TransportEnd,
  transportComplianceSuite,
  transportFaultsComplianceSuite,
} from '@dle/raft/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../src/testing/process-cluster.js';
import { startTransport, type TransportNode } from '../support/transport-node.js';

const COMPONENTS = { clock: systemClock, random: systemRandom, logger: silentLogger };

interface Node extends TransportNode {
  /** The other node connects through this proxy. */
  readonly proxy: FaultProxy;
}

async function start(id: number): Promise<Node> {
  const [port] = (await freePorts(1)) as [number];
  const proxy = new FaultProxy(COMPONENTS, { target: `127.0.0.1:${port}` });
  const listens = { host: '127.0.0.1', port };
  return { ...(await startTransport(COMPONENTS, id, listens, await proxy.listen())), proxy };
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
    // Only a transport that hangs needs this long, even on a busy machine.
    timeoutMs: 40_000,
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

  it('answers a leader that it does not know after a late connection of that leader has closed', async () => {
    const controls: Rpc[] = [];
    const ports = await freePorts(3);
    const listening = (id: number, at: number, accepted?: (rpc: Rpc) => void) =>
      startTransport(COMPONENTS, id, { host: '127.0.0.1', port: ports[at]! }, undefined, accepted);
    const follower = await listening(2, 0, (rpc) => {
      if (rpc.hello.lane === 'control') controls.push(rpc);
    });
    // The second transport stands for a connection that the leader gave up during a partition.
    const [leader, late] = [await listening(1, 1), await listening(1, 2)];
    onTestFinished(async () => {
      const nodes = [follower, leader, late];
      await Promise.all(nodes.flatMap((node) => [node.transport.close(), node.server.close()]));
    });
    for (const [before, { transport }] of [leader, late].entries()) {
      transport.setMembers([follower.self]);
      await vi.waitFor(() => expect(controls).toHaveLength(before + 1), 40_000);
    }
    await late.transport.close();
    await vi.waitFor(() => expect(follower.closed).toContain(controls[1]), 40_000);
    const received: Message[] = [];
    leader.transport.onMessage((message) => received.push(message));
    const answer: Message = {
      type: 'voteResponse',
      from: 2,
      to: 1,
      term: 1,
      granted: true,
      lostData: false,
    };
    follower.transport.send(answer);
    await vi.waitFor(() => expect(received).toEqual([answer]), 10_000);
  }, 60_000);
});
