import { DleError } from '@dle/common';
import { type KeepAlive, randomBelow } from '@dle/common/internal';
import { parseAddress } from '@dle/net';
import { isAddress } from '@dle/net/internal';
import { Notifier } from '../base/notifier.js';
import { type LateError, timeoutAt } from './call-errors.js';
import { ExpectedCluster, mixedEndpoints } from './expected-cluster.js';
import { type ConnectionComponents, NodeConnection } from './node-connection.js';
import type { Route } from './route.js';
import { ASK_LEADER_MS, abandonIfReplaced } from './silent-node.js';

/** The events of `Client.on` that are about connections. */
export type ConnectionState =
  /**
   * The client is connected, and the node at `leader` (`host:port`) leads. Reported again when the
   * leader changes.
   */
  | { readonly state: 'connected'; readonly leader: string }
  /** No node is connected. The client keeps trying to connect. */
  | { readonly state: 'disconnected'; readonly reason: DleError };

/**
 * Maximum number of addresses learned from nodes, in addition to the endpoints. A further address
 * replaces one that is neither connected nor the leader's. Without a connection to the leader,
 * requests still succeed: other nodes forward them.
 */
const MAX_DISCOVERED = 16;

/**
 * If no endpoint responds within this time, in milliseconds, the client connects to
 * the next one as well.
 */
const NEXT_ENDPOINT_MS = 500;

/**
 * Bounds of the random delay before the client connects to all endpoints, in milliseconds. This
 * jitter spreads the load of many clients that start together.
 */
const MIN_CONNECT_ALL_MS = 500;
const MAX_CONNECT_ALL_MS = 4_000;

/**
 * If a timer fires this much too late, in milliseconds, the process is too busy to judge its
 * connections.
 */
const BUSY_MS = 100;

/** An unneeded connection is closed after this time without use, in milliseconds. */
const IDLE_MS = 10_000;

/**
 * How long a call waits for a new connection if all existing ones are unresponsive, in
 * milliseconds.
 */
const CONNECTING_MS = 500;

export interface PoolComponents extends ConnectionComponents {
  /**
   * The cluster that other connections of the same client have found. If it is undefined, the first
   * node that is reached decides.
   */
  readonly expectedCluster?: ExpectedCluster | undefined;
  /** Receives changes of the connection and of the leader. */
  readonly states?: { readonly hasListeners: boolean; tell(state: ConnectionState): void };
  readonly keepAlive: KeepAlive;
}

/**
 * All connections of a client. The client connects to one endpoint first, then to the leader. It
 * connects to the other endpoints a little later, to check that all are in one cluster, and after
 * every failure. While no endpoint is of use, it turns to the other members of the cluster. It
 * closes connections that it does not use.
 */
export class ConnectionPool {
  readonly #components: PoolComponents;
  readonly #endpoints: readonly NodeConnection[];
  readonly #discovered = new Map<string, NodeConnection>();
  readonly #acquired = new Set<NodeConnection>();
  readonly expectedCluster: ExpectedCluster;
  /** Set if the endpoints belong to two clusters, so that the intended one is unknown. */
  #mixedClusters: DleError | undefined;
  /** Notifies at every new connection, and when the client closes. */
  readonly connected: Notifier;
  /** Notifies when the client closes. */
  readonly closing: Notifier;
  /** Routes to any endpoint, or to another member if no endpoint is of use. */
  readonly endpointRoute: Route;
  /** Routes to the leader if it is known, otherwise to another node, which forwards the request. */
  readonly leaderRoute: Route;
  #leader: NodeConnection | undefined;
  /**
   * The leader's address as last reported to `states`. Undefined after a disconnect was reported.
   */
  #reportedLeader: string | undefined = '';
  /** Index of the endpoint to ask first while the leader is unknown. */
  #first: number;
  closed = false;
  #isStarted = false;
  /** Whether the client waits for its endpoints before it turns to the other members. */
  #isTurning = false;
  /** Until this time, calls wait for connections that are being opened. */
  #connectingUntil = 0;
  #cancelTimer: () => void = () => {};

