import type { Clock } from '@dle/common';
import type { LogStore } from '@dle/storage';
import { thresholds } from '../../base/shared/thresholds.js';
import type { KeyCounts } from '../records/key-counts.js';
import { type ChangeCursor, Changes } from './changes.js';

/** The open replica of the node. */
export interface FeedSource {
  readonly store: Pick<LogStore, 'log' | 'appliedIndex' | 'apply' | 'cold'>;
  /** Is told by the store which keys are added and deleted. */
  readonly counts?: Pick<KeyCounts, 'count' | 'applied'> | undefined;
  /** Keeps more of the log for a subscriber that is far behind. */
  readonly retention?: { watched(revision: number): void } | undefined;
}

/**
 * The stream of changes that this node applies, for counts, watches, waiting calls and Redis
 * clients. An entry is decoded once, as it is applied, and all subscribers that keep up share the
 * result. A subscriber that is behind reads from the log. The feed outlives a replaced replica.
 */
export class ChangeFeed {
  readonly #clock: Clock;
  #source: FeedSource | undefined;
  #listeners = new Set<() => void>();
  #isAnnouncing = false;
  /** The changes that the listeners are about to hear of. */
  #next: Changes | undefined;
  /** The changes that the listeners were last notified of. */
  #latest: Changes | undefined;

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /** Undefined while the node has no open store. */
  get source(): FeedSource | undefined {
    return this.#source;
  }

  set source(source: FeedSource | undefined) {
    this.#source = source;
    this.#next = undefined;
    this.#latest = undefined;
    this.#announceSoon();
  }

  get isAwaited(): boolean {
    return this.#listeners.size > 0;
  }

  /** Lets the store apply the entries up to `index`. */
  apply(index: number): void {
    const { store, counts } = this.#source!;
    if (this.#listeners.size > 0 && index > store.appliedIndex) {
      try {
        this.#decode(store, index);
      } catch {
        // The error is ignored: the store reports damage itself, and subscribers meet it when they
        // read.
        this.#next = undefined;
      }
    }
    store.apply(index, undefined, counts?.count);
    counts?.applied(index);
    this.#announceSoon();
  }

  /** Calls `listener` once, soon after the next entries are applied or the store is replaced. */
  awaitChanges(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /**
   * Returns the first changes after the revision `after`, at most up to `last`.
   *
   * @throws DleError if the log lacks these entries, or cannot read them
   */
  read(after: number, last: number): ChangeCursor {
    const latest = this.#latest;
    if (latest && latest.after <= after && after < latest.through && latest.through <= last) {
      return latest.from(after);
    }
    const { log } = this.#source!.store;
    const changes = new Changes(after);
    const to = endOfRead(log, after + 1, last, thresholds.feedReadBytes);
    log.entries.visit(after + 1, to, (batch, ...part) => changes.add(batch.slice(...part)));
    return changes.from(after);
  }

  /**
   * Prefetches the entries for which `read` would wait, or returns undefined if there are none. The
   * caller must then `read` without loading again, because an unreadable entry stays cold forever.
   */
  load(after: number, last: number): Promise<void> | undefined {
    const { log, cold } = this.#source!.store;
    if (log.entries.isInMemory(after + 1)) return undefined;
    const to = endOfRead(log, after + 1, last, thresholds.feedReadBytes);
    return cold.loadEntries(log.entries, after + 1, to);
  }

  #decode(store: FeedSource['store'], index: number): void {
    const { log, appliedIndex } = store;
    const after = this.#next?.after ?? appliedIndex;
    const isKept = bytesBetween(log, after + 1, index) <= thresholds.feedReadBytes;
    const changes = isKept ? (this.#next ?? new Changes(after)) : undefined;
    this.#next = changes;
    if (changes === undefined) return;
    log.entries.visit(appliedIndex + 1, index, (batch, first, last) => {
      changes.add(batch.slice(first, last));
    });
  }

  /**
   * Notifies the listeners later in this turn, because entries are applied while Raft handles an
   * event.
   */
  #announceSoon(): void {
    if (this.#listeners.size === 0) this.#latest = undefined;
    if (this.#listeners.size === 0 || this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    this.#clock.defer(this.#announce);
  }

  readonly #announce = (): void => {
    const listeners = this.#listeners;
    this.#listeners = new Set();
    this.#isAnnouncing = false;
    this.#latest = this.#next;
    this.#next = undefined;
    for (const listener of listeners) listener();
  };
}

type Log = Pick<LogStore['log'], 'bytesFrom'>;

/** Returns the entry at which a read that starts at `from` reaches `bytes`, or else `last`. */
export function endOfRead(log: Log, from: number, last: number, bytes: number): number {
  return lowest(from, last, (to) => bytesBetween(log, from, to) >= bytes);
}

/**
 * Binary search: returns the lowest number from `low` to `high` for which `test` is true, or
 * `high`. If `test` is true for a number, it must be true for all higher ones.
 */
export function lowest(low: number, high: number, test: (number: number) => boolean): number {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (test(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}

function bytesBetween(log: Log, from: number, to: number): number {
  return log.bytesFrom(from) - log.bytesFrom(to + 1);
}
