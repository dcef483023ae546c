import { type Clock, DleError, type Logger, type Random } from '@dle/common';
import {
  PROTOCOL_RANGE,
  type RequestOptions,
  type Rpc,
  type RpcHandler,
  type Sockets,
  TcpClient,
  type Waiter,
} from '@dle/net';
import {
  type Envelope,
  type MembersNotice,
  type NodeStatus,
  parseMembersNotice,
  parseStatus,
  statusRequest,
} from '@dle/protocol';
import {
  DEGRADED_NOTICE,
  FIRST_CLUSTER_VERSION,
  NEWEST_CLUSTER_VERSION,
} from '@dle/protocol/internal';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import type { ExpectedCluster } from './expected-cluster.js';

/**
 * If a node leaves all requests unanswered for this time, in milliseconds, new requests go to other
 * nodes. The time is longer than a commit on a slow disk, and about as long as an election.
 */
const SILENT_AFTER_MS = 2_000;

/**
 * If a node sends nothing, not even a keep-alive, for this time, in milliseconds, new requests go
 * to other nodes.
 */
const NO_KEEP_ALIVE_MS = 500;

/**
 * After a request to a node has timed out, the client prefers other nodes for this time, in
 * milliseconds. Afterwards it tries the node again: it may only have paused.
 */
const AVOID_MS = 5_000;

/**
 * The backoff for reconnecting. Its maximum is short, because a restarting node returns within
 * seconds, and other nodes have to forward the client's requests until then.
 */
const BACKOFF = { minMs: 50, maxMs: 1_000 };

/**
 * The system closes a connection on this machine when its process ends, and the next process takes
 * over at once. So the client waits for a silent node, and reconnects without much backoff.
 */
const LOCAL = {
  backoff: { minMs: 2, maxMs: 100 },
  connectTimeoutMs: NO_TIMEOUT_MS,
  keepaliveMs: NO_TIMEOUT_MS,
};

/** While a call waits, its attempts fail more often than this, in milliseconds. */
const ATTEMPT_GAP_MS = 2_000;

/** Timeout for asking a node for its cluster, in milliseconds. */
const IDENTIFY_TIMEOUT_MS = 2_000;

export interface ConnectionComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly sockets?: Sockets | undefined;
  readonly isReadOnly?: boolean | undefined;
  /** Token of the client. */
  readonly token?: string | undefined;
  /** Undefined if a node of any cluster is accepted. */
  readonly expectedCluster?: ExpectedCluster | undefined;
}

export interface ConnectionEvents {
  /** A connection is open, and its node is not known to be in another cluster. */
  readonly connected: () => void;
  /** A connection was lost or could not be opened. */
  readonly failed: () => void;
  /** The node is in another cluster. `isFirst`: it said so on the first attempt to connect. */
  readonly refused?: (reason: DleError, isFirst: boolean) => void;
  /** The node has unanswered requests and sends nothing, not even a keep-alive. */
  readonly silent?: (connection: NodeConnection, rpc: Rpc) => void;
  /** The node has said that it is degraded. */
  readonly degraded?: (connection: NodeConnection) => void;
  /** The node has said that it is no member. */
  readonly removed?: (connection: NodeConnection) => void;
}

/**
 * The connection to one address. It reconnects when the connection is lost, and tracks whether the
 * node responds.
 */
export class NodeConnection {
  readonly address: string;
  readonly #components: ConnectionComponents;
  readonly #events: ConnectionEvents;
  readonly #clock: Clock;
  /** The TCP client. While this connection is idle, it is a new client that has not connected. */
  #client: TcpClient;
  #started = false;
  #closing: Promise<void> = Promise.resolve();
  #attempts = 0;
  /** The connection, once its node is known to be in the client's cluster. */
  #member: Rpc | undefined;
  /** Why the node of the current connection gets no requests. */
  #refusal: DleError | undefined;
  /**
   * Why waiting for a connection is useless: the last two attempts reached another program, or a
   * node with incompatible settings.
   */
  #finalError: DleError | undefined;
  #wasConnected = false;
  #wasDown = false;
  /** Whether the last attempt failed with an error that will occur again. */
  #isLastFinal = false;
  #identifying: Promise<void> | undefined;
  #pending = 0;
  /** Number of requests that wait for an event. Their duration says nothing about the node. */
  #waiting = 0;
  /** Time of the last answer, or of the first request after the node had answered everything. */
  #answeredAt = 0;
  /**
   * Until this time, other nodes are preferred: a request has timed out, and no later one was
   * answered.
   */
  #avoidUntil = Number.NEGATIVE_INFINITY;
  #isRechecking = false;
  #degradedUntil = Number.NEGATIVE_INFINITY;
  #uselessUntil = Number.NEGATIVE_INFINITY;
  #lastFailure: DleError | undefined;
  /** The first and the last of the attempts that have been refused in a row. */
  #refusedSince = 0;
  #refusedAt = Number.NEGATIVE_INFINITY;
  /** The newest notice of the members. It may arrive before the cluster of the node is checked. */
  #notice: MembersNotice | undefined;

