import { isNativeKey, keysReadFor } from '@dle/redis/internal';
import type { Connection, Words } from './connection.js';
import { BATCH_BYTES, BATCH_KEYS, deadlineOf, type Entry, without } from './entry.js';
import { sendWithTtls } from './expiry.js';
import { Refused, type Reply } from './replies.js';
import { matches, type Scope } from './scope.js';
import { CommandReader } from './source-commands.js';

/** A larger value is read in parts, because its `DUMP` would block Redis for too long. */
const DUMP_BYTES = 16 * 1024 * 1024;
/** The size of a value, if the server has no `MEMORY USAGE`. */
const ASSUMED_BYTES = 64 * 1024;

interface SourceOptions {
  readonly isDle: boolean;
  readonly match: Scope['match'];
  /** Whether to read even large values with `DUMP`, which gives a consistent copy. */
  readonly isWhole?: boolean;
  /** Whether to send `DUMP key REDIS6`, which only dle has. */
  readonly isForRedis6?: boolean;
}

/** Reads the keys of the selected database of a running Redis or dle. */
export class Source {
  /** The number of keys that `withoutNative` has left out. */
  nativeKeys = 0;
  readonly #server: Connection;
  readonly #options: SourceOptions;

  constructor(server: Connection, options: SourceOptions) {
    this.#server = server;
    this.#options = options;
  }

  async *pages(): AsyncGenerator<Words> {
    const { match } = this.#options;
    // `SCAN` takes only one pattern, so several are matched here.
    const isOne = match?.length === 1;
    const options = ['COUNT', `${BATCH_KEYS}`, ...(isOne ? ['MATCH', match[0]!] : [])];
    let cursor = '0';
    do {
      const page = await this.#server.require<[string, Words]>(['SCAN', cursor, ...options]);
      cursor = page[0];
      yield await this.withoutNative(page[1].filter((key) => isOne || matches({ match }, key)));
    } while (cursor !== '0');
  }

  /**
   * Removes the keys of dle's own tables, queues and machines from a list. Like `FLUSHDB`, the
   * copier leaves them alone.
   */
  async withoutNative(keys: Words): Promise<Words> {
    if (!this.#options.isDle || this.#server.database !== 0) return keys;
    const asked = [...new Set(keys.flatMap(keysReadFor))];
    if (asked.length === 0) return keys;
    const replies = await this.#server.send(asked.map((key) => ['GETRANGE', key, '0', '1023']));
    const values = new Map(asked.map((key, at) => [key, replies[at]]));
    const read = (key: Uint8Array): Buffer | undefined => {
      const value = values.get(Buffer.from(key).toString('latin1'));
      return typeof value === 'string' ? Buffer.from(value, 'latin1') : undefined;
    };
    const others = keys.filter((key) => !isNativeKey(Buffer.from(key, 'latin1'), read));
    this.nativeKeys += keys.length - others.length;
    return others;
  }

  /** Yields an entry for each key. */
  async *read(keys: Words): AsyncGenerator<Entry[]> {
    const [groups, others] = await this.groupsOf(keys);
    for (const group of groups) {
      const [values, ttls] = await sendWithTtls(this.#server, this.dumps(group), group);
      // `DUMP` is refused by a proxy, for a user without the right, or by an older dle. Such keys
      // are read with other commands.
      const isRefused = (at: number): boolean => values[at] instanceof Refused;
      others.push(...group.filter((_, at) => isRefused(at)));
      yield entriesOf(group, values, ttls).filter((_, at) => !isRefused(at));
    }
    if (others.length > 0) yield* new CommandReader(this.#server).read(others);
  }

  /**
   * Splits the keys into groups that each fit into one pipeline of `dumps`, and returns the keys
   * that are too large for `DUMP` separately.
   */
  async groupsOf(keys: Words): Promise<[groups: Words[], large: string[]]> {
    const sizes = await this.#server.send(keys.map((key) => ['MEMORY', 'USAGE', key]));
    const groups: string[][] = [];
    const large: string[] = [];
    let bytes = BATCH_BYTES;
    for (const [at, key] of keys.entries()) {
      const isUnknown = sizes[at] instanceof Refused;
      const size = isUnknown ? ASSUMED_BYTES : Number(sizes[at]);
      if (!this.#options.isWhole && (isUnknown || size > DUMP_BYTES)) {
        large.push(key);
        continue;
      }
      bytes += size;
      if (bytes >= BATCH_BYTES) {
        groups.push([]);
        bytes = size;
      }
      groups.at(-1)!.push(key);
    }
    return [groups, large];
  }

  dumps(keys: Words): Words[] {
    const form = this.#options.isForRedis6 ? ['REDIS6'] : [];
    return keys.map((key) => ['DUMP', key, ...form]);
  }
}

/** Reads the replies of `Source.dumps`, and of `PTTL`. */
export function entriesOf(
  keys: Words,
  values: readonly Reply[],
  ttls: readonly (number | Refused)[],
): Entry[] {
  return keys.map((key, at) => {
    const value = values[at] as string | null | Refused;
    const ttlMs = ttls[at]!;
    if (value instanceof Refused) return without(key, value);
    if (ttlMs instanceof Refused) return without(key, ttlMs);
    return value === null || ttlMs === -2
      ? without(key)
      : { key, value, deadline: deadlineOf(ttlMs) };
  });
}
