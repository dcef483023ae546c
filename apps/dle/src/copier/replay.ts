import { KEY_COMMANDS, keysOf } from '@dle/redis/internal';
import type { Connection, Words } from './connection.js';
import type { Copy } from './copy.js';
import { BATCH_BYTES, BATCH_KEYS, type Batch, type Entry, NEVER } from './entry.js';
import { KeyFilter } from './key-set.js';
import type { Replication } from './replication.js';
import { Refused, type Reply } from './replies.js';
import type { Report } from './report.js';
import { matches, type Scope, targetOf } from './scope.js';
import { entriesOf, type Source } from './source.js';
import { checkServer, type Facts, factsIn, factsOf, refusal } from './survey.js';
import { bytesOf } from './writes.js';

const NO_WRITES = /^(?:ping|replconf|publish|spublish|script|function)$/;
/** Redis 6 sends times that count from now. `PFCOUNT` writes only in Redis. */
const NOT_REPEATABLE = /^(?:p?expire|p?setex|pfcount|sort|restore)$/;

/** A command of the source. Without `words`, its keys are copied again instead. */
interface Change {
  readonly keys: Words;
  readonly words: Words | undefined;
  /** Whether the old values of the keys do not matter. */
  readonly overwrites: boolean;
  /** Those of the keys that the target may have expired. */
  readonly expiring: Words;
}

/**
 * Repeats the writes of a source in the target, each at most once. Where the effect is in doubt,
 * the keys become stale: they are read from the source, and written at the offset of that read.
 *
 * That covers a command that the target refuses, one whose reply was lost, and one that misses a
 * key that has had an expiry: the target is behind, and may expire what the source has renewed.
 */
export class Replay {
  readonly #link: Replication;
  readonly #source: Connection;
  readonly #reader: Source;
  readonly #copy: Copy;
  readonly #scope: Scope;
  readonly #report: Report;
  readonly #stale = new Map<number, Set<string>>();
  readonly #expiring = new KeyFilter();
  #changes: Change[] = [];
  #bytes = 0;
  #database = 0;
  #writes = 0;

  constructor(parts: {
    link: Replication;
    source: Connection;
    reader: Source;
    copy: Copy;
    scope: Scope;
    report: Report;
  }) {
    this.#link = parts.link;
    this.#source = parts.source;
    this.#reader = parts.reader;
    this.#copy = parts.copy;
    this.#scope = parts.scope;
    this.#report = parts.report;
  }

  /** Passes on the snapshot, and notes its keys that expire. */
  async *noting(batches: AsyncIterable<Batch>): AsyncGenerator<Batch> {
    for await (const batch of batches) {
      this.#note(batch.entries);
      yield batch;
    }
  }

