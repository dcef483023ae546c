import { setTimeout as sleep } from 'node:timers/promises';
import { CODES } from '@dle/redis/internal';
import type { Connection, Words } from './connection.js';
import { BATCH_KEYS, type Batch } from './entry.js';
import { Refused } from './replies.js';
import { matches, type Scope, targetOf } from './scope.js';
import type { Source } from './source.js';
import { checkServer, databasesOf, type Facts, factsOf } from './survey.js';

const STREAM_CODES: readonly number[] = Object.entries(CODES)
  .filter(([name]) => name.startsWith('stream'))
  .map(([, code]) => code);

/** A Redis that cannot save refuses `PING`. */
const NOTHING = ['ECHO', ''];
/** The `timeout` of a Redis closes idle connections, after a second at the earliest. */
const IDLE_MS = 500;

/** The keys that have changed, in any database. `all`: the server cannot say which. */
export type Changed = Words | 'all';

/** Lists the keys of a running server, and learns from `CLIENT TRACKING` which of them change. */
export class RunningSource {
  /** False if the server refuses tracking. Then only its count of writes is known. */
  isTracking = false;
  readonly #server: Connection;
  readonly #listener: Connection;
  readonly #reader: Source;
  readonly #scope: Scope;
  #changed: Set<string> | 'all' = new Set();
  /** Redis does not invalidate a stream whose groups change. */
  readonly #streams = new Set<string>();
  #isDle = false;
  #writes = '';

  constructor(server: Connection, listener: Connection, reader: Source, scope: Scope) {
    this.#server = server;
    this.#listener = listener;
    this.#reader = reader;
    this.#scope = scope;
    listener.onInvalidate = (keys) => {
      if (keys === null) this.#changed = 'all';
      for (const key of keys ?? []) {
        if (this.#changed !== 'all' && matches(scope, key)) this.#changed.add(key);
      }
    };
  }

  async listen(): Promise<void> {
    const facts = await factsOf(this.#listener, 'default');
    this.#isDle = facts.has('dle_version');
    this.#writes = writesIn(facts);
    const replies = await this.#listener.send([
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON', 'BCAST'],
    ]);
    this.isTracking = !replies.some((reply) => reply instanceof Refused);
  }

  /** Keeps the connection for tracking open until `work` has ended. */
  async keepListening(work: Promise<void>): Promise<void> {
    const ended = new AbortController();
    const keep = async (): Promise<void> => {
      for (;;) {
        await sleep(IDLE_MS, undefined, { signal: ended.signal });
        await this.#listener.send([NOTHING]);
      }
    };
    // The next call of `takeChanged` reports a lost connection.
    const keeping = keep().catch(() => {});
    await work.finally(() => ended.abort());
    await keeping;
  }

  async *all(): AsyncGenerator<Batch> {
    for (const database of await this.#databases([])) {
      await this.#server.select(database);
      for await (const keys of this.#reader.pages()) yield* this.#read(database, keys);
    }
  }

  /** Yields the keys in each database, also in those of `others`, which may be empty here. */
  async *some(keys: Words, others: readonly number[]): AsyncGenerator<Batch> {
    for (const database of keys.length === 0 ? [] : await this.#databases(others)) {
      await this.#server.select(database);
      for (let at = 0; at < keys.length; at += BATCH_KEYS) {
        const page = await this.#reader.withoutNative(keys.slice(at, at + BATCH_KEYS));
        yield* this.#read(database, page);
      }
    }
  }

  /** Returns what has changed from the last call until this one. `withGroups`: see `#streams`. */
  async takeChanged(withGroups: boolean): Promise<Changed> {
    // dle answers when it has told of all earlier writes. Redis tells at the end of each turn.
    const facts = await factsOf(this.#listener, 'default');
    await this.#listener.require(NOTHING);
    checkServer(this.#listener, facts);
    const changed = this.#changed;
    this.#changed = new Set();
    if (!withGroups || writesIn(facts) === this.#writes)
      return changed === 'all' ? changed : [...changed];
    this.#writes = writesIn(facts);
    return changed === 'all' || !this.isTracking
      ? 'all'
      : [...new Set([...changed, ...this.#streams])];
  }

  async #databases(others: readonly number[]): Promise<number[]> {
    const all = this.#scope.databases ?? [...(await databasesOf(this.#server)), ...others];
    return [...new Set(all)].filter((database) => targetOf(this.#scope, database) !== undefined);
  }

  async *#read(database: number, keys: Words): AsyncGenerator<Batch> {
    for await (const entries of this.#reader.read(keys)) {
      for (const { key, value } of this.#isDle ? [] : entries) {
        const isPayload = typeof value === 'string';
        const mayBeStream = isPayload
          ? STREAM_CODES.includes(value.charCodeAt(0))
          : typeof value === 'function';
        if (mayBeStream) this.#streams.add(key);
      }
      yield { database, entries };
    }
  }
}

/** Changes with each write to a Redis. A save sets the count back. */
function writesIn(facts: Facts): string {
  if (facts.has('dle_version')) return '';
  return `${facts.get('rdb_changes_since_last_save')} ${facts.get('rdb_last_save_time')}`;
}
