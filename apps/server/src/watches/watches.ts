import { DleError, EMPTY_BYTES, type Random } from '@dle/common';
import { type KeyBounds, MAX_WAIT_MS, type RevisionGroup, type WatchRequest } from '@dle/protocol';
import type { LogStore } from '@dle/storage';
import type { EntryBatch } from '@dle/storage/internal';
import { inTurns, type TurnComponents } from '../waiting/in-turns.js';
import { type LongPolls, type PollKind, SWEEP_MS } from '../waiting/long-polls.js';
import { Poll, type SettlePoll } from './poll.js';
import { PollGroup } from './poll-group.js';
import { type HistoryStore, StringHistory } from './string-history.js';

/** Bytes of entries that one scan reads. This takes a few milliseconds. */
const SCAN_BYTES = 512 * 1024;

/**
 * A poll is answered without a change when the log has grown by this part of its size, and by at
 * least this number of bytes. The client then continues from a revision that will not be purged
 * soon.
 */
const OUTDATED_PART = 1 / 4;
const MIN_OUTDATED_BYTES = 1024 * 1024;

export interface WatchesComponents extends TurnComponents {
  readonly random: Random;
  readonly store: Pick<LogStore, 'appliedIndex'> & HistoryStore;
  readonly polls: LongPolls;
  /** The entries that take effect together. Default: none. */
  readonly groups?: { between(first: number, last: number): readonly RevisionGroup[] };
  /** Keeps more of the log for a watch that is far behind. */
  readonly retention?:
    | { readonly commonBytes: number; watched(revision: number): void }
    | undefined;
}

type Query = Omit<WatchRequest, 'op'>;

/**
 * Answers watches from the log. A watch is a series of long polls. Each poll asks for the changes
 * in a range after a revision, and the node keeps no state between two polls. One scan of new
 * entries serves all waiting polls.
 */