  #note(entries: readonly Entry[]): void {
    for (const { key, value, deadline } of entries) {
      if (value !== undefined && deadline !== NEVER) this.#expiring.add(key);
    }
  }

  /** See `Step`. */
  async step(): Promise<number> {
    const source = this.#source;
    this.#writes = 0;
    await this.#replayTo(await source.retry(() => factsOf(source, 'replication')));
    for (const [database, stale] of [...this.#stale]) {
      const all = [...stale];
      for (let at = 0; at < all.length; at += BATCH_KEYS) {
        const page = all.slice(at, at + BATCH_KEYS).filter((key) => stale.has(key));
        const [groups] = await this.#atSource(database, () => this.#reader.groupsOf(page));
        for (const keys of groups) await this.#copyAgain(database, keys);
      }
    }
    return this.#writes;
  }

  async #copyAgain(database: number, keys: Words): Promise<void> {
    const commands = [['MULTI'], ...this.#reader.dumps(keys), ['INFO', 'replication'], ['EXEC']];
    const replies = (await this.#atSource(database, () => this.#source.send(commands, true))).at(
      -1,
    );
    if (!Array.isArray(replies)) throw refusal(`${this.#source.name} refuses DUMP or MULTI`);
    const entries = entriesOf(keys, replies);
    await this.#replayTo(factsIn(replies.at(-1)));
    this.#note(entries);
    await this.#copy.again([{ database, entries }]);
    for (const key of keys) this.#staleIn(database).delete(key);
  }

  #atSource<T>(database: number, work: () => Promise<T>): Promise<T> {
    return this.#source.retry(() => this.#source.select(database).then(work));
  }

  async #replayTo(facts: Facts): Promise<void> {
    checkServer(this.#source, facts);
    const link = this.#link;
    const end = link.offsetIn(facts);
    for (let isInTransaction = false; link.offset < end || isInTransaction; ) {
      const words = await link.next();
      const name = words[0]!.toLowerCase();
      if (name === 'multi' || name === 'exec') isInTransaction = name === 'multi';
      else if (!NO_WRITES.test(name)) await this.#take(name, words);
      const isFull = this.#changes.length >= BATCH_KEYS || this.#bytes >= BATCH_BYTES;
      if (isFull && !isInTransaction) await this.#send();
    }
    await this.#send();
    link.applied = link.offset;
  }

  async #take(name: string, words: Words): Promise<void> {
    if (name === 'select' || name === 'flushdb' || name === 'flushall') {
      await this.#send();
      if (name === 'select') this.#database = Number(words[1]);
      else await this.#copy.clear(name === 'flushdb' ? this.#database : undefined);
      return;
    }
    if (name === 'swapdb' || name.startsWith('eval')) {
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
    const deletes = name === 'del' || name === 'unlink';
    const isRepeatable =
      named !== undefined &&
      !leaves &&
      keys.length === all.length &&
      !NOT_REPEATABLE.test(name) &&
      !(name === 'set' && has(/^[ep]x$/i));
    const overwrites =
      deletes || name === 'mset' || (name === 'set' && !has(/^(?:keepttl|[nx]x|if.+)$/i));
    const expiring = overwrites ? [] : keys.filter((key) => this.#expiring.mayHave(key));
    const inherits = expiring.length > 0 && /^(?:rename|copy)/.test(name);
    if (inherits || /expire|getex/.test(name) || (name === 'set' && has(/^[ep]xat$/i))) {
      for (const key of keys) this.#expiring.add(key);
    }
    this.#changes.push({ keys, words: isRepeatable ? words : undefined, overwrites, expiring });
    this.#bytes += bytesOf(words);
    this.#report.changes++;
    // The source sends these also for keys that expire.
    if (!deletes) this.#writes++;
  }

  async #askKeys(words: Words): Promise<Words> {
    const source = this.#source;
    const [keys] = await source.retry(() => source.send([['COMMAND', 'GETKEYS', ...words]]));
    return Array.isArray(keys) ? keys : words.slice(1, 2);
  }

  /** Sends the changes as one transaction, so those of the source stay whole. */
  async #send(): Promise<void> {
    const changes = this.#changes.splice(0);
    this.#bytes = 0;
    if (changes.length === 0) return;
    const commands = changes.flatMap(({ words, expiring }) => {
      if (words === undefined) return [];
      return expiring.length === 0 ? [words] : [['EXISTS', ...expiring], words];
    });
    const { server } = this.#copy;
    const replies = await server.retry(async (isRepeated): Promise<Reply | undefined> => {
      await server.select(targetOf(this.#scope, this.#database)!);
      if (isRepeated) return await server.require(['PING']);
      return (await server.send([['MULTI'], ...commands, ['EXEC']], true)).at(-1);
    });
    const stale = this.#staleIn(this.#database);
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
    for (const key of keys) if (matches(this.#scope, key)) this.#staleIn(database).add(key);
  }

  #staleIn(database: number): Set<string> {
    if (!this.#stale.has(database)) this.#stale.set(database, new Set());
    return this.#stale.get(database)!;
  }
}
