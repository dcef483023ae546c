import {
  type Clock,
  checkOptions,
  DleError,
  isDleError,
  type Logger,
  type OptionNames,
  type Random,
  silentLogger,
  systemClock,
  systemRandom,
} from '@dle/common';
import { FaultLog } from '@dle/common/internal';
import type { RequestOptions, Rpc, RpcHandler } from '../rpc/rpc.js';
import { parseAddress } from '../sockets/address.js';
import type { Sockets } from '../sockets/sockets.js';
import { TcpClient, type TcpClientComponents } from '../tcp/tcp-client.js';
import { TcpServer } from '../tcp/tcp-server.js';
import { type PeerTls, TlsSockets } from '../tls/tls.js';
import { commonProtocol } from '../wire/greeting.js';
import { PROTOCOL_RANGE } from '../wire/limits.js';
import type { Answer, Control, Hello, Reply, TlsMaterial, Welcome } from '../wire/types.js';
import {
  checkEnds,
  laneOf,
  laneTiming,
  type MemberMessage,
  newestFrom,
  sendOrDrop,
} from './lanes.js';

export interface MemberTransportOptions {
  /** The id of this node, a whole number from 1. */
  readonly id: number;
  /** Where this node listens, as `host:port`. */
  readonly address: string;
  /**
   * The name of the cluster. Nodes of another cluster are refused. A node without a name exchanges
   * requests with all nodes, and messages only with other nodes without a name.
   */
  readonly cluster?: string | undefined;
  /** The clusters that this one has replaced. Their nodes are refused with `DLE_MEMBER_REMOVED`. */
  readonly replaced?: readonly string[] | undefined;
  /** `cert`, `key` and `ca`. Each side must then show a certificate that `ca` has signed. */
  readonly tls?: TlsMaterial | undefined;
  /** The timeout for connecting, in milliseconds. Default 2,000. */
  readonly connectTimeoutMs?: number | undefined;
}

/** The defaults are the clock, the random numbers and the network of this machine, and no log. */
export interface MemberTransportComponents {
  readonly clock?: Clock | undefined;
  readonly random?: Random | undefined;
  readonly logger?: Logger | undefined;
  readonly sockets?: Sockets | undefined;
}

/** The node at the other end of a connection. */
export interface Contact {
  readonly id: number;
  readonly cluster: string | undefined;
}

const OPTIONS: OptionNames<MemberTransportOptions> = {
  id: true,
  address: true,
  cluster: true,
  replaced: true,
  tls: true,
  connectTimeoutMs: true,
};

const LANES = ['control', 'log', 'request'] as const;
type Lane = (typeof LANES)[number];

/** A member that reconnects within this many milliseconds has restarted. That is not logged. */
const RESTART_MS = 3_000;

/**
 * Connects the members of a cluster over TCP or TLS. It is a `Transport` for `RaftNode` of
 * `@dle/raft`, and also carries requests. Heartbeats, log entries and requests have a connection
 * each, so that they do not wait for each other. Lost connections are opened again.
 */
