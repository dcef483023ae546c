import { DleError, isDleError, toBytes } from '@dle/common';
import { assert, EMPTY_BYTES, takeLarge } from '@dle/common/internal';
import type { Floor, WriteNeed } from '@dle/storage';
import { EntryBatch, EntryBatchBuilder, type Log, Namespace } from '@dle/storage/internal';
import { isJoint, isValidConfiguration } from '../core/configuration.js';
import type {
  Configuration,
  EntryBatch as CoreBatch,
  IndexedConfiguration,
  LogBase,
  RecoveredState,
} from '../core/types.js';
import type { LogPort } from '../driver/ports.js';
import { decodeBaseState, encodeBaseState, encodeConfiguration } from './configuration-codec.js';
import { GroupProposal } from './group-proposal.js';
import { HardState } from './hard-state.js';
import { CONFIGURATION_KEY, LogBatch, NOOP_KEY } from './log-batch.js';
import type { LogProposal } from './log-proposal.js';

/** The part of `LogStore` that `RaftLog` uses. */
export interface RaftStore {
  readonly log: Log;
  readonly floor: Floor;
  setFloor(floor: Floor): Promise<void>;
  reserve(bytes: number, need: WriteNeed): void;
}

/** The transient errors of a purge. The log then stays as it is, and is purged another time. */
const TRANSIENT_CODES = ['DLE_DISK_FULL', 'DLE_IO', 'DLE_STORAGE_POISONED', 'DLE_CLOSED'] as const;

const NOOP = toBytes(NOOP_KEY);
const CONFIGURATION = toBytes(CONFIGURATION_KEY);
/** The term of the first configuration. Elections start with higher terms. */
const BOOTSTRAP_TERM = 1;

/**
 * The log of consensus, stored in the log of `@dle/storage`. Index and term of each entry are in
 * its records. Tickets are the sequence numbers of frames.
 */
export class RaftLog implements LogPort<LogProposal> {
  readonly #store: RaftStore;
  readonly #log: Log;
  #state: HardState;
  /** The base that is stored when the purge in progress has ended. */
  #nextBase: LogBase | undefined;
  /** The purge in progress. */
  #purging: Promise<void> | undefined;
  #failed: (error: DleError) => void = () => {};
  #stopListening: readonly (() => void)[] = [];

  constructor(store: RaftStore) {
    this.#store = store;
    this.#log = store.log;
    this.#state = new HardState(store.log);
  }

