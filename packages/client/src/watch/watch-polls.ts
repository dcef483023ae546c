import { DleError, isDleError } from '@dle/common';
import { offAbort, onAbort } from '@dle/common/internal';
import type { Reply } from '@dle/net';
import {
  type Envelope,
  type KeyBounds,
  parseWatchPage,
  type WatchPage,
  type WatchRequest,
  watchRequests,
} from '@dle/protocol';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import { perform } from '../transport/call.js';
import type { Calls } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';
import { type Route, routeTo } from '../transport/route.js';
import { ASK_OTHERS_MS, type HeldConnection, type WatchNodes } from './watch-nodes.js';

/**
 * How long a node waits for the first change, in milliseconds. It does not notice that the caller
 * leaves the loop, so applications with many short loops would otherwise reach its limit of
 * watches. The time doubles with each request. By this time, or 0, a node knows a watch that can go
 * to another member.
 */
export const FIRST_WAIT_MS = 900;
/** A node answers at most this much later than requested, in milliseconds. */
const ANSWER_DELAY_MS = 1_000;
/** A client with so many watches leaves each at its node, instead of moving all to the leader. */
const MANY_WATCHES = 1_000;

type WatchQuery = Omit<WatchRequest, 'op' | 'range'>;

/**
 * Sends the polls of one watch. They go to the leader, which learns of changes first. If the leader
 * has no room, the watch stays at another member for as long as that answers.
 */
export class WatchPolls {
  readonly #calls: Calls;
  readonly #nodes: WatchNodes;
  readonly #signal: AbortSignal;
  readonly #request: (after: number, waitMs: number) => Envelope;
  readonly #route: Route;
  /** Listens between the polls too. Otherwise each would add and remove a listener of Node. */
  readonly #listener = (): void => {};
  /** The node for the first attempt of a poll, if it is not the leader. */
  #preferred: NodeConnection | undefined;
  /** The node of the newest attempt. */
  #asked: NodeConnection | undefined;
  /** The node that has answered the last poll. */
  #last: NodeConnection | undefined;
  /** The member that had room when another had none. */
  #spare: HeldConnection | undefined;
  #isRunning = false;

  constructor(calls: Calls, nodes: WatchNodes, range: KeyBounds, signal: AbortSignal) {
    this.#calls = calls;
    this.#nodes = nodes;
    this.#signal = signal;
    this.#request = watchRequests(range);
    this.#route = { ...calls.components.pool.leaderRoute, pick: (now) => this.#pick(now) };
    onAbort(signal, this.#listener);
    nodes.watches++;
  }

  /** @throws DleError `DLE_HISTORY_GONE`; `DLE_LIMIT` if no member has room for a new watch */
  async ask(query: WatchQuery): Promise<WatchPage> {
    for (let refusals = 0; ; refusals++) {
      try {
        const page = await this.#poll(query, refusals > 0);
        this.#isRunning = true;
        return page;
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_HISTORY_GONE', 'DLE_LIMIT')) throw thrown;
        const isFull = thrown.code === 'DLE_LIMIT';
        const page = await this.#askOthers(query, isFull);
        this.#isRunning ||= page !== undefined && page.changes.length > 0;
        if (page !== undefined) return page;
        if (!isFull || !this.#isRunning) throw thrown;
      }
      // Nodes of earlier releases also refuse a watch that runs.
      if (refusals > 0)
        await backOff(this.#calls.components, BACKOFFS.state, refusals, this.#signal);
    }
  }

  end(): void {
    this.#nodes.watches--;
    offAbort(this.#signal, this.#listener);
    this.#setSpare(undefined);
  }

  /** `insists`: all members are full, so the watch asks for a slot above the limit. */
  #poll({ after, waitMs }: WatchQuery, insists: boolean): Promise<WatchPage> {
    const stays = this.#nodes.watches >= MANY_WATCHES;
    this.#preferred = this.#spare?.connection ?? (stays ? this.#last : undefined);
    const envelope = this.#request(after, insists ? 2 * FIRST_WAIT_MS : waitMs);
    // At another node the watch begins like a new one, so that it goes where there is room.
    const renewed = (): Envelope => {
      if (insists || this.#asked === this.#last) return envelope;
      return this.#request(after, waitMs < FIRST_WAIT_MS ? 0 : FIRST_WAIT_MS);
    };
    return perform(this.#calls.components, {
      name: 'watch',
      envelope,
      renewed,
      idempotent: true,
      waitMs: (insists ? 2 * FIRST_WAIT_MS : waitMs) + ANSWER_DELAY_MS,
      route: this.#route,
      parse: this.#parse,
      timeoutMs: NO_TIMEOUT_MS,
      signal: this.#signal,
    });
  }

  #pick(now: number): NodeConnection | undefined {
    const { leaderRoute } = this.#calls.components.pool;
    const stays = this.#preferred?.isOpen === true && !this.#preferred.isDegraded(now);
    this.#asked = stays ? this.#preferred : leaderRoute.pick(now);
    this.#preferred = undefined;
    if (this.#asked !== this.#spare?.connection) this.#setSpare(undefined);
    return this.#asked;
  }

  readonly #parse = ({ control, raw }: Reply, connection: NodeConnection): WatchPage => {
    const { pool } = this.#calls.components;
    const page = parseWatchPage(control, raw);
    this.#last = connection;
    // The pool must not route to a connection that it does not own.
    if (page.leader !== undefined || pool.leaderRoute.connections().includes(connection)) {
      pool.followLeader(connection, page.leader);
    }
    return page;
  };

  /**
   * Returns the first answer of any member that gets beyond `after`. `needsRoom`: any answer will
   * do, and the watch stays at that member.
   */
  async #askOthers({ after }: WatchQuery, needsRoom: boolean): Promise<WatchPage | undefined> {
    const request = {
      name: 'watch',
      envelope: this.#request(after, 0),
      idempotent: true,
      waitMs: ANSWER_DELAY_MS,
      parse: ({ control, raw }: Reply) => parseWatchPage(control, raw),
    };
    const options = { timeoutMs: ASK_OTHERS_MS, signal: this.#signal };
    let isAnswered = false;
    const askOne = async (address: string): Promise<WatchPage> => {
      const held = this.#nodes.hold(address);
      try {
        const route = routeTo(held.connection);
        const page = await this.#calls.perform({ ...request, route }, options);
        if (isAnswered || (!needsRoom && page.through <= after)) {
          throw new DleError('DLE_UNAVAILABLE', `${address} knows no more`);
        }
        isAnswered = true;
        if (needsRoom) this.#setSpare(this.#nodes.hold(address));
        return page;
      } finally {
        void held.release();
      }
    };
    this.#last = undefined;
    try {
      return await Promise.any((await this.#nodes.addresses()).map(askOne));
    } catch {
      // The error of the first node is reported instead.
      return undefined;
    }
  }

  #setSpare(spare: HeldConnection | undefined): void {
    void this.#spare?.release();
    this.#spare = spare;
  }
}
