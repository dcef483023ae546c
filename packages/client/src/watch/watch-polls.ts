import { DleError, isDleError } from '@dle/common';
import type { Reply } from '@dle/net';
import {
  type Envelope,
  parseWatchPage,
  type WatchPage,
  type WatchRequest,
  watchRequest,
} from '@dle/protocol';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import type { Calls } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';
import { routeTo } from '../transport/route.js';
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

type WatchQuery = Omit<WatchRequest, 'op'>;

/**
 * Sends the polls of one watch. They go to the leader, which learns of changes first. If the leader
 * has no room, the watch stays at another member for as long as that answers.
 */
export class WatchPolls {
  readonly #calls: Calls;
  readonly #nodes: WatchNodes;
  readonly #signal: AbortSignal;
  /** The node that has answered the last poll. */
  #last: NodeConnection | undefined;
  /** The member that had room when another had none. */
  #spare: HeldConnection | undefined;
  #isRunning = false;

  constructor(calls: Calls, nodes: WatchNodes, signal: AbortSignal) {
    this.#calls = calls;
    this.#nodes = nodes;
    this.#signal = signal;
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
    this.#setSpare(undefined);
  }

  /** `insists`: all members are full, so the watch asks for a slot above the limit. */
  #poll({ range, after, waitMs }: WatchQuery, insists: boolean): Promise<WatchPage> {
    const { pool } = this.#calls.components;
    let preferred = this.#nodes.watches < MANY_WATCHES ? undefined : this.#last;
    preferred = this.#spare?.connection ?? preferred;
    let asked: NodeConnection | undefined;
    const pick = (now: number): NodeConnection | undefined => {
      asked = preferred?.isOpen === true ? preferred : pool.leaderRoute.pick(now);
      if (asked !== this.#spare?.connection) this.#setSpare(undefined);
      preferred = undefined;
      return asked;
    };
    // At another node the watch begins like a new one, so that it goes where there is room.
    const renewed = (): Envelope => {
      if (insists) return watchRequest(range, after, 2 * FIRST_WAIT_MS);
      const firstMs = waitMs < FIRST_WAIT_MS ? 0 : FIRST_WAIT_MS;
      return watchRequest(range, after, asked === this.#last ? waitMs : firstMs);
    };
    const parse = ({ control, raw }: Reply, connection: NodeConnection): WatchPage => {
      const page = parseWatchPage(control, raw);
      this.#last = connection;
      // The pool must not route to a connection that it does not own.
      if (page.leader !== undefined || pool.leaderRoute.connections().includes(connection)) {
        pool.followLeader(connection, page.leader);
      }
      return page;
    };
    return this.#calls.perform(
      {
        name: 'watch',
        envelope: watchRequest(range, after, waitMs),
        renewed,
        idempotent: true,
        waitMs: (insists ? 2 * FIRST_WAIT_MS : waitMs) + ANSWER_DELAY_MS,
        route: { ...pool.leaderRoute, pick },
        parse,
      },
      { timeoutMs: NO_TIMEOUT_MS, signal: this.#signal },
    );
  }

  /**
   * Returns the first answer of any member that gets beyond `after`. `needsRoom`: any answer will
   * do, and the watch stays at that member.
   */
  async #askOthers(
    { range, after }: WatchQuery,
    needsRoom: boolean,
  ): Promise<WatchPage | undefined> {
    const request = {
      name: 'watch',
      envelope: watchRequest(range, after, 0),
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