  constructor(components: ConnectionComponents, address: string, events: ConnectionEvents) {
    this.address = address;
    this.#components = components;
    this.#events = events;
    this.#clock = components.clock;
    this.#client = this.#newClient();
  }

  /** The node, for messages. */
  get name(): string {
    return this.#components.sockets?.describe?.() ?? this.address;
  }

  /** The current connection, to a node of any cluster. Undefined if there is none. */
  get rpc(): Rpc | undefined {
    return this.#client.rpc;
  }

  /** Whether a connection is open, and its node is not known to be in another cluster. */
  get isOpen(): boolean {
    return this.rpc !== undefined && this.#refusal === undefined;
  }

  /** Why the node gets no requests: it is in another cluster, or is not a dle node. */
  get refusal(): DleError | undefined {
    if (this.rpc !== undefined) return this.#refusal;
    return this.#components.sockets?.refusal?.() ?? this.#finalError;
  }

  /** Why no connection is open. */
  get lastError(): DleError | undefined {
    return this.refusal ?? this.#client.lastError;
  }

  /**
   * Why the last request failed, if another attempt might have succeeded. A node that is no member
   * may have got none, because calls wait for the other members.
   */
  get lastFailure(): DleError | undefined {
    if (this.#lastFailure !== undefined || this.#notice?.isMember !== false) {
      return this.#lastFailure;
    }
    const message = `${this.address} is not a member of its cluster: ask another node`;
    return new DleError('DLE_MEMBER_REMOVED', message, { retryable: true });
  }

  /** Whether the first attempt to connect is in progress. */
  get isConnecting(): boolean {
    return this.#started && this.rpc === undefined && this.#client.lastError === undefined;
  }

  /** Whether the node was out of reach at the last `disconnect`. */
  get wasDown(): boolean {
    return this.#wasDown;
  }

