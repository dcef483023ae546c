import {
  type Acceptor,
  type Address,
  formatAddress,
  PROTOCOL_RANGE,
  type Rpc,
  TcpServer,
} from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { BusySections } from '../../src/base/shared/busy.js';
import type { Member } from '../../src/base/shared/member.js';
import { PatientClock } from '../../src/base/shared/patient-clock.js';
import { waitsOf } from '../../src/base/shared/waits.js';
import type { IdentifyComponents } from '../../src/cluster/peers/identify.js';
import { PeerTransport } from '../../src/cluster/peers/peer-transport.js';

const CLUSTER = 'c1';

export interface TransportNode {
  readonly self: Member;
  readonly server: TcpServer;
  readonly transport: PeerTransport;
  /** The connections that the server has accepted and that have been closed since. */
  readonly closed: readonly Rpc[];
}

/** Starts a server with a transport and nothing else. It accepts every connection. */
export async function startTransport(
  components: IdentifyComponents,
  id: number,
  listens: Address,
  address: string = formatAddress(listens),
  onAccepted: (rpc: Rpc) => void = () => {},
): Promise<TransportNode> {
  const self = { id, instance: `instance ${id}`, address };
  const waits = waitsOf({ electionTimeoutMs: 1_000, stepTimeoutMs: 10_000 });
  const busy = new BusySections(components, waits);
  const patientClock = new PatientClock(components.clock, busy);
  const parts = {
    ...components,
    busy,
    patientClock,
    longestDelays: () => ({}),
    core: () => undefined,
    tls: () => undefined,
  };
  const transport = new PeerTransport(parts, {
    waits,
    hasRedisPort: false,
    self,
    cluster: CLUSTER,
    hints: [],
    connectTimeoutMs: 2_000,
    removalNoticeMs: 1_000,
    nodeInfo: () => ({ ...self, met: [] }),
    replaced: () => [],
    refused: () => {},
    clusterVersion: () => 1,
  });
  const closed: Rpc[] = [];
  const acceptor: Acceptor = {
    hello: () => ({
      protocol: PROTOCOL_RANGE[1],
      node: id,
      level: NEWEST_CLUSTER_VERSION,
      instance: self.instance,
      cluster: CLUSTER,
    }),
    accepted: (rpc) => {
      transport.addInbound(rpc);
      onAccepted(rpc);
      return {
        ...transport.handler(),
        closed: () => {
          transport.removeInbound(rpc);
          closed.push(rpc);
        },
      };
    },
  };
  const server = new TcpServer({ ...components, acceptor }, listens);
  await server.listen();
  return { self, server, transport, closed };
}
