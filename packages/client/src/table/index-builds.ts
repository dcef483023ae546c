import { DleError, isDleError, toBytes, toText } from '@dle/common';
import { untilAborted } from '@dle/common/internal';
import { keyOf } from '../base/bytes.js';
import type { CallLimits, CallOptions } from '../base/client-options.js';
import { describeDuration } from '../base/duration.js';
import { readEntry } from '../kv/reads.js';
import type { Fact, Workspace } from '../kv/workspace.js';
import { closedError } from '../sessions/shared-session.js';
import {
  type Definition,
  encodeDefinition,
  type IndexDefinition,
  withState,
} from './definition.js';
import { type Batch, type Checked, checkEntries, checkRecords, readBatch } from './index-checks.js';
import { RecordWrites } from './record-writes.js';
import type { StoredTable } from './stored-table.js';

/** A build that another process has not advanced for this time is continued, in milliseconds. */
const POLL_MS = 250;
/** The number of duplicates that an error names. */
const NAMED_DUPLICATES = 10;

/** An index of a table. */
export interface IndexStatus extends IndexDefinition {
  /** The number of records that a build has passed. Undefined unless the state is `building`. */
  readonly records: number | undefined;
}

/** What `verify` or `rebuild` has found in an index. */
export interface IndexReport {
  readonly name: string;
  /** The number of records in the table. */
  readonly records: number;
  /** The number of records that lacked their entry. */
  readonly missing: number;
  /** The number of entries that belonged to no record. */
  readonly stale: number;
  /** The keys of records with the same values in a unique index, in pairs, and at most ten. */
  readonly duplicates: readonly string[];
}

/** How far a build is. It has its own key, so that its batches do not conflict with writers. */
interface Progress {
  /** The last key that it has passed, without the prefix of the records. */
  readonly after?: string;
  readonly records: number;
}

/** Builds, checks and drops the indexes of a table, in batches beside its writes. */
export class IndexBuilds {
  readonly writes: RecordWrites;
  readonly #table: StoredTable;
  readonly #running = new Map<string, Promise<void>>();
  readonly #listeners = new Set<(status: IndexStatus) => void>();

  constructor(table: StoredTable) {
    this.#table = table;
    this.writes = new RecordWrites(table, (name, limits) => this.ready(name, limits));
  }

