import { type KeyBounds, MAX_WAIT_MS, type WatchRequest } from '@dle/client/protocol';
import { type Clock, DleError, type Random } from '@dle/common';
import type { LogStore } from '@dle/storage';
import { unavailable } from '../shared/errors.js';
import { WaitingCalls } from '../shared/waiting-calls.js';
import { Poll, type SettlePoll } from './poll.js';
import { PollGroup } from './poll-group.js';

/** Bytes of entries that one scan reads. This takes a few milliseconds. */
const SCAN_BYTES = 512 * 1024;

/** Time between two checks for polls that have waited long enough, in milliseconds. */
const REVIEW_MS = 500;

/**
 * A poll is answered without a change when the log has grown by this part of its size, and by at
 * least this number of bytes. The client then continues from a revision that will not be purged
 * soon.
 */
const OUTDATED_PART = 1 / 4;
const MIN_OUTDATED_BYTES = 1024 * 1024;

export interface WatchesComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly store: Pick<LogStore, 'log' | 'appliedIndex'>;
  /** Whether this node leads, or hears from a leader. */
  readonly hasLeader: () => boolean;
}

/**
 * Answers watches from the log. A watch is a series of long polls. Each poll asks for the changes
 * in a range after a revision, and the node keeps no state between two polls. One scan of new
 * entries serves all waiting polls.
 */
