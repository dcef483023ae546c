import { type Connection, NOTHING, type Words } from './connection.js';
import { BATCH_KEYS, type Batch } from './entry.js';
import { Refused } from './replies.js';
import { matches, type Scope, targetOf } from './scope.js';
import type { Source } from './source.js';
import { mayBeStream } from './stream-groups.js';
import { checkServer, databasesOf, type Facts, factsOf } from './survey.js';

interface Changed {
  /** The keys that may have been written, in any database. `all`: the server cannot say which. */
  readonly written: Words | 'all';
  /** The streams whose groups may have changed without a write. */
  readonly read: Words;
}

/** Lists the keys of a running server, and learns from `CLIENT TRACKING` which of them change. */
export class RunningSource {
  /**
   * False if the server refuses `CLIENT TRACKING`. Then only its number of writes shows that
   * something has changed.
   */
  isTracking = false;
  readonly #server: Connection;
  readonly #listener: Connection;
  readonly #reader: Source;
  readonly #scope: Scope;
  #changed: Set<string> | 'all' = new Set();
  /** The keys of all streams. Redis sends no invalidation if only the groups of a stream change. */
  readonly #streams = new Set<string>();
  #isDle = false;
  /** The facts at the last call of `takeChanged`, and at the last call that had `withGroups`. */
  #last: Facts = new Map();
  #lastWithGroups: Facts = new Map();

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
    this.#last = await this.#facts();
    this.#lastWithGroups = this.#last;
    this.#isDle = this.#last.has('dle_version');
    const replies = await this.#listener.send([
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON', 'BCAST'],
    ]);
    this.isTracking = !replies.some((reply) => reply instanceof Refused);
  }

  async *all(): AsyncGenerator<Batch> {
    for (const database of await this.#databases([])) {
      await this.#server.select(database);
      for await (const keys of this.#reader.pages()) yield* this.#read(database, keys);
    }
  }

  /**
   * Reads the keys in each database that has keys, and also in the databases `others`, which may be
   * empty in the source.
   */
  async *some(keys: Words, others: readonly number[]): AsyncGenerator<Batch> {
    for (const database of keys.length === 0 ? [] : await this.#databases(others)) {
      await this.#server.select(database);
      for (let at = 0; at < keys.length; at += BATCH_KEYS) {
        const page = await this.#reader.withoutNative(keys.slice(at, at + BATCH_KEYS));
        yield* this.#read(database, page);
      }
    }
  }

  /**
   * Returns what has changed since the last call. With `withGroups`, it includes the streams whose
   * groups may have changed: see `#streams`.
   */
  async takeChanged(withGroups: boolean): Promise<Changed> {
    // After these two replies, all invalidations of earlier writes have arrived: dle sends them
    // before it answers, and Redis at the end of each turn.
    const facts = await this.#facts();
    await this.#listener.require(NOTHING);
    checkServer(this.#listener, facts);
    const [changed, last, lastWithGroups] = [this.#changed, this.#last, this.#lastWithGroups];
    this.#changed = new Set();
    this.#last = facts;
    if (withGroups) this.#lastWithGroups = facts;
    const all = { written: 'all', read: [] } as const;
    if (changed === 'all') return all;
    if (this.#isDle) return { written: [...changed], read: [] };
    // Redis invalidates no key for `SWAPDB`.
    if (hasRun('swapdb', last, facts)) return all;
    if (withGroups && writesIn(facts) !== writesIn(lastWithGroups)) {
      if (!this.isTracking || !facts.has('cmdstat_info')) return all;
      return { written: [...new Set([...changed, ...this.#streams])], read: [] };
    }
    // Redis 8 counts no write when a consumer reads its pending entries again.
    const wasRead = withGroups && hasRun('xreadgroup', lastWithGroups, facts);
    return { written: [...changed], read: wasRead ? [...this.#streams] : [] };
  }

  #facts(): Promise<Facts> {
    return factsOf(this.#listener, 'default', 'commandstats');
  }

  async #databases(others: readonly number[]): Promise<number[]> {
    const all = this.#scope.databases ?? [...(await databasesOf(this.#server)), ...others];
    return [...new Set(all)].filter((database) => targetOf(this.#scope, database) !== undefined);
  }

  async *#read(database: number, keys: Words): AsyncGenerator<Batch> {
    for await (const entries of this.#reader.read(keys)) {
      for (const entry of this.#isDle ? [] : entries) {
        if (mayBeStream(entry)) this.#streams.add(entry.key);
      }
      yield { database, entries };
    }
  }
}

function hasRun(command: string, before: Facts, after: Facts): boolean {
  return before.get(`cmdstat_${command}`) !== after.get(`cmdstat_${command}`);
}

/**
 * Returns a text that changes with each write to a Redis. It includes the time of the last save,
 * which resets the count.
 */
function writesIn(facts: Facts): string {
  return `${facts.get('rdb_changes_since_last_save')} ${facts.get('rdb_last_save_time')}`;
}
