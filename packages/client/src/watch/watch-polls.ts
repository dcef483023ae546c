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
 * How long a node waits for a change in the first poll of a watch, in milliseconds. The wait
 * doubles with each poll. It starts short because the node does not notice when the application
 * leaves its loop, so many short loops would otherwise reach the node's limit of watches. A wait of
 * exactly this time, or of 0, also marks a new watch, which a full node may refuse so that it goes
 * to another member.
 */
export const FIRST_WAIT_MS = 900;
/** A node answers at most this much later than requested, in milliseconds. */
const ANSWER_DELAY_MS = 1_000;
/** A client with this many watches keeps each at its node, instead of moving all to the leader. */
const MANY_WATCHES = 1_000;

type WatchQuery = Omit<WatchRequest, 'op' | 'range'>;

/**
 * Sends the polls of one watch. They go to the leader, which learns of changes first. If the leader
 * has reached its limit of watches, the watch stays at another member for as long as that member
 * answers.
 */
export class WatchPolls {
  readonly #calls: Calls;
  readonly #nodes: WatchNodes;
  readonly #signal: AbortSignal;
  readonly #request: (after: number, waitMs: number) => Envelope;
  readonly #route: Route;
  /**
   * This empty abort listener stays between polls, so that the signal's underlying event listener
   * is not added and removed for each poll.
   */
  readonly #listener = (): void => {};
  /** The node for the first attempt of a poll, if it is not the leader. */
  #preferred: NodeConnection | undefined;
  /** The node of the newest attempt. */
  #asked: NodeConnection | undefined;
  /** The node that has answered the last poll. */
  #last: NodeConnection | undefined;
  /** The member that took the watch when another member had reached its limit. */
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
      // A running watch is retried: a full cluster of one node refuses it after a reconnect.
      if (refusals > 0)
        await backOff(this.#calls.components, BACKOFFS.state, refusals, this.#signal);
    }
  }

  end(): void {
    this.#nodes.watches--;
    offAbort(this.#signal, this.#listener);
    this.#setSpare(undefined);
  }

  /** Sends one poll. If `insists`, all members are full, and the poll asks to exceed the limit. */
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
    // The answer updates the pool's leader only if it names one, or if the pool owns `connection`.
    if (page.leader !== undefined || pool.leaderRoute.connections().includes(connection)) {
      pool.followLeader(connection, page.leader);
    }
    return page;
  };

  /**
   * Asks all members, and returns the first answer that gets beyond `after`. If `needsRoom` is set,
   * any answer will do, and the watch stays at the member that gave it.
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
