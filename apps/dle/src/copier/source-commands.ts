import { MAX_VALUE_BYTES } from '@dle/common';
import type { Connection, Words } from './connection.js';
import { BATCH_BYTES, type Deadline, deadlineOf, type Entry, NEVER, without } from './entry.js';
import { sendWithTtls } from './expiry.js';
import { accepted, Refused, type Reply } from './replies.js';
import { readStream } from './source-stream.js';
import { longStringWrites, memberWrites, PART_BYTES, type Take, type Write } from './writes.js';

/** The approximate number of keys or members that one command asks for. */
const PAGE = 1_000;
/** A collection up to this length, and up to `PART_BYTES`, is read with one command. */
const WHOLE_MEMBERS = 10_000;
/** The size of a member, if the source has no `MEMORY USAGE`. */
const ASSUMED_BYTES = 1_024;

const CHANGED = new Refused('changed while it was read in parts: stop its writers, and run again');

/** The commands that read and write one type of collection. */
interface Type {
  readonly length: string;
  /** The command that reads the whole value: its name, and the arguments after the key. */
  readonly whole?: Words;
  /**
   * The scan command. Without one, parts are read by rank, which is the order in which dle adds
   * members fastest.
   */
  readonly scan?: string;
  readonly add: string;
  /** Returns the members in a reply, each as the words that `add` takes. */
  readonly members: (words: Words) => readonly Words[];
}

const singles: Type['members'] = (words) => words.map((word) => [word]);
const pairs: Type['members'] = (words) =>
  Array.from({ length: words.length / 2 }, (_, at) => words.slice(2 * at, 2 * at + 2));

const STRING: Type = { length: 'STRLEN', whole: ['GET'], add: 'SET', members: singles };
const STREAM: Type = { length: 'XLEN', add: 'XADD', members: singles };
const TYPES: ReadonlyMap<Reply, Type> = new Map<Reply, Type>([
  ['string', STRING],
  ['stream', STREAM],
  ['hash', { length: 'HLEN', whole: ['HGETALL'], scan: 'HSCAN', add: 'HSET', members: pairs }],
  ['set', { length: 'SCARD', whole: ['SMEMBERS'], scan: 'SSCAN', add: 'SADD', members: singles }],
  ['list', { length: 'LLEN', whole: ['LRANGE', '0', '-1'], add: 'RPUSH', members: singles }],
  [
    'zset',
    {
      length: 'ZCARD',
      whole: ['ZRANGE', '0', '-1', 'WITHSCORES'],
      add: 'ZADD',
      members: (words) => pairs(words).map((pair) => pair.toReversed()),
    },
  ],
]);

/** A key of a type that dle supports, with its size. Its value is not read yet. */
interface Found {
  readonly key: string;
  readonly type: Type;
  readonly length: number;
  readonly bytes: number;
  /** Whether one command reads it. */
  readonly isSmall: boolean;
}

/**
 * Reads values with the commands of their types instead of `DUMP`. It is used for large values, and
 * for all if `DUMP` is refused.
 */
export class CommandReader {
  readonly #server: Connection;

  constructor(server: Connection) {
    this.#server = server;
  }