export class Watches {
  readonly #components: WatchesComponents;
  readonly #polls = new Set<Poll>();
  /** Polls that have seen all entries up to `#position`. */
  readonly #synced: PollGroup;
  #position = 0;
  /** Polls that are at most `SCAN_BYTES` behind `#position`. */
  readonly #near: PollGroup;
  /** Polls that are further behind. They need several scans. */
  readonly #behind: PollGroup;
  readonly #waiting = new WaitingCalls(
    'watches',
    'watch one larger range instead of many small ones',
  );
  /** The polls of `awaitChange`, which must not take the place of watches. */
  readonly #awaited = new WaitingCalls('changes');
  #isScheduled = false;
  #cancelReview: (() => void) | undefined;
  /** The last review has found no leader. */
  #hadNoLeader = false;
  #closed: DleError | undefined;

  constructor(components: WatchesComponents) {
    this.#components = components;
    this.#synced = new PollGroup(components);
    this.#near = new PollGroup(components);
    this.#behind = new PollGroup(components);
  }

  /** Number of polls that have not been answered. */
  get size(): number {
    return this.#polls.size;
  }

  /**
   * Calls `settle` with the changes after the revision `after`. It waits for the first change, for
   * `waitMs` at most. `isGone` says whether the client has stopped waiting.
   *
   * @throws DleError `DLE_HISTORY_GONE`, `DLE_LIMIT`, `DLE_OVERLOADED`, `DLE_UNAVAILABLE`
   */
  poll(request: Omit<WatchRequest, 'op'>, isGone: () => boolean, settle: SettlePoll): void {
    this.#poll(request, isGone, settle, this.#waiting);
  }

  /** Calls `changed` once: after the next change in `range`, after `MAX_WAIT_MS`, or on failure. */
  awaitChange(range: KeyBounds, changed: () => void): void {
    const { clock, store } = this.#components;
    try {
      const query = { range, after: store.appliedIndex, waitMs: MAX_WAIT_MS };
      this.#poll(query, () => false, changed, this.#awaited);
    } catch {
      clock.setTimer(changed, REVIEW_MS);
    }
  }

  #poll(
    { range, after, waitMs }: Omit<WatchRequest, 'op'>,
    isGone: () => boolean,
    settle: SettlePoll,
    waiting: WaitingCalls,
  ): void {
    const { clock, store, hasLeader } = this.#components;
    if (this.#closed !== undefined) throw this.#closed;
    if (!hasLeader()) throw noLeader();
    if (after + 1 < store.log.firstIndex) throw historyGone(after, store.log.firstIndex);
    const bytes = range.gte.length + (range.lt?.length ?? 0);
    waiting.add(bytes);
    const poll = new Poll({
      range,
      after,
      until: clock.now() + waitMs,
      isGone,
      settle: (error, answer) => {
        this.#polls.delete(poll);
        waiting.remove(bytes);
        settle(error, answer);
      },
    });
    this.#polls.add(poll);
    if (this.#synced.size === 0) this.#position = store.appliedIndex;
    (this.#isNear(after) ? this.#near : this.#behind).add(poll);
    this.#schedule();
    this.#cancelReview ??= clock.setTimer(() => this.#review(), REVIEW_MS);
  }

  /** To be called when more entries have been applied. */
  applied(): void {
    if (this.#polls.size > 0) this.#schedule();
  }

  /** Fails all polls, and all later ones, with `error`. */
  close(error: DleError): void {
    this.#closed ??= error;
    this.#cancelReview?.();
    for (const group of this.#groups) group.failAll(this.#closed);
  }

  get #groups(): readonly PollGroup[] {
    return [this.#synced, this.#near, this.#behind];
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#components.clock.defer(() => this.#scanNext());
  }

  #scanNext(): void {
    this.#isScheduled = false;
    if (this.#closed !== undefined) return;
    const { appliedIndex } = this.#components.store;
    const to = this.#synced.size === 0 ? appliedIndex : this.#scanEnd(this.#position, appliedIndex);
    this.#scan(this.#synced, this.#position, to);
    this.#position = to;
    this.#advanceBehind();
    this.#advanceNear();
    if (to < appliedIndex || this.#behind.size > 0) this.#schedule();
  }

  /** Scans once from the lowest position. Polls that the scan reaches move on with it. */
  #advanceBehind(): void {
    if (this.#behind.size === 0) return;
    const from = this.#behind.lowestPosition;
    const to = this.#scanEnd(from, this.#position);
    this.#scan(this.#behind, from, to);
    const isNear = this.#isNear(to);
    for (const poll of this.#behind) {
      if (poll.position > to) continue;
      poll.position = to;
      if (isNear) this.#behind.moveTo(this.#near, poll);
    }
  }

  /** Scans up to `#position`. Polls without a change then become synced. */
  #advanceNear(): void {
    if (this.#near.size === 0) return;
    this.#scan(this.#near, this.#near.lowestPosition, this.#position);
    const now = this.#components.clock.now();
    for (const poll of this.#near) {
      poll.position = Math.max(poll.position, this.#position);
      if (poll.until <= now) this.#near.answerUnchanged(poll);
      else this.#near.moveTo(this.#synced, poll);
    }
  }

  /** Scans the entries after `from`, up to `to`, and answers the polls that have changes there. */
  #scan(group: PollGroup, from: number, to: number): void {
    const { log } = this.#components.store;
    if (group.size === 0 || from >= to) return;
    const start = Math.max(from + 1, log.firstIndex);
    if (start > from + 1) {
      // The log has purged entries that these polls have not seen.
      for (const poll of group) {
        const position = Math.max(poll.position, from);
        if (position + 1 < start) group.fail(poll, historyGone(position, start));
      }
    }
    try {
      if (start <= to) log.entries.visit(start, to, (...part) => group.scan(...part));
      group.answerChanged(to);
    } catch (thrown) {
      group.failAll(DleError.from(thrown));
    }
  }

  #review(): void {
    const { clock, hasLeader } = this.#components;
    const hadNoLeader = this.#hadNoLeader;
    this.#hadNoLeader = !hasLeader();
    // Polls fail at the second review without a leader. Most elections are over by then.
    if (hadNoLeader && this.#hadNoLeader) {
      for (const group of this.#groups) group.failAll(noLeader());
    }
    const now = clock.now();
    const outdated = this.#outdatedRevision();
    for (const group of this.#groups) {
      // An answer may start the next poll at once. That one waits for the next review.
      for (const poll of [...group]) {
        const { after, until, isGone } = poll;
        if (until > now && after >= outdated && !isGone()) continue;
        if (group === this.#synced) poll.position = Math.max(poll.position, this.#position);
        group.answerUnchanged(poll);
      }
    }
    const isIdle = this.#polls.size === 0;
    this.#cancelReview = isIdle ? undefined : clock.setTimer(() => this.#review(), REVIEW_MS);
  }

  /** Polls that ask for changes after a lower revision than this are answered without a change. */
  #outdatedRevision(): number {
    const { log } = this.#components.store;
    const first = log.firstIndex - 1;
    const bytes = Math.max(MIN_OUTDATED_BYTES, this.#bytesAfter(first) * OUTDATED_PART);
    return lowest(first, log.lastIndex, (index) => this.#bytesAfter(index) <= bytes);
  }

  #isNear(position: number): boolean {
    if (position >= this.#position) return true;
    return this.#bytesAfter(position) - this.#bytesAfter(this.#position) <= SCAN_BYTES;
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

function noLeader(): DleError {
  return unavailable(
    'this node hears no leader and may miss changes; try again, or ask another node',
  );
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
