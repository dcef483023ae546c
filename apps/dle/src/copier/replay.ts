import { KEY_COMMANDS, keysOf } from '@dle/redis/internal';
import type { Connection, Words } from './connection.js';
import type { Copy } from './copy.js';
import { BATCH_BYTES, BATCH_KEYS, type Batch, type Entry, NEVER } from './entry.js';
import { type RemoteClock, SLACK_MS, sendWithTtls } from './expiry.js';
import { KeyFilter } from './key-set.js';
import type { RdbReader } from './rdb-reader.js';
import type { Replication } from './replication.js';
import { Refused } from './replies.js';
import type { Report } from './report.js';
import { matches, type Scope, targetOf } from './scope.js';
import { entriesOf, type Source } from './source.js';
import { groupsOf, mayBeStream, repairsOf } from './stream-groups.js';
import { type Facts, factsIn, factsOf, refusal, SourceChanged } from './survey.js';
import { bytesOf } from './writes.js';

const NO_WRITES = /^(?:ping|replconf|publish|spublish|script|function)$/;
/**
 * Commands that are not replayed, so that their keys are copied again instead. Redis 6 replicates
 * expiries as relative times, and `PFCOUNT` writes only in Redis.
 */
const NOT_REPEATABLE = /^(?:p?expire|p?setex|getex|pfcount|sort|restore)$/;
const OFFSET: Words = ['INFO', 'replication'];

/**
 * A write command from the source. If `words` is undefined, it is not replayed, and its keys are
 * copied again instead.
 */
interface Change {
  readonly keys: Words;
  readonly words: Words | undefined;
  /** Whether the command replaces its keys, so that their old values do not matter. */
  readonly overwrites: boolean;
  /** The keys that have an expiry, and so may already be gone in the target. */
  readonly expiring: Words;
}

type KeysByDatabase = Map<number, Set<string>>;

/**
 * Replays the replicated writes of a source in the target, each at most once. If it is not certain
 * that a write had the same effect there, its keys become "stale". A stale key is read from the
 * source again, and written when the replay has reached the replication offset of that read.
 *
 * Keys become stale if the target refuses a command, if the reply is lost, or if a key with an
 * expiry is missing: the target is behind, and may have expired a key that the source has renewed.
 */
export class Replay {
  readonly #link: Replication;
  readonly #source: Connection;
  readonly #reader: Source;
  readonly #copy: Copy;
  readonly #scope: Scope;
  readonly #report: Report;
  readonly #clock: RemoteClock;
  readonly #stale: KeysByDatabase = new Map();
  /** The keys that may have consumer groups. */
  readonly #streams: KeysByDatabase = new Map();
  readonly #expiring = new KeyFilter();
  #changes: Change[] = [];
  #bytes = 0;
  #database = 0;
  #writes = 0;
  /**
   * This and `#taking` are fields, so that they survive a loss of the source in the middle of a
   * step.
   */
  #isInTransaction = false;
  #taking: Words | undefined;
  /**
   * The stale keys that are being copied again. They were read after the offset `from`. A key is
   * removed from this set if a later command changes it.
   */
  #reading: { readonly from: number; readonly keys: Set<string> } | undefined;

  constructor(parts: {
    link: Replication;
    source: Connection;
    reader: Source;
    copy: Copy;
    scope: Scope;
    report: Report;
    clock: RemoteClock;
  }) {
    this.#clock = parts.clock;
    this.#link = parts.link;
    this.#source = parts.source;
    this.#reader = parts.reader;
    this.#copy = parts.copy;
    this.#scope = parts.scope;
    this.#report = parts.report;
  }

  /** Passes on the snapshot, and notes its streams and its keys that expire. */
  async *snapshot(file: RdbReader): AsyncGenerator<Batch> {
    for await (const batch of this.#link.snapshot(file)) {
      this.#note(batch.database, batch.entries);
      yield batch;
    }
    this.#database = file.streamDatabase;
  }

