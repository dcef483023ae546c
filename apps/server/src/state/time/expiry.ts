import { isDleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import type { DiskWaits } from '../../base/shared/disk-waits.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { UpkeepPace } from '../../base/shared/upkeep-pace.js';
import { type Batch, EntryDraft, evaluated, type Write } from '../records/batch.js';
import type { KeyCounts } from '../records/key-counts.js';
import { addEvents, type KeyEvent } from '../records/key-events.js';
import {
  collectionIn,
  decodeLifetime,
  isDue,
  keyIndexOf,
  lifetimeRecord,
} from '../records/lifetime-records.js';
import {
  CLOCK_NAMES,
  type ClockName,
  type Deadline,
  deadlineIn,
  deadlinesFrom,
  dueIn,
  lifetimeKey,
  type Moment,
} from '../records/system-keys.js';
import { dropPages } from '../redis-values/collections.js';
import { endString } from '../redis-values/strings.js';
import type { ClusterClock } from './cluster-clock.js';
import type { Lifetimes } from './lifetimes.js';

/**
 * One entry that deletes expired keys reads about this many bytes. Each key's record is read, to
 * check that it holds the value that expires.
 */
const MAX_READ_BYTES: number = 16 * 1024 * 1024;
/** One entry waits for about this many cold records, because reads of expired keys wait for it. */
const MAX_COLD_RECORDS = 32;

export interface ExpiryComponents {
  readonly store: LogStore;
  readonly disk: DiskWaits;
  readonly clock: ClusterClock;
  readonly lifetimes: Lifetimes;
  readonly counts: Pick<KeyCounts, 'deadlines'>;
  readonly push: (write: Write) => void;
}

/** A time of the leader. Keys with a deadline up to it have expired for good. */
export interface SettledTime {
  readonly time: Moment;
  /** Whether some of these keys are not deleted yet. */
  readonly hasBacklog: boolean;
}

/** Deletes expired keys. Runs on the leader. */
export class Expiry {
  readonly #components: ExpiryComponents;
  /** Lower bounds for the next deadlines. `Infinity` if there are no deadlines. */
  #nextDue: Record<ClockName, number> = { slow: 0, real: 0 };
  /** All earlier deadlines are deleted. Starting here avoids reading their tombstones again. */
  #deletedUpTo: Record<ClockName, number> = { slow: 0, real: 0 };
  #round: Promise<SettledTime> | undefined;
  /** The due deadlines that the last round has left out, because too many records were cold. */
  #unloaded: Uint8Array[] = [];
  #isReviewing = false;
  readonly #pace: UpkeepPace;
  /** The number of keys that the running round has deleted. */
  #expired = 0;
  #hasBacklog = false;

  constructor(components: ExpiryComponents) {
    this.#components = components;
    this.#pace = new UpkeepPace(() => components.counts.deadlines);
  }

  startLeading(): void {
    this.#nextDue = { slow: 0, real: 0 };
    this.#deletedUpTo = { slow: 0, real: 0 };
  }

  /** To be called when a deadline was written to the log. */
  deadlineSet({ clock, due }: Pick<Deadline, 'clock' | 'due'>): void {
    this.#nextDue[clock] = Math.min(this.#nextDue[clock], due);
  }

  /** Whether no stored key has expired at `now`. */
  isIdle(now: Moment): boolean {
    const { slow, real } = this.#nextDue;
    return this.#round === undefined && slow > now.slow && real > now.real;
  }

  /**
   * Deletes all expired keys, and writes a stamp if other keys have deadlines. After a failure, the
   * next call tries again.
   */
  async review(signal: AbortSignal): Promise<void> {
    const { clock } = this.#components;
    if (this.#isReviewing) return;
    this.#isReviewing = true;
    try {
      while (!this.isIdle(clock.now()) && !signal.aborted) {
        await this.#joinRound(signal);
        // No read waits between two rounds, so the records for a full entry are loaded here.
        if (this.#unloaded.length > 0) await this.#load(this.#unloaded, Number.POSITIVE_INFINITY);
      }
      const hasDeadlines = Object.values(this.#nextDue).some(Number.isFinite);
      if (hasDeadlines && clock.needsStamp) await this.#stamp();
    } finally {
      this.#isReviewing = false;
    }
  }

  /**
   * Resolves with a time, no earlier than this call, up to which keys have expired for good. It
   * waits for one round of deletes at most. If more keys have expired, a stamp keeps any later
   * leader from going back before that time.
   */
  async settle(signal: AbortSignal): Promise<SettledTime> {
    // A running round read the clock before this call, so it is only awaited, and its error
    // ignored.
    if (this.#round !== undefined) await this.#round.catch(() => {});
    const time = this.#components.clock.now();
    return this.isIdle(time) ? { time, hasBacklog: false } : this.#joinRound(signal);
  }

  #joinRound(signal: AbortSignal): Promise<SettledTime> {
    this.#round ??= this.#runRound(signal).finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  async #runRound(signal: AbortSignal): Promise<SettledTime> {
    const time = this.#components.clock.now();
    const isBehind = (clock: ClockName): boolean => this.#nextDue[clock] <= time[clock];
    if (!this.#hasBacklog) this.#pace.begin(thresholds.expiredKeys);
    this.#hasBacklog = false;
    this.#expired = 0;
    for (const clock of CLOCK_NAMES) {
      if (isBehind(clock)) await this.#deleteSome(clock, time, signal);
    }
    signal.throwIfAborted();
    const hasBacklog = CLOCK_NAMES.some(isBehind);
    // A full disk refuses the stamp, but the deletes must continue.
    if (hasBacklog) await this.#stamp().catch(ignoreFullDisk);
    this.#pace.deleted(this.#expired);
    this.#hasBacklog = hasBacklog;
    return { time, hasBacklog };
  }

  async #deleteSome(clock: ClockName, now: Moment, signal: AbortSignal): Promise<void> {
    const before = this.#nextDue[clock];
    this.#nextDue[clock] = Number.POSITIVE_INFINITY;
    try {
      // After this empty write, all earlier deadlines are applied and found by `keys`.
      // `deadlineSet` reports later ones.
      await this.#write(() => {});
      const most = this.#pace.size;
      const listed = await this.#list(clock, now[clock], most + 1, signal);
      const due = listed.slice(0, most).filter((key) => dueIn(key, 0) <= now[clock]);
      await this.#load(due, MAX_COLD_RECORDS);
      const done = await this.#expireAll(due, now);
      // A node that has stepped down may not have applied the deletes yet.
      signal.throwIfAborted();
      if (done > 0) this.#deletedUpTo[clock] = deadlineIn(due[done - 1]!).due;
      const next = listed[done];
      if (next !== undefined) this.deadlineSet(deadlineIn(next));
    } catch (thrown) {
      this.deadlineSet({ clock, due: before });
      throw thrown;
    }
  }

  /**
   * Queues all entries at once, so that later writes of clients wait for them. Returns how many of
   * the first deadlines are handled.
   */
  async #expireAll(due: readonly Uint8Array[], now: Moment): Promise<number> {
    let done = due.length;
    const writes: Promise<void>[] = [];
    for (let from = 0; from < due.length; from += thresholds.expiredKeys) {
      const part = due.slice(from, from + thresholds.expiredKeys);
      const evaluate = (batch: Batch): void => {
        const count = this.#expire(batch, part, now);
        if (count < part.length) done = Math.min(done, from + count);
      };
      writes.push(this.#write(evaluate));
    }
    await Promise.all(writes);
    return done;
  }

  /** Returns the first deadlines that are due at `time`, and the next one after them. */
  async #list(
    clock: ClockName,
    time: number,
    limit: number,
    signal: AbortSignal,
  ): Promise<Uint8Array[]> {
    const { gte, lt } = deadlinesFrom({ clock, due: this.#deletedUpTo[clock] });
    const listed: Uint8Array[] = [];
    for await (const key of this.#components.store.keys({ gte, lt: lt!, limit, signal })) {
      listed.push(key);
      if (dueIn(key, 0) > time) break;
    }
    return listed;
  }

  /**
   * Prefetches the cold records of the first deadlines, and cuts the other deadlines off the list.
   */
  #load(deadlines: Uint8Array[], maxRecords: number): Promise<void> | undefined {
    const { disk } = this.#components;
    const { cold } = disk;
    let count = 0;
    while (count < deadlines.length && cold.missing.size < maxRecords) {
      const deadline = deadlines[count++]!;
      const { key } = deadlineIn(deadline);
      for (const one of [deadline, lifetimeKey(key), key]) cold.expect(one, true);
    }
    this.#unloaded = deadlines.splice(count);
    return disk.loadMissing();
  }

  /** Resolves when the write is committed, and also applied if this node still leads. */
  #write(evaluate: (batch: Batch) => void): Promise<void> {
    return evaluated(this.#components.push, evaluate);
  }

  /**
   * Adds an entry for the first of the deadlines, which deletes the expired keys and files the
   * prolonged ones anew. Returns how many deadlines it has handled.
   */
  #expire(batch: Batch, deadlines: readonly Uint8Array[], now: Moment): number {
    const { lifetimes } = this.#components;
    const { state } = batch;
    const draft = new EntryDraft();
    const keys: Uint8Array[] = [];
    const prolonged = new Set<string>();
    let [done, bytes] = [0, 0];
    for (; done < deadlines.length && bytes < MAX_READ_BYTES; done++) {
      const deadline = deadlines[done]!;
      // The key was deleted, or has another deadline.
      if (!state.has(deadline)) continue;
      const { clock, due, key } = deadlineIn(deadline);
      const record = lifetimeRecord(state, key);
      const lifetime = record && decodeLifetime(record.value);
      const own = lifetime && 'due' in lifetime && lifetime.clock === clock ? lifetime : undefined;
      if (own === undefined || (own.filedAt === undefined && own.due !== due)) {
        draft.delete(deadline);
        continue;
      }
      if (own.filedAt !== undefined) {
        // After a full disk, the key can have a second record, which the next entry handles.
        if (prolonged.has(latin1(key))) break;
        prolonged.add(latin1(key));
      }
      if (isDue(own, now)) {
        if (due !== own.due && due !== own.filedAt) draft.delete(deadline);
        keys.push(key);
        bytes += state.locate(key)?.value.length ?? 0;
      } else {
        draft.delete(deadline);
        lifetimes.refile(batch, draft, key, own);
      }
    }
    deleteExpired(lifetimes, batch, draft, keys);
    if (!draft.isEmpty) batch.add(draft);
    this.#expired += keys.length;
    return done;
  }

  #stamp(): Promise<void> {
    return this.#write((batch) => this.#components.lifetimes.stamp(batch));
  }
}

function ignoreFullDisk(thrown: unknown): void {
  if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
}

/**
 * Adds the deletes of keys whose deadline is over, with their lifetimes and the event `expired`.
 * A key whose value is newer than its lifetime stays.
 */
export function deleteExpired(
  lifetimes: Lifetimes,
  batch: Batch,
  draft: EntryDraft,
  keys: readonly Uint8Array[],
): void {
  const events: KeyEvent[] = [];
  for (const key of keys) {
    const record = lifetimeRecord(batch.state, key)!;
    endString(batch, draft, key, record);
    lifetimes.replace(draft, key, record, undefined);
    const collection = collectionIn(record.value);
    if (collection !== undefined) dropPages(batch, draft, collection);
    // If a later plain put has replaced the value, the key does not expire.
    const isSame = batch.state.locate(key)?.index === keyIndexOf(record);
    if (!isSame) continue;
    draft.delete(key);
    events.push({ name: 'expired', key });
  }
  if (events.length === 0) return;
  addEvents(batch, draft, events);
  lifetimes.countExpired(draft, events.length);
}
