import { assert, failedAssertion } from '@dle/common/internal';
import { isOnlyVoter, NO_MEMBERS, votersOf } from './configuration.js';
import { EntryGroups } from './entry-groups.js';
import { EntrySizes } from './entry-sizes.js';
import { TermRuns } from './term-runs.js';
import type { Configuration, EntryBatch, IndexedConfiguration, LogBase, NodeId } from './types.js';

/** The base of a log that starts with entry 1. */
export const NO_BASE: LogBase = { index: 0, term: 0, configuration: undefined };

/**
 * The terms, sizes and configurations of the log, without the content of the entries. It includes
 * entries that are not flushed yet; `WriteTracker` knows which ones are.
 */
export class LogView {
  readonly groups: EntryGroups = new EntryGroups();
  readonly #terms: TermRuns;
  readonly sizes: EntrySizes;
  /**
   * The configuration at the base and all later ones, in log order. When the last one is truncated,
   * the one before it is in force again.
   */
  readonly #configurations: IndexedConfiguration[] = [];
  /** The last index that was purged, or 0. Only its term is known. */
  baseIndex: number;
  lastIndex: number;
  /** The configuration in force: the last one in the log, committed or not. */
  configuration: IndexedConfiguration | undefined;
  /** The members of that configuration. */
  members: Configuration = NO_MEMBERS;
  /** Its voters, including the outgoing ones. */
  voters: readonly NodeId[] = [];

  constructor({ index, term, configuration }: LogBase, batches: Iterable<EntryBatch>) {
    this.baseIndex = index;
    this.lastIndex = index;
    this.#terms = new TermRuns(index, term);
    this.sizes = new EntrySizes(index);
    if (configuration !== undefined) this.#configure(configuration);
    for (const batch of batches) this.append(batch, batch.firstIndex);
  }

  get lastTerm(): number {
    return this.#terms.lastTerm;
  }

  /** Whether `id` is the only voter in all configurations of the log. */
  wasAlwaysOnlyVoter(id: NodeId): boolean {
    return (
      this.#configurations.length > 0 &&
      this.#configurations.every(({ configuration }) => isOnlyVoter(configuration, id))
    );
  }

  /** The members before the latest configuration. */
  get previousMembers(): Configuration {
    return this.#configurations.at(-2)?.configuration ?? NO_MEMBERS;
  }

  /** Returns the term of an entry in the log or of the base. */
  termAt(index: number): number {
    const isInLog = index >= this.baseIndex && index <= this.lastIndex;
    if (!isInLog) throw failedAssertion(`entry ${index} is not in the log`);
    return this.#terms.termAt(index);
  }

  /** Whether the log has this entry, or starts right after it. */
  hasEntry(index: number, term: number): boolean {
    return index >= this.baseIndex && index <= this.lastIndex && this.termAt(index) === term;
  }

  /** Returns the base of a log that starts after `index`. */
  baseAt(index: number): LogBase {
    const configuration = this.#configurations.findLast((one) => one.index <= index);
    return { index, term: this.termAt(index), configuration };
  }

  /** Removes the committed entries up to `index`. Returns the new base. */
  purge(index: number): LogBase {
    const base = this.baseAt(index);
    this.#terms.purge(index);
    this.sizes.purge(index);
    this.groups.purge(index);
    const kept = this.#configurations.indexOf(base.configuration!);
    if (kept > 0) this.#configurations.splice(0, kept);
    this.baseIndex = index;
    return base;
  }

  /** Appends the entries of a batch from `fromIndex` on, which must be `lastIndex + 1`. */
  append(batch: EntryBatch, fromIndex: number): void {
    if (fromIndex !== this.lastIndex + 1)
      throw failedAssertion(`entry ${fromIndex} cannot follow entry ${this.lastIndex}`);
    if (!(batch.firstIndex <= fromIndex))
      throw failedAssertion(`the batch starts after entry ${fromIndex}`);
    const end = batch.firstIndex + batch.count;
    if (fromIndex < end) {
      // Terms never fall, so the terms after the first entry of the last term need no lookup.
      const lastTerm = batch.termAt(end - 1);
      let term = 0;
      for (let index = fromIndex; index < end; index++) {
        if (term !== lastTerm) term = batch.termAt(index);
        this.appendOne(term, batch.bytesAt(index));
      }
    }
    if (batch.continued !== undefined) {
      for (const index of batch.continued) if (index >= fromIndex) this.groups.continueAfter(index);
    }
    for (const configuration of batch.configurations) {
      if (configuration.index < fromIndex) continue;
      const last = this.configuration?.index ?? 0;
      assert(
        configuration.index > last && configuration.index < end,
        'the configurations of a batch are out of order',
      );
      this.#configure(configuration);
    }
  }

  /** Appends an entry that is not a configuration. */
  appendOne(term: number, bytes: number): void {
    this.#terms.append(this.lastIndex + 1, term);
    this.sizes.append(bytes);
    this.lastIndex++;
  }

  /** Appends a configuration, which is in force at once. */
  appendConfiguration(term: number, bytes: number, configuration: Configuration): void {
    this.appendOne(term, bytes);
    this.#configure({ index: this.lastIndex, configuration });
  }

  /** Adds a configuration, if there is one, and puts the last one in force. */
  #configure(added?: IndexedConfiguration): void {
    if (added !== undefined) this.#configurations.push(added);
    this.configuration = this.#configurations.at(-1);
    this.members = this.configuration?.configuration ?? NO_MEMBERS;
    this.voters = votersOf(this.members);
  }

  /** Removes the entries from `index` on, with their configurations. */
  truncate(index: number): void {
    const isInLog = index > this.baseIndex && index <= this.lastIndex;
    assert(isInLog, `entry ${index} is not in the log`);
    this.#terms.truncate(index);
    this.sizes.truncate(index);
    this.groups.truncate(index);
    this.lastIndex = index - 1;
    while ((this.#configurations.at(-1)?.index ?? 0) >= index) this.#configurations.pop();
    this.#configure();
  }

  /**
   * Whether a log that ends with this entry is at least as up-to-date as this one (paper section
   * 5.4.1).
   */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /**
   * Returns the largest index up to `index` at which this log can match a log that has `term`
   * there. Terms never fall along a log, so entries of higher terms cannot match. The leader thus
   * needs at most one request per term. The result can be below the base.
   */
  lastPossibleMatch(index: number, term: number): number {
    return this.#terms.lastWithTermAtMost(Math.min(index, this.lastIndex), term);
  }

  bytesBetween(firstIndex: number, lastIndex: number): number {
    return this.sizes.through(lastIndex) - this.sizes.through(firstIndex - 1);
  }
}