  /** Builds the given indexes that are not whole yet, in the background. */
  start(): void {
    const { given, definition, components, keys } = this.#table;
    for (const { name } of given.indexes) {
      if (this.#table.indexIn(definition, name).state === 'ready') continue;
      this.ready(name, undefined).catch((thrown: unknown) => {
        if (components.calls.refusesWrites) return;
        const why = DleError.from(thrown).message;
        components.calls.components.warn(
          `the index "${name}" of "${keys.name}" is not built: ${why}`,
        );
      });
    }
  }

  /** Resolves when the index is whole. Only a `timeoutMs` that is given limits the wait. */
  async ready(
    name: string,
    options: CallOptions | undefined,
    onProgress?: (status: IndexStatus) => void,
  ): Promise<void> {
    const { calls } = this.#table.components;
    const { timeoutMs, signal } = calls.limits(options);
    let build = this.#running.get(name);
    if (build === undefined) {
      build = this.#build(name).finally(() => this.#running.delete(name));
      this.#running.set(name, build);
    }
    const listener = (status: IndexStatus) => status.name === name && onProgress?.(status);
    const { promise: late, reject } = Promise.withResolvers<never>();
    const cancel =
      options?.timeoutMs === undefined
        ? undefined
        : calls.components.clock.setTimer(() => reject(this.#late(name, timeoutMs)), timeoutMs);
    this.#listeners.add(listener);
    try {
      await untilAborted(signal, Promise.race([build, late]));
    } catch (thrown) {
      throw signal?.aborted === true ? closedError(false, signal) : thrown;
    } finally {
      cancel?.();
      this.#listeners.delete(listener);
    }
  }

  async status(options: CallOptions | undefined): Promise<IndexStatus[]> {
    const { indexes } = await this.#table.reload(options);
    const limits = this.#table.components.calls.limits(options);
    return Promise.all(
      indexes.map(async (index) => {
        const isBuilding = index.state === 'building';
        const fact = isBuilding ? await this.#readProgress(index.name, limits) : undefined;
        return { ...index, records: fact && progressIn(fact).records };
      }),
    );
  }

  /** Compares an index with the records, and makes it right if `repairs`. */
  async check(name: string, repairs: boolean, limits: CallLimits): Promise<IndexReport> {
    const [table, { writes }] = [this.#table, this];
    const all = async (check: typeof checkRecords): Promise<Checked> => {
      let sum: Checked = { last: undefined, keys: 0, faults: 0, duplicates: [] };
      for (;;) {
        const batch: Batch = { table, writes, index: name, after: sum.last, repairs, limits };
        const one = await this.#run((workspace) => check(workspace, batch), limits).catch(
          async (thrown: unknown) => {
            // The definition has changed under a read.
            if (!isDleError(thrown, 'DLE_CONFLICT')) throw thrown;
            await table.reload(limits);
          },
        );
        if (one === undefined) continue;
        if (one.last === undefined) return sum;
        const duplicates = [...sum.duplicates, ...one.duplicates].slice(0, NAMED_DUPLICATES);
        sum = { ...one, keys: sum.keys + one.keys, faults: sum.faults + one.faults, duplicates };
      }
    };
    // A stale entry may stand in the place of a missing one.
    const { faults: stale } = await all(checkEntries);
    const { keys: records, faults: missing, duplicates } = await all(checkRecords);
    return { name, records, missing, stale, duplicates };
  }

  /** Drops an index. If the call is interrupted, the next one or a new index of its name goes on. */
  async drop(name: string, isResumed: boolean, limits: CallLimits): Promise<void> {
    const table = this.#table;
    const { keys } = table;
    let mayBegin = !isResumed;
    const step = async (workspace: Workspace): Promise<boolean> => {
      const definition = table.definitionIn(workspace);
      const state = definition.indexes.find((one) => one.name === name)?.state;
      if (state === undefined || (state !== 'dropping' && !mayBegin)) return false;
      const store = (next: 'dropping' | undefined): void =>
        this.#store(workspace, withState(definition, name, next));
      if (state !== 'dropping') {
        store('dropping');
        return true;
      }
      const entries = await readBatch({ table, after: undefined, limits }, keys.entries(name));
      for (const { key } of entries) workspace.cell(key).del();
      if (entries.length > 0) return true;
      workspace.cell(keyOf(keys.progress(name))).del();
      store(undefined);
      return false;
    };
    while (await this.#run(step, limits)) mayBegin = false;
    await table.reload(limits);
  }

  async #build(name: string): Promise<void> {
    const table = this.#table;
    const { calls } = table.components;
    const { keepAlive, pool, clock } = calls.components;
    const limits = calls.limits(undefined);
    let [seen, seenAt] = [0, clock.now()];
    for (;;) {
      if (calls.refusesWrites) throw closedError(true, undefined);
      const index = table.indexIn(await table.reload(limits), name);
      if (index.state === 'ready') return;
      const progress = await this.#readProgress(name, limits);
      this.#report({ ...index, records: progressIn(progress).records });
      if (progress.revision === seen) {
        try {
          const step = (workspace: Workspace) => this.#advance(workspace, name, progress, limits);
          const { result, revision } = await table.components.transactor.run(step, limits);
          if (result) {
            seen = revision;
            continue;
          }
        } catch (thrown) {
          // A program that may only read waits as long as another one makes progress.
          const mayWait = clock.now() - seenAt < limits.timeoutMs;
          if (!isDleError(thrown, 'DLE_FORBIDDEN') || !mayWait) throw thrown;
        }
      } else [seen, seenAt] = [progress.revision, clock.now()];
      await keepAlive.hold(pool.closing.wait(POLL_MS, undefined));
    }
  }

  /** Adds the entries of the next batch. Returns false if another process has come first. */
  async #advance(
    workspace: Workspace,
    name: string,
    progress: Fact,
    limits: CallLimits,
  ): Promise<boolean> {
    const table = this.#table;
    const { keys } = table;
    const definition = table.definitionIn(workspace);
    const cell = workspace.assume(workspace.cell(keyOf(keys.progress(name))), progress);
    const isOwn = cell.fact!.revision === progress.revision;
    if (!isOwn || table.indexIn(definition, name).state === 'ready') return false;
    cell.read();
    const before = progressIn(progress);
    const after = before.after === undefined ? undefined : keyOf(keys.records + before.after);
    const found = await checkRecords(workspace, {
      table,
      writes: this.writes,
      index: name,
      after,
      repairs: true,
      limits,
    });
    if (found.duplicates.length > 0) {
      const named = found.duplicates.slice(0, NAMED_DUPLICATES).join('; ');
      const message = `table "${keys.name}": these records have the same values in the unique index "${name}": ${named}. Change or delete one of each pair`;
      throw new DleError('DLE_DUPLICATE', message, { details: { table: keys.name, index: name } });
    }
    if (found.last === undefined) {
      cell.del();
      this.#store(workspace, withState(definition, name, 'ready'));
    } else {
      const last = Buffer.from(found.last).toString().slice(keys.records.length);
      const next: Progress = { after: last, records: before.records + found.keys };
      cell.put(toBytes(JSON.stringify(next)), 'unlimited');
    }
    return true;
  }

  #report(status: IndexStatus): void {
    for (const listener of this.#listeners) {
      try {
        listener(status);
      } catch (thrown) {
        this.#table.components.calls.components.warn(`onProgress has thrown: ${String(thrown)}`);
      }
    }
  }

  #store(workspace: Workspace, definition: Definition): void {
    workspace.cell(this.#table.definitionKey).put(encodeDefinition(definition), 'unlimited');
  }

  #readProgress(name: string, limits: CallLimits): Promise<Fact> {
    return readEntry(this.#table.components.calls, keyOf(this.#table.keys.progress(name)), limits);
  }

  async #run<Result>(
    work: (workspace: Workspace) => Promise<Result>,
    limits: CallLimits,
  ): Promise<Result> {
    return (await this.#table.components.transactor.run(work, limits)).result;
  }

  #late(name: string, timeoutMs: number): DleError {
    const message = `table "${this.#table.keys.name}": the index "${name}" was not whole within ${describeDuration(timeoutMs)}; its build goes on`;
    return new DleError('DLE_TIMEOUT', message, { retryable: true });
  }
}

function progressIn({ value }: Fact): Progress {
  return value === undefined ? { records: 0 } : JSON.parse(toText(value)!);
}
