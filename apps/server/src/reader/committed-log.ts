import type { Configuration } from '@dle/raft';
import { decodeBaseState, LogBatch } from '@dle/raft/internal';
import type { LogStore } from '@dle/storage';

/**
 * Tells which entries of a read-only store are committed, and what they say about the members. The
 * only member of a cluster commits all that it has flushed, apart from an unfinished atomic entry
 * group, which the next leader replaces.
 */
export class CommittedLog {
  /** The newest configuration up to the last result of `commit`. */
  configuration: Configuration | undefined;
  readonly #store: LogStore;
  #committed: number;
  /** The terms of the entries behind `#committed` at which a group continues, by index. */
  readonly #continued = new Map<number, number>();

  constructor(store: LogStore) {
    this.#store = store;
    this.configuration = decodeBaseState(store.floor.state)?.configuration;
    this.#committed = store.floor.index;
  }

  /** Returns the commit index for a log that is flushed up to `flushed`. */
  commit(flushed: number): number {
    const { log, appliedIndex } = this.#store;
    const marked = log.entries.opaqueIndexes;
    let end = Math.max(flushed, appliedIndex);
    if ((marked.at(-1) ?? 0) > this.#committed) {
      while (end > this.#committed && this.#isContinued(end)) end--;
      for (const index of marked) {
        if (index <= this.#committed || index > end || this.#wasContinued(index)) continue;
        const [found] = this.#batchAt(index)?.configurations ?? [];
        this.configuration = found?.configuration ?? this.configuration;
      }
      for (const index of this.#continued.keys()) if (index <= end) this.#continued.delete(index);
    }
    this.#committed = end;
    return end;
  }

  #isContinued(index: number): boolean {
    const { log } = this.#store;
    if (this.#wasContinued(index)) return true;
    if (!log.entries.opaqueIndexes.includes(index) || !this.#batchAt(index)?.continued.length)
      return false;
    this.#continued.set(index, log.termAt(index));
    return true;
  }

  #wasContinued(index: number): boolean {
    return this.#continued.get(index) === this.#store.log.termAt(index);
  }

  #batchAt(index: number): LogBatch | undefined {
    const { entries } = this.#store.log;
    let found: LogBatch | undefined;
    if (entries.onlyBeginsTerm(index)) return undefined;
    entries.visit(index, index, (batch) => {
      found = new LogBatch(batch.slice(index, index));
    });
    return found;
  }
}