export class Watches {
  readonly #components: WatchesComponents;
  /** Polls that join a group in the next round of scans. */
  readonly #arrived = new Set<Poll>();
  /** Polls that have seen all entries up to `#position`. */
  readonly #synced: PollGroup;
  #position = 0;
  /** Polls that are at most `SCAN_BYTES` behind `#position`. */
  readonly #near: PollGroup;
  /** Polls that are further behind. They need several scans. */
  readonly #behind: PollGroup;
  readonly #watches: PollKind<Poll> = {
    name: 'watches',
    advice: 'watch one larger range instead of many small ones',
    isLeadersOnly: false,
    expire: (poll) => {
      // A scan that has paused is about to answer it.
      if (poll.hasChanges) return;
      if (this.#synced.remove(poll)) poll.position = Math.max(poll.position, this.#position);
      poll.answer(poll.position, EMPTY_BYTES);
    },
    fail: (poll, error) => poll.fail(error),
  };
  /** The polls of `awaitChange`, which must not take the place of watches. */
  readonly #changes: PollKind<Poll> = { ...this.#watches, name: 'changes' };
  readonly #history: StringHistory;
  readonly #entryListeners = new Set<() => void>();
  /** The groups at the beginning of a scan. The log may purge them while it pauses. */
  #scannedGroups: readonly RevisionGroup[] | undefined;
  /** Whether a round of scans is scheduled or running. */
  #isScanning = false;
  /** The result of `#outdatedRevision`, until more entries are applied. */
  #outdated: number | undefined;
  readonly #isOutdated = (after: number): boolean => {
    this.#outdated ??= this.#outdatedRevision();
    return after < this.#outdated;
  };

  constructor(components: WatchesComponents) {
    this.#components = components;
    this.#history = new StringHistory(components.store);
    this.#synced = new PollGroup(components);
    this.#near = new PollGroup(components);
    this.#behind = new PollGroup(components);
  }

  /** Number of polls that have not been answered. */
  get size(): number {
    return this.#arrived.size + this.#synced.size + this.#near.size + this.#behind.size;
  }

  /**
   * Calls `settle` with the changes after the revision `after`. It waits for the first change, for
   * `waitMs` at most. `isGone` says whether the client has stopped waiting. `maxPolls`: the limit of
   * waiting polls.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_OVERLOADED`, `DLE_UNAVAILABLE`
   */
  poll(query: Query, isGone: () => boolean, settle: SettlePoll, maxPolls?: number): void {
    this.#poll(this.#watches, query, isGone, settle, maxPolls);
    this.#components.retention?.watched(query.after);
  }

  /** Calls `changed` once: after the next change in `range`, after `MAX_WAIT_MS`, or on failure. */
  awaitChange(range: KeyBounds, changed: () => void): void {
    const { clock, store } = this.#components;
    try {
      const query = { range, after: store.appliedIndex, waitMs: MAX_WAIT_MS };
      this.#poll(this.#changes, query, () => false, changed);
    } catch {
      clock.setTimer(changed, SWEEP_MS);
    }
  }

  /** Calls `applied` once, soon after the next entries are applied, however often it was added. */
  awaitEntries(applied: () => void): void {
    this.#entryListeners.add(applied);
  }

  #poll(
    kind: PollKind<Poll>,
    { range, after, waitMs }: Query,
    isGone: () => boolean,
    settle: SettlePoll,
    maxPolls?: number,
  ): void {
    const { clock, polls } = this.#components;
    const poll = new Poll({
      range,
      after,
      deadline: clock.now() + waitMs,
      isGone,
      isOutdated: this.#isOutdated,
      settle: (error, answer) => {
        polls.remove(poll);
        this.#arrived.delete(poll);
        for (const group of [this.#synced, this.#near, this.#behind]) group.remove(poll);
        const groups = answer && this.#groupsBetween(after + 1, answer.through);
        settle(error, groups?.length ? { ...answer!, groups } : answer);
      },
    });
    polls.add(kind, poll, maxPolls);
    this.#arrived.add(poll);
    this.#schedule();
  }

  #groupsBetween(from: number, to: number): readonly RevisionGroup[] | undefined {
    const all = this.#scannedGroups ?? this.#components.groups?.between(from, to);
    return all?.filter(({ first, last }) => last >= from && first <= to);
  }

  /** To be called when more entries have been applied. */
  applied(): void {
    this.#outdated = undefined;
    if (this.size > 0) this.#schedule();
    if (this.#entryListeners.size === 0) return;
    for (const listener of this.#entryListeners) this.#components.clock.defer(listener);
    this.#entryListeners.clear();
  }

  #schedule(): void {
    if (this.#isScanning) return;
    this.#isScanning = true;
    this.#components.clock.defer(() => inTurns(this.#components, this.#scanAll()));
  }

  /** Scans once for each group. */
  *#scanAll(): Generator<void> {
    const { store } = this.#components;
    if (this.#synced.size === 0) this.#position = store.appliedIndex;
    else this.#position = yield* this.#scan(this.#synced, this.#position, store.appliedIndex);
    for (const poll of [...this.#arrived]) {
      if (this.#arrived.delete(poll)) this.#place(poll);
      yield;
    }
    yield* this.#advance(this.#behind);
    yield* this.#advance(this.#near);
    this.#isScanning = false;
    const isBehind = this.#synced.size > 0 && this.#position < store.appliedIndex;
    if (isBehind || this.size > this.#synced.size) this.#schedule();
  }

  /** Scans once from the lowest position. Polls that the scan reaches move on with it. */
  *#advance(group: PollGroup): Generator<void> {
    if (group.size === 0) return;
    const to = yield* this.#scan(group, group.lowestPosition, this.#position);
    const isMoving = this.#groupAt(to) !== group;
    for (const poll of group) {
      if (poll.position > to) continue;
      poll.position = to;
      if (!isMoving) continue;
      group.remove(poll);
      this.#place(poll);
      yield;
    }
  }

  /** Adds a poll to the group for its position, or answers it if it need not wait. */
  #place(poll: Poll): void {
    const group = this.#groupAt(poll.position);
    const isOver = group === this.#synced && poll.deadline <= this.#components.clock.now();
    if (isOver) poll.answer(poll.position, EMPTY_BYTES);
    else group.add(poll);
  }

  /**
   * Scans some entries after `from`, at most up to `last`, and answers the polls that have changes
   * there. Returns the revision that it has reached.
   */
  *#scan(group: PollGroup, from: number, last: number): Generator<void, number> {
    const { log } = this.#components.store;
    const start = Math.max(from + 1, log.firstIndex);
    const to = this.#scanEnd(from, last);
    const batches: EntryBatch[] = [];
    this.#scannedGroups = this.#components.groups?.between(0, log.lastIndex);
    try {
      if (start <= to) {
        log.entries.visit(start, to, (batch, ...part) => batches.push(batch.slice(...part)));
      }
      // The log may have purged entries that some polls have not seen.
      for (const poll of start > from + 1 ? group : []) {
        const position = Math.max(poll.position, from);
        if (position + 1 < start) poll.fail(historyGone(position, start));
        yield;
      }
      if (start <= to) return yield* group.scan(batches, this.#history);
    } catch (thrown) {
      for (const poll of group) poll.fail(DleError.from(thrown));
    } finally {
      this.#scannedGroups = undefined;
    }
    return to;
  }

  /** Polls that ask for changes after a lower revision than this are answered without a change. */
  #outdatedRevision(): number {
    const { log } = this.#components.store;
    const first = log.firstIndex - 1;
    // The watch may have to continue at a member with a shorter log.
    const { commonBytes = Number.POSITIVE_INFINITY } = this.#components.retention ?? {};
    const kept = Math.min(this.#bytesAfter(first), commonBytes);
    const bytes = Math.max(MIN_OUTDATED_BYTES, kept * OUTDATED_PART);
    return lowest(first, log.lastIndex, (index) => this.#bytesAfter(index) <= bytes);
  }

  #groupAt(position: number): PollGroup {
    if (position >= this.#position) return this.#synced;
    if (position + 1 < this.#components.store.log.firstIndex) return this.#behind;
    const bytes = this.#bytesAfter(position) - this.#bytesAfter(this.#position);
    return bytes <= SCAN_BYTES ? this.#near : this.#behind;
  }

  /** Returns the last index of a scan that begins after `from`. It is at most `last`. */
  #scanEnd(from: number, last: number): number {
    const start = Math.max(from, this.#components.store.log.firstIndex - 1);
    if (start >= last) return last;
    const rest = this.#bytesAfter(start) - SCAN_BYTES;
    return lowest(start + 1, last, (index) => this.#bytesAfter(index) <= rest);
  }

  /** Returns the size of the entries after the one at `index`. */
  #bytesAfter(index: number): number {
    return this.#components.store.log.bytesFrom(index + 1);
  }
}

/**
 * Binary search: returns the lowest number from `low` to `high` for which `test` is true, or `high`.
 * If `test` is true for a number, it must be true for all higher ones.
 */
function lowest(low: number, high: number, test: (number: number) => boolean): number {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (test(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}

function historyGone(after: number, firstIndex: number): DleError {
  const message =
    `the changes after revision ${after} are gone: the log of this node begins at ${firstIndex}. ` +
    'Read the current state, and watch from its revision';
  return new DleError('DLE_HISTORY_GONE', message, { details: { after, first: firstIndex } });
}

/**
 * Returns the error for a watch after a revision that the cluster does not have. `last`: the newest
 * revision of the cluster.
 */
export function historyReplaced(after: number, last: number): DleError {
  const message =
    `there is no revision ${after}: the newest revision of this cluster is ${last}. The cluster may ` +
    'have been created again. Read the current state, and watch from its revision';
  return new DleError('DLE_HISTORY_GONE', message, { details: { after, last } });
}
