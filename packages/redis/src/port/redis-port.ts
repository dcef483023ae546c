import type { Socket } from 'node:net';
import { type Clock, DleError, type Random, systemClock, systemRandom } from '@dle/common';
import {
  atOnce,
  EMPTY_BYTES,
  knowsNodeInternals,
  latin1,
  type TimeBudget,
} from '@dle/common/internal';
import type { Command, KeyChange } from '../backend.js';
import { BackendWithDefaults, type MinimalBackend } from '../minimal-backend.js';
import { isWord } from '../protocol/words.js';
import { Monitors } from './admin/monitors.js';
import { Pause } from './admin/pause.js';
import { SlowLog } from './admin/slow-log.js';
import { Totals } from './admin/totals.js';
import { PortClient, type PortState } from './client.js';
import { Connection } from './connection/connection.js';
import type { PortSocket } from './connection/port-socket.js';
import { NO_HOST, type PortHost } from './host.js';
import { Returns } from './keys/returns.js';
import { ScanCursors } from './keys/scan-cursors.js';
import { Waiters } from './keys/waiters.js';
import { NodeNumbers } from './node-numbers.js';
import { numberWord } from './peer-request-words.js';
import { answerInTurns, answerRequest } from './peer-requests.js';
import { Subscriptions } from './pubsub/subscriptions.js';
import { Masters } from './sentinel/masters.js';
import { SentinelEvents } from './sentinel/sentinel-events.js';
import { SlicedQueue } from './sliced-queue.js';
import { StepShares } from './step-shares.js';
import { TrackingTable } from './tracking/tracking-table.js';

/** One call of `reviewWaits` checks this many connections. */
const REVIEWED_AT_ONCE = 500;
const NO_LIMIT: TimeBudget = { hasTime: () => true, postpone: (work) => work() };

export interface RedisPortOptions {
  /** Default: random numbers of the operating system. */
  readonly random?: Random | undefined;
  /** Long work, such as a message to many subscribers, pauses when this is used up. Default: never. */
  readonly turns?: TimeBudget | undefined;
  /** The clock of `turns`, and of the timeouts of blocking commands. Default: that of the system. */
  readonly clock?: Clock | undefined;
  /** The slow log, if the owner shares it with other ports. Default: a new one. */
  readonly slowLog?: SlowLog | undefined;
}

/** Serves clients of Redis, on sockets that its owner accepts. */
export class RedisPort {
  readonly #state: PortState;
  readonly #connections = new Map<PortSocket, Connection>();
  readonly #ids: NodeNumbers;
  #isFinishing = false;
  #hadLeader = true;
  /**
   * The connections that `reviewWaits` has not reached in its present round. The iterator is
   * dropped between rounds, because an idle iterator keeps alive every hash table that its map has
   * outgrown.
   */
  #unreviewed: Iterator<Connection> | undefined;