  #note(database: number, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.value !== undefined && entry.deadline !== NEVER) this.#expiring.add(entry.key);
      if (mayBeStream(entry)) keysIn(this.#streams, database).add(entry.key);
    }
  }

  /**
   * Replays up to the offset in `facts`. Returns the number of writes plus the number of keys that
   * are still stale.
   */
  async step(facts: Facts, isLast: boolean): Promise<number> {
    this.#writes = 0;
    await this.#replayTo(facts);
    if (isLast && this.#writes === 0) {
      for (const [database, keys] of pagesOf(this.#streams))
        await this.#repairGroups(database, keys);
      await this.#replayTo(await factsOf(this.#source, 'replication'));
    }
    for (const [database, page] of pagesOf(this.#stale)) {
      await this.#source.select(database);
      const [groups] = await this.#reader.groupsOf(page);
      for (const keys of groups) await this.#copyAgain(database, keys);
    }
    return [...this.#stale.values()].reduce((sum, { size }) => sum + size, this.#writes);
  }

  async #repairGroups(database: number, keys: Words): Promise<void> {
    await this.#source.select(database);
    const ours = await groupsOf(this.#source, keys);
    const withGroups = keys.filter((_, at) => ours[at]!.length > 0);
    const { server } = this.#copy;
    const theirs = await server.retry(async () => {
      await server.select(targetOf(this.#scope, database)!);
      return await groupsOf(server, withGroups);
    });
    const changes = ours
      .filter(({ length }) => length > 0)
      .flatMap((groups, at) => {
        const key = withGroups[at]!;
        const repairs = repairsOf(key, groups, theirs[at]!) ?? [undefined];
        return repairs.map((words) => ({ keys: [key], words, overwrites: false, expiring: [] }));
      });
    await this.#apply(database, changes);
  }

  /**
   * Copies stale keys again. The replication offsets before and after the read bound its moment. A
   * `MULTI` would give the exact offset, but a Redis at its `maxmemory` refuses that.
   */
  async #copyAgain(database: number, keys: Words): Promise<void> {
    const commands = [OFFSET, ...this.#reader.dumps(keys)];
    const [[before, ...values], ttls, [after]] = await sendWithTtls(this.#source, commands, keys, [
      OFFSET,
    ]);
    const reading = { from: this.#link.offsetIn(factsIn(`${before}`)), keys: new Set(keys) };
    const entries = entriesOf(keys, values, ttls);
    this.#reading = reading;
    await this.#replayTo(factsIn(`${after}`)).finally(() => (this.#reading = undefined));
    const unchanged = entries.filter(({ key }) => reading.keys.has(key));
    this.#note(database, unchanged);
    await this.#copy.again([{ database, entries: unchanged }]);
    for (const key of reading.keys) keysIn(this.#stale, database).delete(key);
  }

  async #replayTo(facts: Facts): Promise<void> {
    const link = this.#link;
    const end = link.offsetIn(facts);
    while (link.offset < end || this.#isInTransaction || this.#taking !== undefined) {
      this.#taking ??= await link.next();
      const name = this.#taking[0]!.toLowerCase();
      if (name === 'multi' || name === 'exec') this.#isInTransaction = name === 'multi';
      else if (!NO_WRITES.test(name)) await this.#take(name, this.#taking);
      this.#taking = undefined;
      const isFull = this.#changes.length >= BATCH_KEYS || this.#bytes >= BATCH_BYTES;
      if (isFull && !this.#isInTransaction) await this.#send();
    }
    await this.#send();
  }

  /**
   * Returns the keys in `#reading` if they may have been read before the command that is being
   * replayed.
   */
  #readEarlier(): Set<string> | undefined {
    return this.#reading && this.#link.offset > this.#reading.from ? this.#reading.keys : undefined;
  }

  async #take(name: string, words: Words): Promise<void> {
    if (name === 'select' || name === 'flushdb' || name === 'flushall') {
      await this.#send();
      if (name === 'select') this.#database = Number(words[1]);
      else {
        this.#readEarlier()?.clear();
        await this.#copy.clear(name === 'flushdb' ? this.#database : undefined);
      }
      return;
    }
    if (name === 'swapdb') {
      this.#link.forget();
      throw new SourceChanged(`${this.#source.name} has run SWAPDB`);
    }
    if (name.startsWith('eval')) {
      throw refusal(
        `${this.#source.name} has sent ${name.toUpperCase()}, which cannot be followed`,
      );
    }
    const has = (option: RegExp): boolean => words.some((word, at) => at > 2 && option.test(word));
    const leaves = name === 'move' || (name === 'copy' && has(/^db$/i));
    if (leaves) {
      await this.#send();
      const to = Number(name === 'move' ? words[2] : words.findLast((word) => /^\d+$/.test(word)));
      this.#markStale(to, [words[name === 'move' ? 1 : 2]!]);
    }
    if (targetOf(this.#scope, this.#database) === undefined) {
      if (this.#scope.databases !== undefined) return;
      this.#report.problems.add(
        `NOT copied: the writes to database ${this.#database}, which dle lacks`,
      );
      return;
    }
    const command = KEY_COMMANDS.find(Buffer.from(name));
    const named =
      command &&
      keysOf(
        command,
        words.map((word) => Buffer.from(word, 'latin1')),
      );
    const all =
      named?.map((key) => (key as Buffer).toString('latin1')) ?? (await this.#askKeys(words));
    const keys = all.filter((key) => matches(this.#scope, key));
    if (keys.length === 0) return;
    for (const key of keys) this.#readEarlier()?.delete(key);
    const streams = keysIn(this.#streams, this.#database);
    if (name === 'xgroup' || (/^(?:rename|copy)/.test(name) && streams.has(keys[0]!))) {
      streams.add(keys.at(-1)!);
    }
    const hasTimeOfDay = /^p?expireat$/.test(name) || (name === 'set' && has(/^[ep]xat$/i));
    const skewMs = Math.abs(this.#clock.offsetMs - this.#copy.fence.clock.offsetMs);
    const deletes = name === 'del' || name === 'unlink';
    const isRepeatable =
      named !== undefined &&
      !leaves &&
      keys.length === all.length &&
      !NOT_REPEATABLE.test(name) &&
      !(hasTimeOfDay && skewMs > SLACK_MS) &&
      !(name === 'set' && has(/^[ep]x$/i));
    const overwrites =
      deletes || name === 'mset' || (name === 'set' && !has(/^(?:keepttl|[nx]x|if.+)$/i));
    const expiring = overwrites ? [] : keys.filter((key) => this.#expiring.mayHave(key));
    const inherits = expiring.length > 0 && /^(?:rename|copy)/.test(name);
    if (inherits || hasTimeOfDay) {
      for (const key of keys) this.#expiring.add(key);
    }
    this.#changes.push({ keys, words: isRepeatable ? words : undefined, overwrites, expiring });
    this.#bytes += bytesOf(words);
    this.#report.changes++;
    // Deletes do not count as writes, because the source also sends them for keys that expire.
    if (!deletes) this.#writes++;
  }

  async #askKeys(words: Words): Promise<Words> {
    const [keys] = await this.#source.send([['COMMAND', 'GETKEYS', ...words]]);
    return Array.isArray(keys) ? keys : words.slice(1, 2);
  }

  async #send(): Promise<void> {
    this.#bytes = 0;
    await this.#apply(this.#database, this.#changes.splice(0));
  }

  /**
   * Sends the changes to the target as one transaction, so that transactions of the source stay
   * atomic.
   */
  async #apply(database: number, changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    const commands = changes.flatMap(({ words, expiring }) => {
      if (words === undefined) return [];
      return expiring.length === 0 ? [words] : [['EXISTS', ...expiring], words];
    });
    const { server, fence } = this.#copy;
    const replies = await server.retry(async (isRepeated) => {
      if (isRepeated || commands.length === 0) return undefined;
      await server.select(targetOf(this.#scope, database)!);
      return await fence.run(server, commands, changes[0]!.keys[0]!);
    });
    const stale = keysIn(this.#stale, database);
    let at = 0;
    for (const { keys, words, overwrites, expiring } of changes) {
      let isRight = false;
      if (words !== undefined && Array.isArray(replies)) {
        const hasAll = expiring.length === 0 || replies[at++] === expiring.length;
        const wasRight = overwrites || (hasAll && !keys.some((key) => stale.has(key)));
        isRight = !(replies[at++] instanceof Refused) && wasRight;
      }
      for (const key of keys) stale[isRight ? 'delete' : 'add'](key);
    }
  }

  #markStale(database: number, keys: Words): void {
    if (targetOf(this.#scope, database) === undefined) return;
    for (const key of keys.filter((key) => matches(this.#scope, key))) {
      keysIn(this.#stale, database).add(key);
      this.#readEarlier()?.delete(key);
    }
  }
}

function keysIn(all: KeysByDatabase, database: number): Set<string> {
  if (!all.has(database)) all.set(database, new Set());
  return all.get(database)!;
}

/** Yields the keys in pages. It skips keys that are added or removed during the iteration. */
function* pagesOf(all: KeysByDatabase): Generator<[database: number, keys: Words]> {
  for (const [database, keys] of [...all]) {
    const list = [...keys];
    for (let at = 0; at < list.length; at += BATCH_KEYS) {
      yield [database, list.slice(at, at + BATCH_KEYS).filter((key) => keys.has(key))];
    }
  }
}
