import type { StoredBytes } from '@dle/common';
import { pooledCopy } from '@dle/common/internal';
import type { Reply } from '@dle/net';
import {
  getRequest,
  parseGetResult,
  parseReadResult,
  type ReadLevel,
  readRequest,
} from '@dle/protocol';
import { isLeadersRead } from '@dle/protocol/internal';
import { type Batch, Batcher } from '../base/batcher.js';
import { begin, perform } from '../transport/call.js';
import type { Calls } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';

/**
 * Maximum number of gets in one request. With hundreds of callers, the node then answers one
 * request while the client prepares the next.
 */
const MAX_GETS = 128;

/**
 * From this value size on, in bytes, copying values out of a batch costs more than separate gets.
 */
const LARGE_VALUE_BYTES = 4 * 1024;

/** How long gets are sent one by one after large values or a failed batch, in milliseconds. */
const ALONE_MS = 1_000;

type Value = StoredBytes | undefined;

interface Get {
  readonly key: Uint8Array;
  readonly resolve: (value: Value) => void;
  readonly reject: (error: unknown) => void;
}

class GetBatch implements Batch {
  readonly level: ReadLevel;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly gets: Get[] = [];
  readonly #sender: Gets;

  constructor(sender: Gets, level: ReadLevel, timeoutMs: number, signal: AbortSignal | undefined) {
    this.#sender = sender;
    this.level = level;
    this.timeoutMs = timeoutMs;
    this.signal = signal;
  }

  accepts(level: ReadLevel, timeoutMs: number, signal: AbortSignal | undefined): boolean {
    const isSame = this.level === level && this.timeoutMs === timeoutMs && this.signal === signal;
    return isSame && this.gets.length < MAX_GETS;
  }

  send(isEndOfTurn: boolean): void {
    this.#sender.send(this, isEndOfTurn);
  }
}

/**
 * Sends the gets of one turn of the event loop in one request. A batch has one attempt. If that
 * fails, each get continues by itself, so that one forbidden, damaged or large value fails no other
 * get.
 */
export class Gets {
  readonly #calls: Calls;
  /** Gets have their own batcher, because they need not be ordered with unanswered writes. */
  readonly #batcher: Batcher;
  #aloneUntil = Number.NEGATIVE_INFINITY;

  constructor(calls: Calls) {
    this.#calls = calls;
    this.#batcher = new Batcher(calls.components.clock);
  }

  /** The caller must have checked the length of `key`. */
  add(
    key: Uint8Array,
    level: ReadLevel,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Value> {
    const files = this.#calls.files(level, signal);
    if (files === undefined) return this.#ask(key, level, timeoutMs, signal);
    const value = files.read({
      fromFiles: (reads) => reads.get(key),
      fromNode: (own) => this.#ask(key, level, timeoutMs, own),
      lookups: 1,
      signal,
      starts: this.#calls.components.readStarts,
    });
    if (!(value instanceof Promise)) return Promise.resolve(value);
    return this.#calls.components.pending.add(value);
  }

  /** Adds a get to the open batch. */
  #ask(
    key: Uint8Array,
    level: ReadLevel,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Value> {
    if (this.#calls.components.local?.isHere === true) {
      // A node in this thread answers at once, so a batch would gain nothing.
      return new Promise((resolve, reject) => {
        this.#sendOne({ key, resolve, reject }, { level, timeoutMs, signal }, 0, false);
      });
    }
    const { open } = this.#batcher;
    const fits = open instanceof GetBatch && open.accepts(level, timeoutMs, signal);
    if (!fits) this.#calls.components.pending.begin();
    const { gets } = fits
      ? open
      : this.#batcher.begin(new GetBatch(this, level, timeoutMs, signal));
    return new Promise((resolve, reject) => {
      gets.push({ key, resolve, reject });
    });
  }

  /** Sends the gets that wait for the end of the turn at once. */
  flush(): void {
    this.#batcher.flush();
  }

  send(batch: GetBatch, isEndOfTurn: boolean): void {
    const isSingle = batch.gets.length === 1;
    // Only a single get at the end of the turn flushes the socket at once. Otherwise more requests
    // follow, which share one write to the socket.
    if (isSingle || this.#now < this.#aloneUntil) this.#sendEach(batch, 0, isSingle && isEndOfTurn);
    else this.#sendTogether(batch);
    // From here on, the requests count in place of the batch.
    this.#calls.components.pending.end();
  }

  get #now(): number {
    return this.#calls.components.clock.now();
  }

  #sendTogether(batch: GetBatch): void {
    const { level, timeoutMs, signal, gets } = batch;
    const keys = gets.map(({ key }) => key);
    const { pending } = this.#calls.components;
    const answered = perform(this.#calls.components, {
      name: 'get',
      envelope: readRequest(keys, level),
      operations: gets.length,
      idempotent: true,
      isBatched: true,
      route: this.#calls.route(level),
      parse: ({ control, raw }, connection) => {
        const { entries, leader } = parseReadResult(control, raw, gets.length);
        this.#answered(level, connection, leader, raw.length / gets.length);
        for (let at = 0; at < gets.length; at++) {
          const { value } = entries[at]!;
          gets[at]!.resolve(value && pooledCopy(value));
        }
      },
      instead: (spentMs) => {
        this.#aloneUntil = this.#now + ALONE_MS;
        this.#sendEach(batch, spentMs, false);
      },
      timeoutMs,
      signal,
    });
    pending.add(answered).catch((error: unknown) => {
      for (const { reject } of gets) reject(error);
    });
  }

  #sendEach(batch: GetBatch, spentMs: number, isBatched: boolean): void {
    for (const get of batch.gets) this.#sendOne(get, batch, spentMs, isBatched);
  }

  #sendOne(
    { key, resolve, reject }: Get,
    { level, timeoutMs, signal }: Pick<GetBatch, 'level' | 'timeoutMs' | 'signal'>,
    spentMs: number,
    isBatched: boolean,
  ): void {
    const route = this.#calls.route(level);
    const parse = ({ control, raw }: Reply, connection: NodeConnection): Value => {
      const { value, leader } = parseGetResult(control, raw);
      this.#answered(level, connection, leader, raw.length);
      return value;
    };
    const { pending } = this.#calls.components;
    const call = {
      name: 'get',
      envelope: getRequest(key, level),
      idempotent: true,
      isBatched,
      route,
      parse,
      spentMs,
      timeoutMs,
      signal,
    };
    pending.begin();
    begin(
      this.#calls.components,
      call,
      (value) => {
        pending.end();
        resolve(value);
      },
      (error) => {
        pending.end();
        reject(error);
      },
    );
  }

  #answered(
    level: ReadLevel,
    connection: NodeConnection,
    leader: string | undefined,
    valueBytes: number,
  ): void {
    if (isLeadersRead(level)) this.#calls.components.pool.followLeader(connection, leader);
    if (valueBytes >= LARGE_VALUE_BYTES) this.#aloneUntil = this.#now + ALONE_MS;
  }
}
