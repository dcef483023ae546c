import type { Reply } from '@dle/net';
import { MAX_PUTS, type Put, parsePutResult, putBytes, putRequest } from '@dle/protocol';
import { Written } from '../base/written.js';
import { type CallComponents, perform } from '../transport/call.js';
import type { NodeConnection } from '../transport/node-connection.js';

/**
 * Maximum size of a request with several puts, in bytes. A larger put is sent alone. With hundreds
 * of callers, the limit splits their puts into several requests, so that the nodes start to work
 * while the client still encodes.
 */
const MAX_GROUP_BYTES = 16 * 1024;

interface Waiter {
  readonly resolve: (result: Written) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Sends the puts of one turn of the event loop in one request. One request per put would cost three
 * times as much.
 */
export class PutGroups {
  readonly #components: CallComponents;
  #puts: Put[] = [];
  #waiters: Waiter[] = [];
  #bytes = 0;
  /** Time limit and signal of the gathered puts. Puts with other values start a new group. */
  #timeoutMs = 0;
  #signal: AbortSignal | undefined;
  #isScheduled = false;
  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    this.send();
  };
  readonly #parse = ({ control, raw }: Reply, connection: NodeConnection): number => {
    const { index, leader } = parsePutResult(control, raw);
    this.#components.pool.followLeader(connection, leader);
    return index;
  };

  constructor(components: CallComponents) {
    this.#components = components;
  }

  add(put: Put, timeoutMs: number, signal: AbortSignal | undefined): Promise<Written> {
    const bytes = putBytes(put);
    const isFull = this.#bytes + bytes > MAX_GROUP_BYTES || this.#puts.length === MAX_PUTS;
    if (isFull || timeoutMs !== this.#timeoutMs || signal !== this.#signal) this.send();
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
    this.#puts.push(put);
    this.#bytes += bytes;
    this.#schedule();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
  }

  /** Sends the gathered puts at once, before the turn of the event loop ends. */
  send(): void {
    if (this.#puts.length === 0) return;
    const waiters = this.#waiters;
    const call = {
      name: 'put',
      envelope: putRequest(this.#puts),
      operations: waiters.length,
      repeatable: false,
      isBatched: true,
      route: this.#components.pool.leaderRoute,
      parse: this.#parse,
      timeoutMs: this.#timeoutMs,
      signal: this.#signal,
    };
    this.#puts = [];
    this.#waiters = [];
    this.#bytes = 0;
    perform(this.#components, call).then(
      (first) => {
        for (let at = 0; at < waiters.length; at++) waiters[at]!.resolve(new Written(first + at));
      },
      (error: unknown) => {
        for (const { reject } of waiters) reject(error);
      },
    );
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#components.clock.defer(this.#endTurn);
  }
}