  /** Whether the connection is open and the node responds. */
  isHealthy(now: number): boolean {
    const { rpc } = this.#client;
    if (rpc === undefined || this.#refusal !== undefined || now < this.#avoidUntil) return false;
    if (rpc.silentMs >= NO_KEEP_ALIVE_MS) return false;
    return this.#pending === 0 || now - this.#answeredAt < SILENT_AFTER_MS;
  }

  /**
   * For how long one attempt to connect or to ask after the other has been refused, in
   * milliseconds. A node that is only silent refuses nothing, and a pause of this process begins a
   * new row.
   */
  refusedMs(now: number): number {
    return now - this.#refusedAt > ATTEMPT_GAP_MS ? 0 : now - this.#refusedSince;
  }

  /** Whether the node has recently said that it is degraded. */
  isDegraded(now: number): boolean {
    return now < this.#degradedUntil;
  }

  /**
   * Until this time, other members are preferred although the node responds: it could not serve a
   * request, is degraded, or is no member.
   */
  get uselessUntil(): number {
    if (this.#notice?.isMember === false) return Number.POSITIVE_INFINITY;
    return Math.max(this.#uselessUntil, this.#degradedUntil);
  }

  markUseless(): void {
    this.#uselessUntil = this.#clock.now() + AVOID_MS;
  }

  /** Whether this connection was started, and has not been used for `ms` milliseconds. */
  isIdle(now: number, ms: number): boolean {
    return this.#started && this.#pending + this.#waiting === 0 && now - this.#answeredAt >= ms;
  }

  /**
   * Starts to connect, and reconnects until `disconnect` or `close`. Returns false if it had
   * already started.
   */
  start(): boolean {
    if (this.#started) return false;
    this.#started = true;
    this.#answeredAt = this.#clock.now();
    // The promise may reject: waiting calls are woken by the events, and the error is in
    // `lastError`.
    this.#client.connect({ timeoutMs: 1 }).catch(() => {});
    return true;
  }

  /** Uses the node again although a request has timed out recently. */
  markResponsive(): void {
    this.#avoidUntil = Number.NEGATIVE_INFINITY;
  }

  /**
   * Sends a request over the current connection, as `Rpc.ask` does. The waiter must call `ended`
   * when it receives an answer or an error. `anyNode`: the node may be in any cluster. `waits`: the
   * request waits for an event.
   */
  ask(
    envelope: Envelope,
    waiter: Waiter,
    options: RequestOptions,
    now: number,
    anyNode: boolean,
    waits: boolean,
  ): void {
    if (waits) this.#waiting++;
    else if (this.#pending++ === 0) this.#answeredAt = now;
    const { rpc } = this.#client;
    if (rpc !== undefined) {
      if (anyNode || rpc === this.#member) {
        rpc.ask(envelope.control, envelope.raw, waiter, options);
        return;
      }
      this.#identify(rpc).then(
        () => rpc.ask(envelope.control, envelope.raw, waiter, options),
        (thrown: unknown) => waiter.fail(notSentError(DleError.from(thrown))),
      );
      return;
    }
    waiter.fail(this.#notConnected());
  }

  /**
   * Records that a request was answered or has failed with `error`. `waits`: the value given to
   * `ask`.
   */
  ended(waits: boolean, error?: DleError): void {
    this.withdrawn(waits);
    if (error?.code === 'DLE_ABORTED') return;
    const now = this.#clock.now();
    this.#lastFailure = error?.retryable === true ? error : undefined;
    if (error?.code === 'DLE_TIMEOUT') {
      this.#avoidUntil = now + AVOID_MS;
    } else {
      this.#answeredAt = now;
      this.#avoidUntil = Number.NEGATIVE_INFINITY;
      if (error === undefined) this.#refusedAt = Number.NEGATIVE_INFINITY;
      else this.#noteRefused(now);
    }
  }

  #noteRefused(now: number): void {
    this.#refusedSince = now - this.refusedMs(now);
    this.#refusedAt = now;
  }

  /** Records the end of a request that says nothing about the node. Replaces `ended`. */
  withdrawn(waits: boolean): void {
    if (waits) this.#waiting--;
    else this.#pending--;
  }

  /**
   * Asks an avoided node for its status, and uses it again if it answers. A write cannot serve as
   * this test, because its outcome would be unknown if the node hangs.
   */
  async recheck(timeoutMs: number): Promise<void> {
    const { rpc } = this;
    if (rpc === undefined || this.#isRechecking || this.#clock.now() >= this.#avoidUntil) return;
    this.#isRechecking = true;
    try {
      await askForStatus(rpc, timeoutMs);
      this.markResponsive();
    } catch {
      // The node stays avoided.
    }
    this.#isRechecking = false;
  }

  /** Asks the node for the id and the address of the leader, and for the ids of busy members. */
  async askForLeader(
    timeoutMs: number,
  ): Promise<{ id?: number | undefined; address?: string | undefined; busy: number[] }> {
    const { rpc } = this;
    if (rpc === undefined) throw this.#notConnected();
    const { leader, members } = await askForStatus(rpc, timeoutMs);
    const busy = members.flatMap((member) => (member.busy === true ? member.id : []));
    return { id: leader, address: members.find(({ id }) => id === leader)?.address, busy };
  }

  /** Closes the connection until the next `start`. */
  disconnect(): void {
    const client = this.#client;
    this.#wasDown = !this.isOpen;
    this.#started = false;
    this.#refusal = undefined;
    this.#notice = undefined;
    this.#client = this.#newClient();
    this.#closing = Promise.all([this.#closing, client.close()]).then(() => {});
  }

  async close(): Promise<void> {
    await Promise.all([this.#closing, this.#client.close()]);
  }

  /** Whether it leads to the node of a directory, whose client cannot reach other members. */
  get #isLocal(): boolean {
    return this.#components.sockets?.isLocal === true;
  }

  #newClient(): TcpClient {
    const handler: RpcHandler = {
      silent: (rpc) => this.#events.silent?.(this, rpc),
      message: (control) => {
        const notice = parseMembersNotice(control);
        if (notice !== undefined) {
          this.#notice = notice;
          this.#learnMembers();
        }
        if (control.op !== DEGRADED_NOTICE) return;
        this.#degradedUntil = this.#clock.now() + AVOID_MS;
        this.#events.degraded?.(this);
      },
    };
    const client = new TcpClient(
      { ...this.#components, handler },
      {
        addresses: [this.address],
        hello: () => {
          this.#attempts++;
          const { token } = this.#components;
          const hello = {
            protocol: PROTOCOL_RANGE,
            role: 'client',
            lane: 'client',
            level: NEWEST_CLUSTER_VERSION,
          } as const;
          return token === undefined ? hello : { ...hello, token };
        },
        ...(this.#isLocal && LOCAL),
        // A read-only client starts no node, and may be without one for good.
        ...((!this.#isLocal || this.#components.isReadOnly) && { backoff: BACKOFF }),
      },
    );
    const failed = (): void => {
      if (client !== this.#client) return;
      this.#notice = undefined;
      this.#events.failed();
    };
    client.onConnected((rpc) => {
      this.#wasConnected = true;
      this.#finalError = undefined;
      this.markResponsive();
      this.#refusal = undefined;
      // A node of an older release names no cluster version, but supports none above its own.
      const [{ level = FIRST_CLUSTER_VERSION }, { expectedCluster }] = [
        rpc.welcome,
        this.#components,
      ];
      if (expectedCluster && level < NEWEST_CLUSTER_VERSION) expectedCluster.version ??= level;
      if (rpc.welcome.cluster !== undefined) this.#checkCluster(rpc, rpc.welcome.cluster);
      if (this.#refusal === undefined) this.#events.connected();
    });
    client.onFailed((error) => {
      // An error counts as final only the second time in a row, because one answer may have been
      // damaged in transit.
      const wasFinal = this.#isLastFinal;
      this.#isLastFinal = !this.#wasConnected && isFinal(error);
      this.#finalError = wasFinal && this.#isLastFinal ? error : undefined;
      this.#noteRefused(this.#clock.now());
      failed();
    });
    client.onDisconnected(failed);
    return client;
  }

  /**
   * Asks the node for its cluster before it gets a request. A node without a cluster at connection
   * time may have joined any cluster since. Rejects if the node has no cluster yet, or is in
   * another one.
   */
  #identify(rpc: Rpc): Promise<void> {
    this.#identifying ??= this.#askForCluster(rpc).finally(() => {
      this.#identifying = undefined;
    });
    return this.#identifying;
  }

  async #askForCluster(rpc: Rpc): Promise<void> {
    const { cluster, reason = 'it has not joined its cluster' } = await askForStatus(
      rpc,
      IDENTIFY_TIMEOUT_MS,
    );
    if (cluster === undefined) {
      const message = `the node is starting: ${reason}`;
      throw new DleError('DLE_UNAVAILABLE', message, { retryable: true });
    }
    this.#checkCluster(rpc, cluster);
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  #notConnected(): DleError {
    const details = { retryable: true, cause: this.lastError };
    return new DleError('DLE_CONNECTION_LOST', `no connection to ${this.address}`, details);
  }

  #learnMembers(): void {
    const [notice, { expectedCluster }] = [this.#notice, this.#components];
    if (notice === undefined || notice.cluster !== expectedCluster?.id) return;
    // A node that is behind names an older version.
    if ((notice.level ?? 0) > (expectedCluster.version ?? 0))
      expectedCluster.version = notice.level;
    expectedCluster.isLoneDirectory = this.#isLocal && notice.addresses.length === 1;
    if (this.#isLocal) return;
    expectedCluster.learn(notice.index, notice.addresses);
    if (!notice.isMember) this.#events.removed?.(this);
  }

  #checkCluster(rpc: Rpc, cluster: string): void {
    const { expectedCluster } = this.#components;
    this.#refusal = expectedCluster?.check(this.address, cluster);
    if (this.#refusal === undefined) {
      this.#member = rpc;
      // The welcome may name some members, which help until the notice has come.
      const { others } = rpc.welcome;
      if (others !== undefined && !this.#isLocal)
        expectedCluster?.learn(-1, [this.address, ...others]);
      this.#learnMembers();
      return;
    }
    if (this.#isLocal) {
      const advice = 'close this client, and open the directory again';
      this.#refusal = new DleError(this.#refusal.code, `the database was replaced: ${advice}`);
    }
    this.#components.logger.warn({ address: this.address }, this.#refusal.message);
    const isFirst = this.#attempts === 1 && rpc.welcome.cluster !== undefined;
    this.#events.refused?.(this.#refusal, isFirst);
  }
}

async function askForStatus(rpc: Rpc, timeoutMs: number): Promise<NodeStatus> {
  const { control, raw } = statusRequest();
  return parseStatus((await rpc.request(control, raw, { timeoutMs })).control);
}

/**
 * Whether a further attempt would fail as well: another program listens at the address, or both
 * sides have no version or TLS setting in common.
 */
function isFinal({ code, cause }: DleError): boolean {
  if (code !== 'DLE_HELLO_REFUSED') return code === 'DLE_BAD_FRAME';
  return !(cause instanceof DleError) || cause.code === 'DLE_HELLO_REFUSED';
}

/** Marks the error as retryable, because the request itself was not sent. */
function notSentError({ code, message, cause }: DleError): DleError {
  return new DleError(code, message, { retryable: true, cause });
}
