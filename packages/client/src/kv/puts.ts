import type { Reply } from '@dle/net';
import { type Put, parsePutResult, putRequest } from '@dle/protocol';
import { MAX_PUTS, putBytes } from '@dle/protocol/internal';
import type { Batch, Batcher } from '../base/batcher.js';
import { type Written, written } from '../base/written.js';
import { begin, type CallComponents } from '../transport/call.js';
import type { NodeConnection } from '../transport/node-connection.js';
import { PLAIN_PUT } from '../transport/write-line.js';

/**
 * Maximum size of a request with several puts, in bytes. A larger put is sent alone. With hundreds
 * of callers, the limit splits their puts into several requests, so that the nodes start to work
 * while the client still encodes.
 */
const MAX_BATCH_BYTES = 16 * 1024;

/** Returns the revision of the first put. */
type ParsePut = (reply: Reply, connection: NodeConnection) => number;

interface Waiter {
  readonly resolve: (result: Written) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Sends the puts of one turn of the event loop in one request. One request per put would cost three
 * times as much.
 */
export class Puts {
  readonly #components: CallComponents;
  readonly #batcher: Batcher;
  readonly #parse: ParsePut = ({ control, raw }, connection) => {
    const { index, leader } = parsePutResult(control, raw);
    this.#components.pool.followLeader(connection, leader);
    return index;
  };

  constructor(components: CallComponents, batcher: Batcher) {
    this.#components = components;
    this.#batcher = batcher;
  }

  add(put: Put, timeoutMs: number, signal: AbortSignal | undefined): Promise<Written> {
    const bytes = putBytes(put);
    const { open } = this.#batcher;
    const fits = open instanceof PutBatch && open.accepts(bytes, timeoutMs, signal);
    const batch = fits
      ? open
      : this.#batcher.begin(new PutBatch(this.#components, this.#parse, timeoutMs, signal));
    return batch.add(put, bytes);
  }

  /** Sends the puts that wait for the end of the turn at once. */
  flush(): void {
    if (this.#batcher.open instanceof PutBatch) this.#batcher.flush();
  }
}

class PutBatch implements Batch {
  readonly #components: CallComponents;
  readonly #parse: ParsePut;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #puts: Put[] = [];
  readonly #waiters: Waiter[] = [];
  #bytes = 0;

  constructor(
    components: CallComponents,
    parse: ParsePut,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ) {
    this.#components = components;
    this.#parse = parse;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
    components.pending.begin();
  }

  accepts(bytes: number, timeoutMs: number, signal: AbortSignal | undefined): boolean {
    const hasRoom = this.#bytes + bytes <= MAX_BATCH_BYTES && this.#puts.length < MAX_PUTS;
    return hasRoom && timeoutMs === this.#timeoutMs && signal === this.#signal;
  }

  add(put: Put, bytes: number): Promise<Written> {
    this.#puts.push(put);
    this.#bytes += bytes;
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
  }

  send(): void {
    const { pool, line, pending } = this.#components;
    const waiters = this.#waiters;
    const call = {
      name: 'put',
      envelope: putRequest(this.#puts),
      operations: waiters.length,
      idempotent: false,
      place: line.join(PLAIN_PUT),
      isBatched: true,
      route: pool.leaderRoute,
      parse: this.#parse,
      timeoutMs: this.#timeoutMs,
      signal: this.#signal,
    };
    begin(
      this.#components,
      call,
      (first) => {
        pending.end();
        for (let at = 0; at < waiters.length; at++) waiters[at]!.resolve(written(first + at));
      },
      (error: unknown) => {
        pending.end();
        for (const { reject } of waiters) reject(error);
      },
    );
  }
}