export class MemberTransport {
  readonly #options: MemberTransportOptions;
  readonly #components: TcpClientComponents & { readonly faults: FaultLog };
  readonly #server: TcpServer;
  /** The connections that this node opens, by address. */
  readonly #peers = new Map<string, ReadonlyMap<Lane, TcpClient>>();
  /** A node that does not know the address of its leader yet answers on these connections. */
  readonly #inbound = new Set<Rpc>();
  #receive: Parameters<MemberTransport['onMessage']>[0] = () => {};
  #answer: Parameters<MemberTransport['onRequest']>[0] = () => {
    throw new DleError('DLE_UNSUPPORTED', 'this node answers no requests: call onRequest there');
  };
  #isClosed = false;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(options: MemberTransportOptions, components: MemberTransportComponents = {}) {
    checkOptions(options, OPTIONS, 'new MemberTransport');
    const { id, address, tls } = options;
    if (!Number.isSafeInteger(id) || id < 1) {
      throw new DleError('DLE_INVALID_ARGUMENT', `id must be a whole number from 1, not ${id}`);
    }
    // Without `ca`, every certificate of a public authority would be accepted.
    if (tls !== undefined && !(tls?.cert && tls.key && tls.ca)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'tls between members needs cert, key and ca');
    }
    const { clock = systemClock, random = systemRandom, logger = silentLogger } = components;
    const sockets = tls === undefined ? components.sockets : new TlsSockets(tls);
    const handler: RpcHandler = {
      message: (control, raw, rpc) => {
        checkEnds(control, rpc, id);
        if (rpc.hello.cluster === rpc.welcome.cluster) this.#receive(control, raw);
      },
      request: (control, raw, rpc) => this.#answer(control, raw, this.#contactOf(rpc)),
      closed: (rpc) => void this.#inbound.delete(rpc),
    };
    const acceptor = {
      hello: (hello: Hello, _: string, peerTls?: PeerTls) => this.#welcome(hello, peerTls),
      accepted: (rpc: Rpc) => {
        this.#inbound.add(rpc);
        return handler;
      },
    };
    const faults = new FaultLog({ clock, logger }, { lastingMs: RESTART_MS });
    this.#options = options;
    this.#components = { clock, random, logger, sockets, handler, faults };
    this.#server = new TcpServer({ clock, logger, sockets, acceptor }, parseAddress(address));
  }

  /** Starts to listen. Rejects with `DLE_ADDRESS_IN_USE` or `DLE_INVALID_ARGUMENT`. */
  async listen(): Promise<void> {
    await this.#server.listen();
  }

  /**
   * Keeps connections to the other members at these addresses, and closes those to all others. Each
   * member says its id when it accepts a connection.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`
   */
  setPeers(addresses: readonly string[]): void {
    if (this.#isClosed) return;
    for (const address of addresses) {
      if (address === this.#options.address || this.#peers.has(address)) continue;
      this.#peers.set(address, new Map(LANES.map((lane) => [lane, this.#connect(address, lane)])));
    }
    for (const address of this.#peers.keys()) {
      if (!addresses.includes(address)) void this.#disconnect(address);
    }
  }

  /** Returns the node at an address of `setPeers`, or undefined while there is no connection. */
  contactAt(address: string): Contact | undefined {
    const rpc = this.#peers.get(address)?.get('control')?.rpc;
    return rpc && this.#contactOf(rpc);
  }

  /** Returns the error with which the node at an address of `setPeers` refuses to connect, if any. */
  refusalAt(address: string): DleError | undefined {
    const error = this.#peers.get(address)?.get('control')?.lastError;
    return error?.code === 'DLE_HELLO_REFUSED' && isDleError(error.cause) ? error.cause : undefined;
  }

  /** The nodes that have opened a connection to this node. */
  get callers(): Contact[] {
    const rpcs = [...this.#inbound].filter(({ hello }) => hello.lane === 'control');
    return rpcs.map((rpc) => this.#contactOf(rpc));
  }

  /** Sets the receiver of messages. Their `from` and `to` are checked, and nothing else. */
  onMessage(receive: (message: Control, entries: Uint8Array) => void): void {
    this.#receive = receive;
  }

  /** Sets the function that answers requests. A `DleError` that it throws reaches the caller. */
  onRequest(
    answer: (control: Control, raw: Uint8Array, from: Contact) => Answer | Promise<Answer>,
  ): void {
    this.#answer = answer;
  }

  /** Sends a message, or drops it if that is not possible now. Never throws. */
  send(message: MemberMessage, entries?: Uint8Array): void {
    const rpc = this.#rpcTo(message.to, laneOf(message));
    if (rpc !== undefined) sendOrDrop(rpc, message, entries, this.#components.logger);
  }

  /** Sends the messages of this turn of the event loop now, and not at its end. */
  flush(): void {
    for (const lanes of this.#peers.values()) for (const { rpc } of lanes.values()) rpc?.flush();
  }

  /** Asks node `to`. Rejects as `Rpc.request` does, or with `DLE_UNAVAILABLE` without a connection. */
  async request(
    to: number,
    control: Control,
    raw?: Uint8Array,
    options?: RequestOptions,
  ): Promise<Reply> {
    const rpc = this.#rpcTo(to, 'request');
    if (rpc !== undefined) return rpc.request(control, raw, options);
    const message = `there is no connection to node ${to}; try again`;
    throw new DleError('DLE_UNAVAILABLE', message, { retryable: true });
  }

  /** Stops listening, and closes all connections. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const closing = [...this.#peers.keys()].map((address) => this.#disconnect(address));
    await Promise.all([this.#server.close(), ...closing]);
    this.#components.faults.clear();
  }

  #rpcTo(id: number, lane: Lane): Rpc | undefined {
    for (const lanes of this.#peers.values()) {
      const { rpc } = lanes.get(lane)!;
      if (rpc?.welcome.node === id) return rpc;
    }
    return newestFrom(this.#inbound, id, lane);
  }

  #contactOf({ hello, welcome }: Rpc): Contact {
    const { node = 0, cluster } = hello.node === this.#options.id ? welcome : hello;
    return { id: node, cluster };
  }

  #connect(address: string, lane: Lane): TcpClient {
    const { connectTimeoutMs = 2_000 } = this.#options;
    const hello = (): Hello => ({
      protocol: PROTOCOL_RANGE,
      role: 'member',
      lane,
      ...this.#self(),
    });
    const options = { addresses: [address], hello, ...laneTiming(connectTimeoutMs) };
    const client = new TcpClient(this.#components, options);
    // The client logs its failures, and keeps reconnecting.
    client.connect().catch(() => {});
    return client;
  }

  async #disconnect(address: string): Promise<void> {
    const clients = [...this.#peers.get(address)!.values()];
    this.#peers.delete(address);
    await Promise.all(clients.map((client) => client.close()));
  }

  #self(): Omit<Welcome, 'protocol'> {
    const { id, cluster } = this.#options;
    return { node: id, instance: `${id}`, ...(cluster !== undefined && { cluster }) };
  }

  #welcome(hello: Hello, peerTls: PeerTls | undefined): Welcome {
    const { id, address, cluster, replaced, tls } = this.#options;
    if (
      tls !== undefined &&
      (peerTls?.certificate === undefined || peerTls.problem !== undefined)
    ) {
      const message = `${address} accepts only TLS, with a certificate of its authority`;
      throw new DleError('DLE_UNAUTHENTICATED', message);
    }
    if (hello.role !== 'member' || hello.node === undefined) {
      throw new DleError('DLE_HELLO_REFUSED', `${address} is a port for members, not for clients`);
    }
    if (hello.cluster !== undefined && replaced?.includes(hello.cluster)) {
      const message = `${address} belongs to cluster ${cluster}, which has replaced ${hello.cluster} in a recovery`;
      throw new DleError('DLE_MEMBER_REMOVED', message);
    }
    if (cluster !== undefined && (hello.cluster ?? cluster) !== cluster) {
      const message = `${address} belongs to cluster ${cluster}, not ${hello.cluster}: check the addresses`;
      throw new DleError('DLE_FOREIGN_CLUSTER', message);
    }
    if (hello.node === id) {
      throw new DleError(
        'DLE_DUPLICATE_ID',
        `${address} is node ${id} itself: check the addresses`,
      );
    }
    return { protocol: commonProtocol(hello.protocol), ...this.#self() };
  }
}