  constructor(components: PoolComponents, endpoints: readonly string[], first: number) {
    this.#components = components;
    this.expectedCluster = components.expectedCluster ?? new ExpectedCluster();
    this.connected = new Notifier(components.clock);
    this.closing = new Notifier(components.clock);
    this.#endpoints = endpoints.map((address) => this.#open(address, this.expectedCluster));
    this.#first = first;
    this.endpointRoute = {
      connections: () => this.leaderRoute.connections(),
      start: this.#start,
      pick: (now) => this.#pickEndpoint(now),
      refusal: () => this.#refusal(),
    };
    this.leaderRoute = {
      connections: () => [...this.#endpoints, ...this.#discovered.values()],
      start: this.#start,
      pick: this.#pickLeader,
      refusal: () => this.#refusal(),
    };
  }

  /** For calls that run out of time while they wait for other calls. */
  readonly lateError: LateError = (what, timeoutMs) => timeoutAt(this.leaderRoute, what, timeoutMs);

  get isConnected(): boolean {
    return this.leaderRoute.connections().some((connection) => connection.isOpen);
  }

  /**
   * Returns the connection to an address, until `release` is called. `anyCluster`: the node may be
   * in another cluster.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: the address is malformed
   */
  acquire(
    address: string,
    anyCluster: boolean,
  ): { connection: NodeConnection; release: () => Promise<void> } {
    const known = this.#find(address);
    if (known !== undefined) return { connection: known, release: async () => {} };
    parseAddress(address);
    const connection = this.#open(address, anyCluster ? undefined : this.expectedCluster);
    this.#acquired.add(connection);
    const release = () => {
      this.#acquired.delete(connection);
      return this.#components.keepAlive.hold(connection.close());
    };
    return { connection, release };
  }

  /** Returns a connection to another node that responds. */
  findOther(connection: NodeConnection): NodeConnection | undefined {
    const now = this.#components.clock.now();
    return this.leaderRoute
      .connections()
      .find((other) => other !== connection && other.isHealthy(now));
  }

  /**
   * Records the leader after an answer from `connection`. `hint`: address of the leader, if `connection` does
   * not lead.
   */
  followLeader(connection: NodeConnection, hint: string | undefined): void {
    const address = hint ?? connection.address;
    if (address !== this.#reportedLeader) this.#report(address);
    if (hint === undefined || hint === connection.address) {
      this.#leader = connection;
      return;
    }
    if (this.#leader?.address !== hint) this.#leader = this.#find(hint) ?? this.#discover(hint);
    if (this.#leader?.start() === true) this.#waitForConnecting();
    this.#leader?.markResponsive();
  }

  /**
   * Records that the node of `connection` says that it leads, unless a leader is known already. A
   * node that is cut off takes a while to notice that it was replaced, so its claim replaces no
   * leader that has answered a call.
   */
  suggestLeader(connection: NodeConnection): void {
    const isUsable = connection.isOpen && this.#find(connection.address) === connection;
    if (this.#leader === undefined && isUsable) this.followLeader(connection, undefined);
  }

  /**
   * Turns to other nodes after `connection` could not serve a request. The endpoints after it are
   * asked first. Connects to all endpoints, because a node may answer and still be useless, for
   * example after its removal from the cluster.
   */
  avoid(connection: NodeConnection): void {
    if (this.#leader === connection) this.#leader = undefined;
    connection.markUseless();
    this.#preferOthers(connection);
  }

  #preferOthers(connection: NodeConnection): void {
    this.#connectAll();
    this.#turnToMembers();
    const best = this.#bestEndpoint(this.#components.clock.now());
    if (best === undefined) return;
    // The order of the endpoints changes permanently, so that calls do not return to this node
    // after a few seconds, because it may hang.
    const next = this.#endpoints.indexOf(best) + (best === connection ? 1 : 0);
    this.#first = next % this.#endpoints.length;
  }

  /** Rechecks the nodes that are avoided after a timeout. Call it when all others have refused. */
  recheckAvoided(): void {
    for (const connection of this.leaderRoute.connections()) void connection.recheck(ASK_LEADER_MS);
  }

  async close(): Promise<void> {
    this.closed = true;
    this.#cancelTimer();
    this.closing.notify();
    this.connected.notify();
    const connections = [...this.leaderRoute.connections(), ...this.#acquired];
    await Promise.all(connections.map((one) => one.close()));
  }

  readonly #start = (): void => {
    if (this.#isStarted || this.closed) return;
    this.#isStarted = true;
    this.#endpoints[this.#first]!.start();
    this.#connectNext(1);
  };

  #connectNext(offset: number): void {
    const { length } = this.#endpoints;
    this.#afterDelay(NEXT_ENDPOINT_MS, () => {
      const isSilent = !this.#isResponsive();
      if (isSilent) this.#endpoints[(this.#first + offset) % length]!.start();
      if (isSilent && offset + 1 < length) {
        this.#connectNext(offset + 1);
        return;
      }
      const jitterMs = randomBelow(this.#components.random, MAX_CONNECT_ALL_MS);
      this.#afterDelay(MIN_CONNECT_ALL_MS + jitterMs, () => {
        this.#connectAll();
        this.#closeIdle();
      });
    });
  }

  /**
   * Calls `work` after `delayMs`. Waits again if the process was too busy in the meantime: the
   * nodes may have answered, and the process has not read it yet.
   */
  #afterDelay(delayMs: number, work: () => void): void {
    const { clock } = this.#components;
    const dueAt = clock.now() + delayMs;
    this.#cancelTimer = clock.setTimer(() => {
      if (clock.now() - dueAt < BUSY_MS) work();
      else this.#afterDelay(delayMs, work);
    }, delayMs);
  }

  /** Connects to all endpoints. Returns whether one of them was idle. */
  #connectAll(): boolean {
    return !this.closed && this.#endpoints.filter((connection) => connection.start()).length > 0;
  }

  /** Connects to the other members if no endpoint is of use. One that is connecting gets a moment. */
  #turnToMembers(): void {
    const { clock } = this.#components;
    if (this.expectedCluster.members.length === 0 || this.#hasUsefulEndpoint(clock.now())) return;
    if (!this.#endpoints.some((one) => one.isConnecting)) {
      this.#connectMembers();
      return;
    }
    if (this.#isTurning) return;
    this.#isTurning = true;
    clock.setTimer(() => {
      this.#isTurning = false;
      if (!this.#hasUsefulEndpoint(clock.now())) this.#connectMembers();
    }, NEXT_ENDPOINT_MS);
  }

  #connectMembers(): void {
    if (this.closed) return;
    const members = this.expectedCluster.members.slice(0, MAX_DISCOVERED);
    const started = members.filter((one) => (this.#find(one) ?? this.#discover(one))?.start());
    if (started.length > 0) this.#waitForConnecting();
  }

  #hasUsefulEndpoint(now: number): boolean {
    return this.#endpoints.some((connection) => isUseful(connection, now));
  }

  /** Closes unneeded connections at regular intervals. */
  #closeIdle(): void {
    const { clock } = this.#components;
    this.#cancelTimer = clock.setTimer(() => this.#closeIdle(), IDLE_MS);
    const now = clock.now();
    const needed = this.#bestForLeader(now);
    if (needed?.isHealthy(now) !== true) return;
    for (const connection of this.leaderRoute.connections()) {
      if (connection !== needed && connection.isIdle(now, IDLE_MS)) connection.disconnect();
    }
  }

  #isResponsive(): boolean {
    const now = this.#components.clock.now();
    return this.#bestForLeader(now)?.isHealthy(now) === true;
  }

  /**
   * Returns `connection`, or `undefined` if it is of no use and other connections are being
   * opened.
   */
  #unlessConnecting(
    connection: NodeConnection | undefined,
    now: number,
  ): NodeConnection | undefined {
    if (connection === undefined) {
      this.#turnToMembers();
      return undefined;
    }
    if (connection.isHealthy(now)) {
      if (now >= this.#connectingUntil || connection === this.#leader) return connection;
      const mayImprove =
        !isUseful(connection, now) &&
        [...this.#discovered.values()].some((one) => one.isConnecting);
      return mayImprove ? undefined : connection;
    }
    if (this.#connectAll()) this.#waitForConnecting();
    this.#turnToMembers();
    return now < this.#connectingUntil ? undefined : connection;
  }

  #waitForConnecting(): void {
    const { clock } = this.#components;
    this.#connectingUntil = clock.now() + CONNECTING_MS;
    clock.setTimer(() => this.connected.notify(), CONNECTING_MS);
  }

  #open(address: string, expectedCluster: ExpectedCluster | undefined): NodeConnection {
    return new NodeConnection({ ...this.#components, expectedCluster }, address, {
      connected: () => {
        this.connected.notify();
        if (this.#reportedLeader === undefined) void this.#findLeader(address);
      },
      failed: () => {
        if (!this.#isResponsive()) {
          this.#connectAll();
          this.#turnToMembers();
        }
        this.connected.notify();
        const isConnecting = this.leaderRoute
          .connections()
          .some((connection) => connection.isOpen || connection.isConnecting);
        if (!isConnecting && !this.closed && this.#reportedLeader !== undefined)
          this.#report(undefined);
      },
      refused: (reason, isFirst) => this.#refused(address, reason, isFirst),
      degraded: (connection) => this.#preferOthers(connection),
      removed: (connection) => this.avoid(connection),
      silent: (connection, rpc) => {
        this.#connectAll();
        this.#turnToMembers();
        void abandonIfReplaced(this, connection, rpc, connection === this.#leader);
      },
    });
  }

  #report(leader: string | undefined): void {
    this.#reportedLeader = leader;
    if (leader !== undefined) {
      this.#components.states?.tell({ state: 'connected', leader });
      return;
    }
    const errors = this.#endpoints.map(({ lastError }) => lastError);
    const cause = errors.find((error) => error !== undefined);
    const message = `no node of the cluster is connected: ${cause?.message}`;
    const reason = new DleError('DLE_CONNECTION_LOST', message, { cause, retryable: true });
    this.#components.states?.tell({ state: 'disconnected', reason });
  }

  /** Asks for the leader after a reconnect, so that listeners learn of it before the next call. */
  async #findLeader(address: string): Promise<void> {
    const connection = this.#find(address);
    if (connection === undefined || this.#components.states?.hasListeners !== true) return;
    try {
      const { address: hint } = await connection.askForLeader(ASK_LEADER_MS);
      if (hint !== undefined) this.followLeader(connection, hint);
    } catch {
      // The error is ignored, because the next call finds the leader anyway.
    }
  }

  /**
   * Reports endpoints of two clusters as a mistake of the caller, if both were reachable at the
   * start. Later, an endpoint in another cluster is only skipped.
   */
  #refused(address: string, reason: DleError, isFirst: boolean): void {
    const isEndpoint = (one: string) =>
      this.#endpoints.some((connection) => connection.address === one);
    const isDecidedHere = this.#components.expectedCluster === undefined;
    if (
      isDecidedHere &&
      isFirst &&
      isEndpoint(address) &&
      isEndpoint(this.expectedCluster.address)
    ) {
      this.#mixedClusters ??= mixedEndpoints(this.expectedCluster.address, address, reason);
    }
    this.connected.notify();
  }

  #refusal(): DleError | undefined {
    if (this.#mixedClusters !== undefined) return this.#mixedClusters;
    const refusals = this.#endpoints.map((connection) => connection.refusal);
    if (refusals.includes(undefined)) return undefined;
    const hasMember = [...this.#discovered.values()].some((one) => one.isOpen || one.isConnecting);
    return hasMember ? undefined : refusals[0];
  }

  /** Returns the connection to an endpoint or a learned address. */
  #find(address: string): NodeConnection | undefined {
    return (
      this.#discovered.get(address) ??
      this.#endpoints.find((connection) => connection.address === address)
    );
  }

  #pickEndpoint(now: number): NodeConnection | undefined {
    const endpoint = this.#bestEndpoint(now);
    // No endpoint may be connected: the pool closes idle endpoints while it only needs a leader
    // that is not one of them.
    if (endpoint === undefined) {
      if (!this.#endpoints.some((one) => one.isConnecting) && this.#connectAll())
        this.#waitForConnecting();
      const mayCome = this.#endpoints.some((one) => one.isConnecting && !one.wasDown);
      if (mayCome && now < this.#connectingUntil) return undefined;
    }
    return this.#unlessConnecting(this.#orMember(endpoint, now), now);
  }

  readonly #pickLeader = (now: number): NodeConnection | undefined => {
    if (now < this.#connectingUntil && this.#leader?.isConnecting === true) return undefined;
    if (this.#mixedClusters === undefined && this.#leader?.isHealthy(now)) return this.#leader;
    return this.#unlessConnecting(this.#bestForLeader(now), now);
  };

  #bestForLeader(now: number): NodeConnection | undefined {
    if (this.#mixedClusters !== undefined) return undefined;
    const leader = this.#leader;
    if (leader?.isHealthy(now) === true) return leader;
    return (
      this.#orMember(this.#bestEndpoint(now), now) ?? (leader?.isOpen === true ? leader : undefined)
    );
  }

  /**
   * Returns `endpoint`, unless another member is of more use. If all nodes have failed of late, it
   * returns the one whose failure is the oldest, so they take turns.
   */
  #orMember(endpoint: NodeConnection | undefined, now: number): NodeConnection | undefined {
    if (this.#mixedClusters !== undefined || (endpoint && isUseful(endpoint, now))) return endpoint;
    let best = endpoint?.isHealthy(now) === true ? endpoint : undefined;
    for (const other of this.leaderRoute.connections()) {
      if (isUseful(other, now)) return other;
      const isBetter = best === undefined || other.uselessUntil < best.uselessUntil;
      if (isBetter && this.#discovered.has(other.address) && other.isHealthy(now)) best = other;
    }
    return best ?? endpoint;
  }

  #bestEndpoint(now: number): NodeConnection | undefined {
    if (this.#mixedClusters !== undefined) return undefined;
    const count = this.#endpoints.length;
    let lastResort: NodeConnection | undefined;
    for (let offset = 0; offset < count; offset++) {
      const connection = this.#endpoints[(this.#first + offset) % count]!;
      if (connection.isHealthy(now)) return connection;
      if (connection.isOpen) lastResort ??= connection;
    }
    return lastResort;
  }

  #discover(address: string): NodeConnection | undefined {
    if (this.closed || !isAddress(address)) return undefined;
    if (this.#discovered.size >= MAX_DISCOVERED && !this.#forgetUnused()) return undefined;
    const connection = this.#open(address, this.expectedCluster);
    this.#discovered.set(address, connection);
    return connection;
  }

  /** Forgets the oldest learned address that is not in use. Returns whether there was one. */
  #forgetUnused(): boolean {
    const { members } = this.expectedCluster;
    for (const [address, connection] of this.#discovered) {
      if (connection === this.#leader || connection.isOpen) continue;
      if (members.length < MAX_DISCOVERED && members.includes(address)) continue;
      this.#discovered.delete(address);
      void connection.close();
      return true;
    }
    return false;
  }
}

function isUseful(connection: NodeConnection, now: number): boolean {
  return connection.isHealthy(now) && now >= connection.uselessUntil;
}
