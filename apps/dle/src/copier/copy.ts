import { differences, ONLY_IN_TARGET } from './compare.js';
import { type Connection, NOTHING, type Words } from './connection.js';
import { type Batch, hasPassed } from './entry.js';
import { Fence } from './fence.js';
import { KeySet } from './key-set.js';
import { Refused } from './replies.js';
import { KEPT_DIFFERS, type Report } from './report.js';
import { type Scope, targetOf } from './scope.js';
import { Source } from './source.js';
import { databasesOf, type Facts, factsOf, hasKeys } from './survey.js';
import { isDraft, Target } from './target.js';

export interface CopyOptions {
  readonly scope: Scope;
  /** Whether keys that already exist in the target are overwritten. */
  readonly replaces: boolean;
  /** Whether keys that only the target has are deleted. */
  readonly deletes: boolean;
  /** Whether to only compare source and target, and write nothing. */
  readonly verifies: boolean;
  /** Ends the copy after the pipelines in progress. */
  readonly stop: AbortSignal;
}

/** One connection to the target. Several work at once, so that their writes share commits. */
interface Lane {
  readonly server: Connection;
  readonly writer: Target;
  readonly reader: Source;
}

/**
 * Writes the batches of a source to a running target, or compares them with it, and reports the
 * outcome for each key.
 */
export class Copy {
  readonly fence: Fence = new Fence();
  /** Whether a reconnect has found a target that may have lost keys that were written to it. */
  hasLostKeys = false;
  #runId: string | undefined;
  readonly #lanes: readonly Lane[];
  readonly #options: CopyOptions;
  readonly #report: Report;

