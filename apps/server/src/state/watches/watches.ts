import { DleError, type Random } from '@dle/common';
import { EMPTY_BYTES, inTurns } from '@dle/common/internal';
import type { RevisionGroup, WatchRequest } from '@dle/protocol';
import type { LogStore } from '@dle/storage';
import type { LongPolls, PollKind } from '../../base/shared/long-polls.js';
import { MIN_SLICE_MS, type NodeTurns } from '../../base/shared/node-turns.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { type ChangeFeed, lowest } from '../feed/change-feed.js';
import type { Reading } from './log-puts.js';
import { Poll, type SettlePoll } from './poll.js';
import { PollSet } from './poll-set.js';
import { type HistoryStore, StringHistory } from './string-history.js';

/**
 * A poll is answered without a change when the log has grown by this fraction of its size, and by
 * at least this number of bytes. The client then continues from a revision that will not be purged
 * soon.
 */
const OUTDATED_PART = 1 / 4;
const MIN_OUTDATED_BYTES = 1024 * 1024;

export interface WatchesComponents extends NodeTurns {
  readonly random: Random;
  readonly store: Pick<LogStore, 'appliedIndex'> & HistoryStore;
  readonly polls: LongPolls;
  readonly feed: Pick<ChangeFeed, 'awaitChanges' | 'read' | 'load'>;
  /** Finds the atomic entry groups in a range of the log. By default there are none. */
  readonly groups?: { between(first: number, last: number): readonly RevisionGroup[] };
  /** Keeps more of the log for a watch that is far behind. */
  readonly retention?:
    | { readonly commonBytes: number; watched(revision: number): void }
    | undefined;
}

type Query = Omit<WatchRequest, 'op'>;

/**
 * Answers watches from the log. A watch is a series of long polls. Each poll asks for the changes
 * in a range after a revision, and the node keeps no state between two polls. One scan of the
 * feed serves all waiting polls.
 */