  async *read(keys: Words): AsyncGenerator<Entry[]> {
    const leftOut: Entry[] = [];
    const small: Found[] = [];
    let bytes = 0;
    for (const found of await this.#measure(keys, leftOut)) {
      if (!found.isSmall) {
        yield [
          { key: found.key, deadline: NEVER, value: (take) => this.#readInParts(found, take) },
        ];
        continue;
      }
      small.push(found);
      bytes += found.bytes;
      if (bytes < BATCH_BYTES) continue;
      yield await this.#readSmall(small.splice(0));
      bytes = 0;
    }
    yield [...leftOut, ...(await this.#readSmall(small))];
  }

  async #measure(keys: Words, leftOut: Entry[]): Promise<Found[]> {
    const names = await this.#server.send(keys.map((key) => ['TYPE', key]));
    const typed = keys.flatMap((key, at) => {
      const name = names[at]!;
      const type = TYPES.get(name);
      if (type !== undefined) return [{ key, type }];
      if (name === 'none') leftOut.push(without(key));
      else if (name instanceof Refused) leftOut.push(without(key, name));
      else leftOut.push(without(key, new Refused(`the type ${name} belongs to a module`)));
      return [];
    });
    const sizes = await this.#server.send(
      typed.flatMap(({ key, type }) => {
        const usage = ['MEMORY', 'USAGE', key, 'SAMPLES', `${WHOLE_MEMBERS}`];
        return type === STRING ? [[type.length, key]] : [[type.length, key], usage];
      }),
    );
    let next = 0;
    return typed.flatMap(({ key, type }) => {
      const length = sizes[next++] as number | Refused;
      const usage = type === STRING ? length : sizes[next++];
      if (length instanceof Refused) {
        leftOut.push(without(key, length));
        return [];
      }
      const bytes = typeof usage === 'number' ? usage : length * ASSUMED_BYTES;
      const fits = type !== STREAM && length <= WHOLE_MEMBERS && bytes <= PART_BYTES;
      return [
        { key, type, length, bytes, isSmall: type === STRING ? length <= MAX_VALUE_BYTES : fits },
      ];
    });
  }

  async #readSmall(found: readonly Found[]): Promise<Entry[]> {
    const [values, ttls] = await sendWithTtls(
      this.#server,
      found.map(({ key, type }) => type.whole!.toSpliced(1, 0, key)),
      found.map(({ key }) => key),
    );
    return found.map(({ key, type }, at): Entry => {
      const value = values[at] as string | Words | null | Refused;
      const ttlMs = ttls[at]!;
      if (value instanceof Refused) return without(key, value);
      if (ttlMs instanceof Refused) return without(key, ttlMs);
      const writes = writesOf(type, typeof value === 'string' ? [value] : (value ?? []));
      if (writes.length === 0 || ttlMs === -2) return without(key);
      const deadline = deadlineOf(ttlMs);
      if (writes.length === 1) return { key, deadline, value: writes[0] };
      return { key, deadline, value: (take) => take(writes).then(() => deadline) };
    });
  }

  /**
   * Reads a large value in parts.
   *
   * @throws Refused, also if the key has changed meanwhile, because its parts might not fit
   *   together
   */
  async #readInParts(found: Found, take: Take): Promise<Deadline> {
    const { key } = found;
    await this.#server.call(['WATCH', key]);
    let refused: Refused | undefined;
    try {
      await this.#readParts(found, take);
    } catch (thrown) {
      if (!(thrown instanceof Refused)) throw thrown;
      refused = thrown;
    }
    const [[, unchanged], [ttlMs]] = await sendWithTtls(this.#server, [['MULTI'], ['EXEC']], [key]);
    if (ttlMs !== -2 && refused !== undefined) throw refused;
    if (ttlMs !== -2 && accepted(unchanged) === null) throw CHANGED;
    return deadlineOf(accepted(ttlMs));
  }

  async #readLongString(key: string, length: number, take: Take): Promise<void> {
    for (let start = 0; start < length; start += PART_BYTES) {
      const end = start + PART_BYTES;
      const part = await this.#server.call<string>(['GETRANGE', key, `${start}`, `${end - 1}`]);
      await take(longStringWrites(start, part, length));
    }
  }

  async #readParts({ key, type, length, bytes }: Found, take: Take): Promise<void> {
    const server = this.#server;
    const count = Math.min(PAGE, Math.ceil((PART_BYTES * length) / bytes) || PAGE);
    if (type === STRING) return await this.#readLongString(key, length, take);
    if (type === STREAM) return await readStream(server, key, count, take);
    if (type.scan === undefined) {
      for (let first = 0; ; first += count) {
        const range = type.whole!.toSpliced(1, 2, key, `${first}`, `${first + count - 1}`);
        const words = await server.call<Words>(range);
        if (words.length === 0) return;
        await take(writesOf(type, words));
      }
    }
    let cursor = '0';
    do {
      const page = await server.call<[string, Words]>([
        type.scan,
        key,
        cursor,
        'COUNT',
        `${count}`,
      ]);
      cursor = page[0];
      await take(writesOf(type, page[1]));
    } while (cursor !== '0');
  }
}

function writesOf({ add, members }: Type, words: Words): Write[] {
  return memberWrites(add, members(words));
}