  /** Can be called again after an earlier node on this log has stopped. */
  async recover(): Promise<RecoveredState> {
    await this.#purging;
    this.#reserveForVote();
    const log = this.#log;
    this.#state = new HardState(log);
    const { term, vote, lostData } = this.#state;
    const base = this.#base;
    const lastTerm = log.lastIndex === base.index ? base.term : log.termAt(log.lastIndex);
    const entries: CoreBatch = {
      firstIndex: base.index + 1,
      count: log.lastIndex - base.index,
      termAt: (index) => log.termAt(index),
      bytesAt: (index) => log.bytesAt(index),
      ...(await this.#marksAfter(base.index)),
    };
    // After a failure in the middle of applying an atomic entry group, the stored commit index can
    // lie inside the group. The whole group is committed, so the index is raised to its end.
    let { commit } = log;
    for (const index of entries.continued!) if (index === commit) commit++;
    log.setCommit(commit);
    return {
      // The entry of `bootstrap` and the last entry of a snapshot can have a higher term than the
      // saved vote.
      term: Math.max(term, lastTerm),
      vote: lastTerm > term ? 0 : vote,
      // A node saves the term of a leader before it acknowledges anything, so with term 0 it has
      // promised nothing.
      restarted: term > 0,
      silentMs: log.takeTimeSinceLock(),
      commit,
      base,
      lostData,
      batches: entries.count === 0 ? [] : [entries],
    };
  }

  /** Returns the configuration in force: the last one in the log, committed or not. */
  async latestConfiguration(): Promise<IndexedConfiguration | undefined> {
    const base = this.#base;
    return (await this.#marksAfter(base.index)).configurations.at(-1) ?? base.configuration;
  }

  /** Returns the last index of the log, not counting an unfinished atomic entry group. */
  async lastWholeIndex(): Promise<number> {
    const { continued } = await this.#marksAfter(this.#base.index);
    let { lastIndex } = this.#log;
    while (continued.pop() === lastIndex) lastIndex--;
    return lastIndex;
  }

  /**
   * Writes the first configuration into an empty log. Resolves when it is durable. Call it only
   * when the cluster is created, never because the log is empty: a node with a wiped disk would
   * then vote under its old id, and could elect a leader that lacks committed entries.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT` for an invalid configuration.
   */
  async bootstrap(configuration: Configuration): Promise<void> {
    assert(this.#log.lastIndex === 0, 'only an empty log can be bootstrapped');
    if (!isValidConfiguration(configuration) || isJoint(configuration)) {
      const message = 'the first configuration must list at least one voter, in ascending order';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const entry = configurationEntry(configuration, 1, BOOTSTRAP_TERM);
    await this.#log.whenFlushed(this.#log.append(entry));
  }

  decode(bytes: Uint8Array): CoreBatch {
    return new LogBatch(EntryBatch.decode(bytes));
  }

  reserve(
    bytes: number,
    entries: CoreBatch | readonly LogProposal[] = [],
    isCommitted: boolean = false,
  ): void {
    try {
      this.#store.reserve(bytes, 'ordinary');
    } catch (thrown) {
      const need = isCommitted ? 'vital' : needOf(entries);
      if (!isDleError(thrown, 'DLE_DISK_FULL') || need === 'ordinary') throw thrown;
      this.#store.reserve(bytes, need);
    }
  }

  saveVote(term: number, vote: number, lostData: boolean): number {
    return this.#state.save(term, vote, lostData);
  }

  purge(base: LogBase): void {
    this.#nextBase = base;
    this.#purging ??= this.#raiseFloor();
  }

  /** Returns the floor that a store needs to start after `base`. */
  floorOf({ index, term, configuration }: LogBase): Floor {
    return { index, term, state: encodeBaseState(configuration) };
  }

  appendProposed(proposals: readonly LogProposal[], firstIndex: number, term: number): number {
    if (proposals[0] instanceof GroupProposal) return this.#appendGroup(proposals[0], term);
    let bytes = 0;
    for (const proposal of proposals) bytes += proposal.bytes;
    const builder = new EntryBatchBuilder(firstIndex, term, takeLarge(bytes) ?? bytes);
    for (const proposal of proposals) {
      proposal.write(builder);
      builder.endEntry();
    }
    return this.#log.append(builder.finish());
  }

  appendNoop(index: number, term: number, replaces: boolean = false): number {
    const builder = new EntryBatchBuilder(index, term);
    builder.opaque(Namespace.consensus, NOOP, EMPTY_BYTES);
    builder.endEntry();
    return this.#log.append(builder.finish(), { replaces });
  }

  appendConfiguration(configuration: Configuration, index: number, term: number): number {
    return this.#log.append(configurationEntry(configuration, index, term));
  }

  appendReceived(entries: CoreBatch, fromIndex: number, replaces: boolean): number {
    assert(entries instanceof LogBatch, 'the batch was not decoded by this log');
    const { stored } = entries;
    const rest =
      fromIndex === stored.firstIndex ? stored : stored.slice(fromIndex, stored.lastIndex);
    return this.#log.append(rest, { replaces });
  }

  setCommit(index: number): void {
    this.#log.setCommit(index);
  }

  read(fromIndex: number, toIndex: number): Uint8Array | Promise<Uint8Array> {
    const batch = this.#log.read(fromIndex, toIndex);
    return batch instanceof Promise ? batch.then(({ bytes }) => bytes) : batch.bytes;
  }

  listen(flushed: (ticket: number) => void, failed: (error: DleError) => void): void {
    // The listeners of an earlier node on this log, which has stopped, are removed.
    for (const end of this.#stopListening) end();
    this.#stopListening = [this.#log.onFlushed(flushed), this.#log.onFailed(failed)];
    this.#failed = failed;
  }

  /**
   * Reserves space for a first vote. After a torn write nothing is reserved. If all disks are full,
   * there would otherwise be no leader, and so no way to delete data.
   */
  #reserveForVote(): void {
    try {
      this.#store.reserve(0, 'vital');
    } catch {
      // The error is ignored here, because the first write reports it.
    }
  }

  get #base(): LogBase {
    const { index, term, state } = this.#store.floor;
    return { index, term, configuration: decodeBaseState(state) };
  }

  async #raiseFloor(): Promise<void> {
    for (;;) {
      const base = this.#nextBase;
      this.#nextBase = undefined;
      if (base === undefined) break;
      try {
        await this.#store.setFloor(this.floorOf(base));
      } catch (thrown) {
        // After a transient error, the entries stay until the next purge. If the log has failed, it
        // reports that itself.
        if (!isDleError(thrown, ...TRANSIENT_CODES)) this.#failed(DleError.from(thrown));
      }
    }
    this.#purging = undefined;
  }

  #appendGroup(group: GroupProposal, term: number): number {
    let ticket = 0;
    for (let piece = group.take(); piece !== undefined; piece = group.take()) {
      assert(piece.termAt(piece.firstIndex) === term, 'the group was made in another term');
      ticket = this.#log.append(piece);
    }
    return ticket;
  }

  /**
   * Returns the configurations, and the indexes at which a group continues, among the entries after
   * `base`.
   */
  async #marksAfter(base: number): Promise<Pick<LogBatch, 'configurations' | 'continued'>> {
    const marks: Pick<LogBatch, 'configurations' | 'continued'> = {
      configurations: [],
      continued: [],
    };
    for (const index of this.#log.entries.opaqueIndexes) {
      if (index <= base || this.#log.entries.onlyBeginsTerm(index)) continue;
      const { configurations, continued } = new LogBatch(await this.#log.read(index, index));
      marks.configurations.push(...configurations);
      marks.continued.push(...continued);
    }
    return marks;
  }
}

/**
 * Returns how much of the disk reserve these entries may use. Entries from the leader may use more
 * than new proposals, because the leader has already accepted them, and deletes may wait behind
 * them.
 */
function needOf(entries: CoreBatch | readonly LogProposal[]): WriteNeed {
  if (entries instanceof LogBatch) return entries.stored.deletesOnly ? 'vital' : 'promised';
  const givesBack =
    Array.isArray(entries) && entries.length > 0 && entries.every((one) => one.givesBack);
  return givesBack ? 'vital' : 'ordinary';
}

function configurationEntry(configuration: Configuration, index: number, term: number): EntryBatch {
  const builder = new EntryBatchBuilder(index, term);
  builder.opaque(Namespace.consensus, CONFIGURATION, encodeConfiguration(configuration));
  builder.endEntry();
  return builder.finish();
}
