import { isIP } from 'node:net';
import { type Clock, DleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import { nodeSockets, parseAddress, type Sockets } from '@dle/net';
import type { Member } from '../../base/shared/member.js';
import {
  IDENTIFY_TIMEOUT_MS,
  type IdentifyComponents,
  identify,
  identifyingClient,
  type NodeInfo,
} from './identify.js';

/**
 * How long the other addresses of a name have to answer after the first one, in milliseconds. One
 * dead address must not hold up the rest.
 */
const GRACE_MS = 250;

export interface AskOptions {
  readonly signal: AbortSignal;
  /** The information about this node that is sent with the request. */
  readonly caller: NodeInfo;
}

/**
 * Asks the node at `address` for its `NodeInfo`, over a new connection, because another node can
 * answer the next one.
 *
 * @throws DleError with the reason why no node has answered
 */
export async function askNode(
  components: IdentifyComponents,
  self: Member,
  address: string,
  { signal, caller }: AskOptions,
): Promise<NodeInfo> {
  const client = identifyingClient(components, self, address);
  const limits = { timeoutMs: IDENTIFY_TIMEOUT_MS, signal };
  try {
    const connecting = client.connect(limits);
    const failed = new Promise<never>((_, reject) => client.onFailed(reject));
    const rpc = await Promise.race([connecting, failed]);
    return await identify(rpc, limits, { caller, address });
  } finally {
    await client.close();
  }
}

/**
 * Asks all nodes at `address` as `askNode` does. A host name can have an address for each node.
 *
 * @throws DleError of the first node if none has answered
 */
export async function askNodes(
  components: IdentifyComponents,
  self: Member,
  address: string,
  options: AskOptions,
): Promise<readonly NodeInfo[]> {
  const { sockets = nodeSockets, clock } = components;
  const { signal } = options;
  const hosts = await hostsOf(sockets, clock, parseAddress(address).host, signal);
  if (hosts.length < 2) return [await askNode(components, self, address, options)];
  const ending = new AbortController();
  const end = (): void => ending.abort();
  signal.addEventListener('abort', end);
  if (signal.aborted) end();
  let cancel = (): void => {};
  const answers = await Promise.allSettled(
    hosts.map(async (host) => {
      const parts = { ...components, sockets: directedTo(host, sockets) };
      const info = await askNode(parts, self, address, { ...options, signal: ending.signal });
      cancel();
      cancel = clock.setTimer(end, GRACE_MS);
      return info;
    }),
  );
  cancel();
  signal.removeEventListener('abort', end);
  const found = answers.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (found.length > 0) return found;
  throw DleError.from((answers[0] as PromiseRejectedResult).reason);
}

/**
 * Returns the IP addresses of a host name. The list is empty for an IP address or a failed lookup.
 */
async function hostsOf(
  sockets: Sockets,
  clock: Clock,
  host: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  // Both addresses of localhost lead to one node.
  if (isIP(host) !== 0 || host === 'localhost' || sockets.addressesOf === undefined) return [];
  // A failed lookup is ignored here, because the attempt to connect reports it.
  const found = sockets.addressesOf(host).catch((): readonly string[] => []);
  // A name server may take much longer to respond than this node can wait.
  const late = sleep(clock, IDENTIFY_TIMEOUT_MS, signal).then((): readonly string[] => []);
  return [...new Set(await Promise.race([found, late]))];
}

/** The network in which every name has only the IP address `host`. */
function directedTo(host: string, sockets: Sockets): Sockets {
  const { openedBy, otherwise } = sockets;
  return {
    ...(openedBy !== undefined && { openedBy }),
    ...(otherwise !== undefined && { otherwise }),
    ...(sockets.turn !== undefined && { turn: () => sockets.turn!() }),
    addressesOf: async () => [host],
    connect: (address, name) => sockets.connect(address, name),
    listen: (address, arrivals) => sockets.listen(address, arrivals),
  };
}
