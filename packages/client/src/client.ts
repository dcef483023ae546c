import type { Codec } from '@dle/common';
import type { NodeStatus, Pair } from '@dle/protocol';
import { Access } from './admin/access.js';
import { type BackupOptions, noteBackup, type ReadPart, readBackup } from './admin/backups.js';
import { Membership } from './admin/membership.js';
import {
  type CallOptions,
  type ClientOptions,
  clientOptionsOf,
  type DumpOptions,
  type Endpoints,
} from './base/client-options.js';
import { type ClientComponents, type ClientParts, createParts } from './client-parts.js';
import { KeyValueClient } from './key-value-client.js';
import { readDump } from './kv/ranges.js';
import { Queue, type QueueOptions } from './queue/queue.js';
import type { Session } from './sessions/session.js';
import type { SessionOptions } from './sessions/sessions.js';
import type { StateListener } from './sessions/state-events.js';
import { Space } from './space.js';

/**
 * A client of a dle cluster. It connects on first use, finds the leader, and follows it when
 * leadership changes. If a node fails, the client uses another one. It repeats calls that are safe
 * to repeat until their time is up.
 *
 * Every call may reject with DleError `DLE_TIMEOUT` (`message` lists the error of each endpoint),
 * `DLE_ABORTED`, `DLE_CLOSED` or `DLE_INVALID_ARGUMENT`. The field `effect` says whether the call
 * may have taken effect. A write may also reject with `DLE_OUTCOME_UNKNOWN`: it may have taken
 * effect, and the client has not repeated it.
 */
export class Client extends KeyValueClient implements AsyncDisposable {
  /** Roles and tokens of the cluster. */
  readonly access: Access;
  readonly #parts: ClientParts;
  readonly #membership: Membership;
  #closing: Promise<void> | undefined;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(endpoints: Endpoints);
  constructor(options: ClientOptions);
  constructor(components: ClientComponents, options: ClientOptions);
  constructor(first: Endpoints | ClientComponents | ClientOptions, second?: ClientOptions) {
    const parts =
      second === undefined
        ? createParts({}, clientOptionsOf(first as Endpoints | ClientOptions))
        : createParts(first as ClientComponents, second);
    super(parts);
    this.#parts = parts;
    this.#membership = new Membership(parts.calls);
    this.access = new Access(parts.calls);
  }

  /**
   * Returns a view of the keys that begin with `prefix`. Its keys are strings without the prefix.
   * The codec converts the values: `utf8`, `bytes`, `json<Value>()`, `msgpack<Value>()` or your
   * own.
   */
  space<Value>(prefix: string, codec: Codec<Value>): Space<Value> {
    return new Space(this, prefix, codec);
  }

  /**
   * Returns the durable queue `name`. The codec converts the jobs: `json<Job>()`, `msgpack<Job>()`,
   * `utf8`, `bytes` or your own.
   */
  queue<Job>(name: string, codec: Codec<Job>, options?: QueueOptions): Queue<Job> {
    const { random, pool } = this.#parts.components;
    const pause = (ms: number, signal: AbortSignal): Promise<void> => pool.closing.wait(ms, signal);
    const openSession = this.#parts.sessions.open.bind(this.#parts.sessions);
    return new Queue({ client: this, openSession, random, pause }, name, codec, options);
  }

  /**
   * Opens a session. The session ends if the cluster hears nothing from this client for `ttlMs`, 30
   * seconds by default.
   */
  async session(options?: SessionOptions): Promise<Session> {
    return this.#parts.sessions.open(options);
  }

  /**
   * Adds the new, empty node at `address` (`host:port`) as a learner: it receives the log and does
   * not vote. Succeeds without a change if the node is already a member.
   *
   * @returns `index`: the log index of the configuration with the node
   * @throws DleError `DLE_CHANGE_REFUSED`: nothing was changed, and `details.reason` says why;
   *   `DLE_OUTCOME_UNKNOWN`: check the members with `status`, then call again
   */
  addMember(id: number, address: string, options?: CallOptions): Promise<{ index: number }> {
    return this.#membership.add(id, address, options);
  }

  /**
   * Makes a learner a voter. Retries until the learner has caught up. The result and the errors are
   * those of `addMember`.
   */
  promoteMember(id: number, options?: CallOptions): Promise<{ index: number }> {
    return this.#membership.promote(id, options);
  }

  /**
   * Removes a member. A leader transfers leadership first. The result and the errors are those of
   * `addMember`.
   */
  removeMember(id: number, options?: CallOptions): Promise<{ index: number }> {
    return this.#membership.remove(id, options);
  }