  constructor(servers: readonly Connection[], facts: Facts, options: CopyOptions, report: Report) {
    const isDle = facts.has('dle_version');
    const hasPxat = !/^(?:[1-5]\.|6\.0)/.test(facts.get('redis_version') ?? '') || isDle;
    this.#runId = facts.get('run_id');
    for (const server of servers) server.onReopen = () => this.#reopened(server);
    this.#lanes = servers.map((server) => ({
      server,
      writer: new Target(server, { ...options, isDle, hasPxat, fence: this.fence }, report),
      reader: new Source(server, { isDle, match: options.scope.match }),
    }));
    this.#options = options;
    this.#report = report;
  }

  /** A connection to the target, which callers may use between the calls of this class. */
  get server(): Connection {
    return this.#lanes[0]!.server;
  }

  /**
   * Checks that the target is still there. Otherwise its loss would go unnoticed while there is
   * nothing to write.
   */
  async checkTarget(): Promise<void> {
    await this.server.retry(() => this.server.send([NOTHING]));
  }

  async #reopened(server: Connection): Promise<void> {
    await this.fence.raise(server);
    const facts = await factsOf(server, 'default');
    const isOther = facts.get('run_id') !== this.#runId;
    this.#runId = facts.get('run_id');
    // Another node of dle has all earlier writes too, unless it has no keys, and so belongs to a
    // new cluster.
    this.hasLostKeys ||= isOther && (!hasKeys(facts) || !facts.has('dle_version'));
  }

  /** Copies or verifies all keys of a source, and then looks for keys that only the target has. */
  async all(batches: AsyncIterable<Batch>, isRepeated = false): Promise<void> {
    const begunAt = performance.now();
    const seen = (await this.isEmpty()) ? undefined : new KeySet();
    await this.#inLanes(batches, async (lane, batch) => {
      if (this.#options.verifies) await this.#verify(lane, batch);
      else if (isRepeated) await this.#putAgain(lane, batch);
      else await this.#put(lane, batch);
      for (const { key, deadline } of seen === undefined ? [] : batch.entries) {
        // Also count a key that has just expired in the source as seen, because the target may keep
        // it a moment longer.
        if (deadline > begunAt) seen!.add(batch.database, key);
      }
    });
    if (seen === undefined) return;
    await this.#listTarget(async (database, keys) => {
      const extra = keys.filter((key) => !seen.has(database, key));
      if (this.#options.deletes) this.#report.deleted += await this.#lanes[0]!.writer.delete(extra);
      for (const key of this.#options.deletes ? [] : extra) {
        if (!isDraft(key)) this.#report.fault(ONLY_IN_TARGET, 1, database, key);
      }
      return true;
    });
  }

  /** Writes keys that have changed since `all`. */
  async again(batches: AsyncIterable<Batch> | Iterable<Batch>): Promise<void> {
    await this.#inLanes(batches, (lane, batch) => this.#putAgain(lane, batch));
  }

  /** Compares keys that have changed since `all`, and reports those that differ for this reason. */
  async check(batches: AsyncIterable<Batch>, reason: string): Promise<void> {
    await this.#inLanes(batches, async ({ reader }, { database, entries }) => {
      for (const key of (await differences(entries, reader)).keys()) {
        this.#report.fault(reason, 1, database, key);
      }
    });
  }

  /** Deletes the keys that are copied from one database of the source, or from all. */
  async clear(only?: number): Promise<void> {
    await this.#listTarget(async (database, keys) => {
      if (database === (only ?? database)) await this.#lanes[0]!.writer.delete(keys);
      return true;
    });
  }

  /** Whether the target has no key where the copy writes. */
  async isEmpty(): Promise<boolean> {
    let isEmpty = true;
    await this.#listTarget(async (_database, keys) => (isEmpty = keys.length === 0));
    return isEmpty;
  }

  /** Returns the databases of the source whose counterparts in the target may have keys. */
  async databases(): Promise<readonly number[]> {
    const { scope } = this.#options;
    const all = scope.databases ?? (await this.server.retry(() => databasesOf(this.server)));
    return all.filter((database) => targetOf(scope, database) !== undefined);
  }

  /**
   * Lists the keys of the target page by page, until `visit` returns false. `visit` gets the number
   * of the database in the source.
   */
  async #listTarget(visit: (database: number, keys: Words) => Promise<boolean>): Promise<void> {
    const { server, reader } = this.#lanes[0]!;
    for (const database of await this.databases()) {
      const goesOn = await server.retry(async () => {
        await server.select(targetOf(this.#options.scope, database)!);
        for await (const keys of reader.pages()) {
          this.#options.stop.throwIfAborted();
          if (!(await visit(database, keys))) return false;
        }
        return true;
      });
      if (!goesOn) return;
    }
  }

  async #inLanes(
    batches: AsyncIterable<Batch> | Iterable<Batch>,
    work: (lane: Lane, batch: Batch) => Promise<void>,
  ): Promise<void> {
    const running = this.#lanes.map(() => Promise.resolve());
    let turn = 0;
    try {
      for await (const batch of batches) {
        this.#options.stop.throwIfAborted();
        const at = turn++ % running.length;
        const lane = this.#lanes[at]!;
        await running[at];
        running[at] = lane.server.retry(async () => {
          await lane.server.select(targetOf(this.#options.scope, batch.database)!);
          await work(lane, batch);
        });
        // Prevent an unhandled rejection. The promise is awaited when its lane is needed again.
        running[at].catch(() => {});
        if (batch.entries.some(({ value }) => typeof value === 'function')) await running[at];
      }
    } finally {
      await Promise.allSettled(running);
      // A failure of the target takes precedence, because a failure of the source may be transient.
      await Promise.all(running);
    }
  }

  async #put({ writer, reader }: Lane, { database, entries }: Batch): Promise<void> {
    const outcomes = await writer.put(entries);
    const kept = entries.filter((_, at) => outcomes[at] === 'kept');
    const differing = await differences(kept, reader);
    for (const [at, entry] of entries.entries()) this.#report.add(database, entry, outcomes[at]!);
    for (const key of differing.keys()) {
      this.#report.fault(KEPT_DIFFERS, 1, database, key);
    }
  }

  async #putAgain({ writer }: Lane, { database, entries }: Batch): Promise<void> {
    for (const [at, outcome] of (await writer.put(entries)).entries()) {
      if (outcome instanceof Refused) this.#report.refuse(database, entries[at]!.key, outcome);
    }
  }

  async #verify({ reader }: Lane, { database, entries }: Batch): Promise<void> {
    const differing = await differences(entries, reader);
    for (const entry of entries) {
      const difference = differing.get(entry.key);
      const alike = hasPassed(entry.deadline) ? 'gone' : 'equal';
      const outcome = typeof difference === 'string' ? { difference } : (difference ?? alike);
      this.#report.add(database, entry, outcome);
    }
  }
}