export class Watches {
  readonly #components: WatchesComponents;
  /** Polls that join a poll set in the next round of scans. */
  readonly #arrived = new Set<Poll>();
  /** Polls that have seen all entries up to `#position`. */
  readonly #synced: PollSet;
  #position = 0;
  /** Polls that are at most `thresholds.feedReadBytes` behind `#position`. */
  readonly #near: PollSet;
  /**
   * Near polls that have arrived while `#near` waits for the disk. They are scanned once without
   * those, and join them only if their own entries are cold too.
   */
  readonly #passing: PollSet;
  /** Polls that are further behind. They need several scans. */
  readonly #behind: PollSet;
  readonly #sets: readonly PollSet[];
  readonly #watches: PollKind<Poll> = {
    name: 'watches',
    advice: 'watch one larger range instead of many small ones',
    isLeadersOnly: false,
    expire: (poll) => {
      // A poll that already has changes belongs to a paused scan, which is about to answer it.
      if (poll.hasChanges) return;
      if (this.#synced.remove(poll)) poll.position = Math.max(poll.position, this.#position);
      poll.answer(poll.position, EMPTY_BYTES);
    },
    fail: (poll, error) => poll.fail(error),
  };
  readonly #history: StringHistory;
  /** The atomic entry groups when the running scan began. The log may purge them during a pause. */
  #scannedGroups: readonly RevisionGroup[] | undefined;
  /** Whether a round of scans is scheduled or running. */
  #isScanning = false;
  /** The result of `#outdatedRevision`, until more entries are applied. */
  #outdated = { appliedIndex: -1, revision: 0 };
  readonly #isOutdated = (after: number): boolean => {
    const { appliedIndex } = this.#components.store;
    if (this.#outdated.appliedIndex !== appliedIndex) {
      this.#outdated = { appliedIndex, revision: this.#outdatedRevision() };
    }
    return after < this.#outdated.revision;
  };

  constructor(components: WatchesComponents) {
    this.#components = components;
    this.#history = new StringHistory(components.store);
    this.#synced = new PollSet(components);
    this.#near = new PollSet(components);
    this.#passing = new PollSet(components);
    this.#behind = new PollSet(components);
    this.#sets = [this.#synced, this.#near, this.#passing, this.#behind];
  }

  /** Number of polls that have not been answered. */
  get size(): number {
    return this.#sets.reduce((sum, polls) => sum + polls.size, this.#arrived.size);
  }

  /**
   * Calls `settle` with the changes after the revision `after`. It waits for the first change, for
   * `waitMs` at most. `isGone` says whether the client has stopped waiting. `maxPolls`: the limit
   * of waiting polls.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_OVERLOADED`, `DLE_UNAVAILABLE`
   */
  poll(query: Query, isGone: () => boolean, settle: SettlePoll, maxPolls?: number): void {
    const { range, after, waitMs } = query;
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
        for (const polls of this.#sets) polls.remove(poll);
        const groups = answer && this.#groupsBetween(after + 1, answer.through);
        settle(error, groups?.length ? { ...answer!, groups } : answer);
      },
    });
    polls.add(this.#watches, poll, maxPolls);
    this.#components.retention?.watched(after);
    this.#arrived.add(poll);
    this.#schedule();
  }

  #groupsBetween(from: number, to: number): readonly RevisionGroup[] | undefined {
    const all = this.#scannedGroups ?? this.#components.groups?.between(from, to);
    return all?.filter(({ first, last }) => last >= from && first <= to);
  }

  #schedule(): void {
    if (this.#isScanning) return;
    this.#isScanning = true;
    this.#components.clock.defer(() => this.#beginScans());
  }

  readonly #applied = (): void => {
    if (!this.#isScanning && this.size > 0) this.#beginScans();
  };

  #beginScans(): void {
    this.#isScanning = true;
    void inTurns(this.#components, this.#scanAll(), MIN_SLICE_MS);
  }

  /** Runs one round of scans: one for the synced polls, then one for each set of lagging polls. */
  *#scanAll(): Reading {
    const { store } = this.#components;
    if (this.#synced.size === 0) this.#position = store.appliedIndex;
    else this.#position = yield* this.#scan(this.#synced, this.#position, store.appliedIndex);
    for (const poll of [...this.#arrived]) {
      if (this.#arrived.delete(poll)) this.#place(poll, true);
      yield;
    }
    yield* this.#advance(this.#behind);
    yield* this.#advance(this.#passing);
    this.#passing.load = undefined;
    yield* this.#advance(this.#near);
    this.#isScanning = false;
    const isBehind = canScan(this.#synced) && this.#position < store.appliedIndex;
    const hasWork =
      this.#arrived.size + this.#passing.size > 0 || canScan(this.#near) || canScan(this.#behind);
    if (isBehind || hasWork) this.#schedule();
    else if (this.size > 0) this.#components.feed.awaitChanges(this.#applied);
  }

  /**
   * Scans once from the lowest position of these polls, and advances those that the scan reaches.
   */
  *#advance(polls: PollSet): Reading {
    if (!canScan(polls)) return;
    const to = yield* this.#scan(polls, polls.lowestPosition, this.#position);
    const isMoving = this.#pollSetAt(to) !== polls;
    for (const poll of polls) {
      if (poll.position > to) continue;
      poll.position = to;
      if (!isMoving) continue;
      polls.remove(poll);
      this.#place(poll);
      yield;
    }
  }

  /** Adds a poll to the poll set for its position, or answers it if it need not wait. */
  #place(poll: Poll, isNew = false): void {
    let polls = this.#pollSetAt(poll.position);
    if (isNew && polls === this.#near && polls.load?.isDone === false) polls = this.#passing;
    const isOver = polls === this.#synced && poll.deadline <= this.#components.clock.now();
    if (isOver) poll.answer(poll.position, EMPTY_BYTES);
    else polls.add(poll);
  }

  /**
   * Scans some entries after `from`, at most up to `last`, and answers the polls that have changes
   * there. Returns the revision that the scan has reached. If the entries must first be read from
   * the disk, it returns `from`, so that the other sets of polls need not wait.
   */
  *#scan(polls: PollSet, from: number, last: number): Reading<number> {
    const { log } = this.#components.store;
    const start = Math.max(from + 1, log.firstIndex);
    this.#scannedGroups = this.#components.groups?.between(0, log.lastIndex);
    try {
      if (start <= last && this.#waitsForDisk(polls, start, last)) return from;
      const changes = start <= last ? this.#components.feed.read(start - 1, last) : undefined;
      // The log may have purged entries that some polls have not seen.
      for (const poll of start > from + 1 ? polls : []) {
        const position = Math.max(poll.position, from);
        if (position + 1 < start) poll.fail(historyGone(position, start));
        yield;
      }
      if (changes !== undefined) return yield* polls.scan(changes, this.#history);
    } catch (thrown) {
      for (const poll of polls) poll.fail(DleError.from(thrown));
    } finally {
      this.#scannedGroups = undefined;
    }
    return last;
  }

  #waitsForDisk(polls: PollSet, from: number, last: number): boolean {
    if (polls.load?.isDone === false) return true;
    const isLoaded = polls.load?.from === from;
    polls.load = undefined;
    const loaded = isLoaded ? undefined : this.#components.feed.load(from - 1, last);
    if (loaded !== undefined) this.#pause(polls, from, loaded);
    return loaded !== undefined;
  }

  /** Leaves these polls out of the rounds until `loaded` has resolved. */
  #pause(polls: PollSet, from: number, loaded: Promise<void>): void {
    const load = { from, isDone: false };
    polls.load = load;
    void loaded.then(() => {
      load.isDone = true;
      if (this.size > 0) this.#schedule();
    });
  }

  /** Returns the revision below which a poll is outdated, and is answered even without a change. */
  #outdatedRevision(): number {
    const { log } = this.#components.store;
    const first = log.firstIndex - 1;
    // Only the log that all members keep counts, because the watch may move to another member.
    const { commonBytes = Number.POSITIVE_INFINITY } = this.#components.retention ?? {};
    const kept = Math.min(this.#bytesAfter(first), commonBytes);
    const bytes = Math.max(MIN_OUTDATED_BYTES, kept * OUTDATED_PART);
    return lowest(first, log.lastIndex, (index) => this.#bytesAfter(index) <= bytes);
  }

  #pollSetAt(position: number): PollSet {
    if (position >= this.#position) return this.#synced;
    if (position + 1 < this.#components.store.log.firstIndex) return this.#behind;
    const bytes = this.#bytesAfter(position) - this.#bytesAfter(this.#position);
    return bytes <= thresholds.feedReadBytes ? this.#near : this.#behind;
  }

  /** Returns the size of the entries after the one at `index`. */
  #bytesAfter(index: number): number {
    return this.#components.store.log.bytesFrom(index + 1);
  }
}

function canScan(polls: PollSet): boolean {
  return polls.size > 0 && polls.load?.isDone !== false;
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