  /**
   * Replaces member `id`, which may be lost, by the new, empty node `by` at `address`:
   *
   * 1. Adds the new node as a learner.
   * 2. Waits until it has caught up.
   * 3. Makes it a voter and removes the old member, in one step.
   *
   * `timeoutMs` applies to step 1, and again to steps 2 and 3. A repeated call continues where the
   * last one stopped. The result and the errors are those of `addMember`.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: `id` and `by` are equal
   */
  replaceMember(
    id: number,
    by: number,
    address: string,
    options?: CallOptions,
  ): Promise<{ index: number }> {
    return this.#membership.replace(id, by, address, options);
  }

  /**
   * Finishes the upgrade of the cluster to this release. Clients can then use all features of the
   * release, and nodes of earlier releases can no longer join. Succeeds without a change if the
   * upgrade is already finished.
   *
   * @returns `index`: the log index of the configuration with the new level
   * @throws DleError `DLE_CHANGE_REFUSED`: the message names the obstacle, such as a member of an
   *   earlier release; `DLE_OUTCOME_UNKNOWN`: call again
   */
  finishUpgrade(options?: CallOptions): Promise<{ index: number }> {
    return this.#membership.finishUpgrade(options);
  }

  /**
   * Makes another voter the leader: `target`, or by default the next voter by id that is up to
   * date. Resolves when the new leader is elected.
   *
   * @returns `node`: the id of the new leader
   * @throws DleError `DLE_TRANSFER_FAILED` (`details.reason` says why), `DLE_OUTCOME_UNKNOWN`
   */
  transferLeadership(target?: number, options?: CallOptions): Promise<{ node: number }> {
    return this.#membership.transfer(target, options);
  }

  /**
   * Returns what a node reports about itself and its cluster. Asks the node at `endpoint`, or any
   * node by default.
   */
  async status(endpoint?: string, options?: CallOptions): Promise<NodeStatus> {
    return this.#membership.status(endpoint, options);
  }

  /**
   * Returns all keys and values as they were at one moment, in no particular order. They arrive in
   * pages from one node, so memory use is bounded. Leaving the loop early releases the snapshot on
   * that node. `timeoutMs` applies to each page.
   *
   * @throws DleError `DLE_CURSOR_LOST`: the node has failed or released the snapshot; start the
   *   dump again
   */
  dump(options?: DumpOptions): AsyncGenerator<Pair, void, undefined> {
    return readDump(this.#parts.calls, options);
  }

  /**
   * Returns the state of the cluster at one moment, as `dle backup` writes it to a file. It
   * includes the records of the cluster itself, such as sessions and tokens.
   *
   * @throws DleError `DLE_CURSOR_LOST`: the node has failed or released the state; start the backup
   *   again
   */
  backup(options?: BackupOptions): AsyncGenerator<ReadPart, void, undefined> {
    return readBackup(this.#parts.calls, options);
  }

  /**
   * Records when a backup was verified, in milliseconds since 1970. The metrics of the nodes show
   * this time.
   */
  async noteBackup(verifiedAt: number): Promise<void> {
    await noteBackup(this.#parts.calls, verifiedAt);
  }

  /**
   * Calls `listener` when the client connects, finds another leader, loses its last connection or
   * loses a session. Returns a function that removes the listener. An error of a listener becomes a
   * warning of the process.
   */
  on(event: 'state', listener: StateListener): () => void {
    return this.#parts.states.on(event, listener);
  }

  /**
   * Closes all sessions and connections. Calls in progress reject, the loops of watches end, and
   * the client accepts no more calls. Idempotent.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { keepAlive } = this.#parts.components;
    await keepAlive.hold(this.#closeAll());
    keepAlive.close();
  }

  async #closeAll(): Promise<void> {
    const { components, puts, gets, sessions } = this.#parts;
    puts.send();
    gets.send();
    if (sessions.isInUse) await sessions.close();
    const closed = components.pool.close();
    components.queue.close();
    await closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Returns a client that has reached a node of the cluster. `to`: `host:port`, several addresses
 * separated by commas, an array of addresses, or the options of a client.
 *
 * @throws DleError `DLE_TIMEOUT`: no node has answered within `requestTimeoutMs` (10 s by default);
 *   `DLE_INVALID_ARGUMENT`
 */
export async function connect(to: Endpoints | ClientOptions): Promise<Client> {
  const client = new Client(to as ClientOptions);
  try {
    await client.status();
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}