  constructor(given: MinimalBackend, options: RedisPortOptions = {}) {
    const backend = new BackendWithDefaults(given);
    const { random = systemRandom, clock = systemClock, turns = NO_LIMIT } = options;
    // Outside of a cluster, the ids of clients end with their process, and begin at 1 as in Redis.
    this.#ids = new NodeNumbers(backend.node, backend.node === 0 ? undefined : random);
    const overflow = (): void => this.#drop(() => true, 'too many messages wait for delivery');
    const subscriptions = new Subscriptions({ clock, turns }, overflow);
    this.#state = {
      backend,
      clock,
      turns,
      waiters: new Waiters(backend),
      clients: new Map(),
      subscriptions,
      masters: new Masters(backend, new SentinelEvents(subscriptions, clock)),
      returns: new Returns(backend, clock),
      cursors: new ScanCursors(backend.node, random),
      encodings: new Map(),
      totals: new Totals(),
      pause: new Pause(backend, clock),
      tracking: new TrackingTable(backend, { clock, turns }),
      slowLog: options.slowLog ?? new SlowLog(backend.node),
      monitors: new Monitors(backend, clock),
      stepShares: new StepShares(),
      wholeReads: new SlicedQueue({ clock, turns }),
    };
  }

  /** The number of connections. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /**
   * Serves a connection. A server should accept sockets with `allowHalfOpen`, so that a client that
   * ends its side gets its last replies, and with `noDelay`.
   */
  accept(...arrival: Arrival): void {
    const [socket] = arrival;
    let id = this.#ids.next();
    while (this.#state.clients.has(id)) id = this.#ids.next();
    this.#connections.set(socket, serve(this.#state, id, ...arrival));
    socket.on('close', () => this.#connections.delete(socket));
    if (this.#isFinishing) this.#connections.get(socket)!.hangUp();
  }

  get hasSubscribers(): boolean {
    return !this.#state.subscriptions.isEmpty;
  }

  /** Passes on a key-space event of any node to the subscribers of this port. */
  changed(event: string, key: Uint8Array, database?: number): void {
    if (this.hasSubscribers) void this.report([{ name: event, key, database, revision: Infinity }]);
  }

  /** Passes on keyspace events in order. Wait for the result before the next call. */
  async report(changes: Iterable<KeyChange>): Promise<void> {
    const { backend, subscriptions } = this.#state;
    await subscriptions.report(changes, backend.eventFlags);
  }

  /** Tells the subscribers that events up to `revision` were lost, by ending their connections. */
  lostEvents(revision: number): void {
    const { eventsAfter, starting } = this.#state.subscriptions;
    const hasMissed = (client: PortClient): boolean =>
      (eventsAfter.get(client) ?? revision) < revision;
    const drop = (): void => this.#drop(hasMissed, 'this node has lost key-space events');
    if (starting === undefined) drop();
    else void starting.then(drop);
  }

  /** Answers a request that the port of another node has sent with `Backend.ask`. */
  answerInTurns(request: Command): Command | Promise<Command> {
    return answerInTurns(request, this.#state);
  }

  /**
   * Answers such a request at once. If a message has to wait for a later turn, the answer counts
   * only the subscribers of its channel, and none of patterns.
   */
  answer(request: Command): Command {
    const answer = answerRequest(request, this.#state, atOnce);
    if (!(answer instanceof Promise)) return answer;
    const kind = isWord(request[0]!, 'spublish') ? 'shardChannels' : 'channels';
    const topic = this.#state.subscriptions[kind].of(latin1(request[1] ?? EMPTY_BYTES));
    return [numberWord(topic?.since.size ?? 0)];
  }

  /** Tells clients if the master has changed, or a former one has failed, since the last call. */
  reviewNodes(): Promise<void> {
    return this.#state.masters.announce();
  }

  /**
   * Ends each connection when its running commands have their replies. Clients then go to another
   * node, and subscribers do not wait in vain.
   */
  hangUp(): void {
    for (const connection of this.#connections.values()) connection.hangUp();
  }

  /**
   * Ends the waits and monitors of clients that have lost their permission, and invalidates their
   * caches when the leader is lost. Call it about twice a second: each call looks at some hundred
   * connections.
   */
  reviewWaits(): void {
    const { backend, monitors, tracking, waiters } = this.#state;
    monitors.review();
    // A leader that this node does not hear may be changing keys.
    if (this.#hadLeader && !backend.hasLeader) tracking.invalidateAll();
    this.#hadLeader = backend.hasLeader;
    const unreviewed = this.#unreviewed ?? this.#connections.values();
    this.#unreviewed = undefined;
    if (waiters.blockedCount === 0) return;
    for (let left = REVIEWED_AT_ONCE; left > 0; left--) {
      const { done, value } = unreviewed.next();
      if (done) return;
      const { waiter, database } = value.client;
      // A waiter that has lost its permission is woken, and its next attempt gets the error.
      if (waiter?.isBlocked && !value.client.mayRead(waiter.wait.keys[0], database)) waiter.wake();
    }
    this.#unreviewed = unreviewed;
  }

  /**
   * Begins no further command, and ends all waits. Resolves when the commands that have begun are
   * answered. To stop, call this, `handOver`, `hangUp` and `whenReturned` while the backend runs.
   */
  async finish(): Promise<void> {
    this.#isFinishing = true;
    this.#state.pause.stop();
    await Promise.all([...this.#connections.values()].map((connection) => connection.finish()));
  }

  /**
   * Ends the connections with blocking commands, from now on. Resolves when the attempts in flight
   * have sent their replies. `finish` does this for all commands.
   */
  async endWaits(): Promise<void> {
    this.#state.waiters.isClosed = true;
    const waiting = [...this.#connections.values()].filter(({ client }) => client.waiter);
    for (const connection of waiting) connection.hangUp();
    await Promise.all(waiting.map((connection) => connection.finish()));
  }

  /** The node that the sentinels name. Undefined until a client has asked one of them. */
  get master(): { readonly node: number; readonly epoch: number } | undefined {
    const { known } = this.#state.masters;
    return known && { node: known.node, epoch: known.epoch };
  }

  /** For a node that stops: tells the subscribers the next master, and ends its work as a sentinel. */
  handOver(): Promise<void> {
    this.#state.masters.isStopping = true;
    return this.reviewNodes();
  }

  /** Resolves when all popped elements whose replies reached no client have been put back. */
  whenReturned(): Promise<void> {
    return this.#state.returns.whenEmpty();
  }

  /** Closes all connections. */
  close(): void {
    this.#state.returns.isClosed = true;
    this.#state.pause.stop();
    for (const socket of this.#connections.keys()) socket.destroy();
  }

  #drop(isAffected: (subscriber: PortClient) => boolean, reason: string): void {
    for (const [socket, { client, host }] of this.#connections) {
      if (socket.destroyed || client.subscriptionCount === 0 || !isAffected(client)) continue;
      host.logClosed(client.addresses.remote, new DleError('DLE_OVERLOADED', reason));
      socket.destroy();
    }
  }
}

/** A new connection, as the owner of a port hands it over. */
type Arrival = [socket: PortSocket, host?: PortHost];

/** Serves the client of a new connection until the connection closes. */
function serve(state: PortState, id: number, ...[socket, host = NO_HOST]: Arrival): Connection {
  const { remoteAddress, remotePort, localAddress, localPort } = socket as Partial<Socket>;
  const handle = knowsNodeInternals()
    ? (socket as { _handle?: { fd?: number } })._handle
    : undefined;
  const addresses = {
    remote: `${remoteAddress}:${remotePort}`,
    local: `${localAddress}:${localPort}`,
    descriptor: handle?.fd ?? -1,
  };
  const connection = new Connection(
    socket,
    host,
    (link) => new PortClient(state, id, addresses, link),
  );
  state.totals.connections++;
  state.clients.set(id, connection.client);
  socket.on('close', () => state.clients.delete(id));
  return connection;
}
