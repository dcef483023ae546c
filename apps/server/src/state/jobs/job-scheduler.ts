import { type Clock, MAX_VALUE_BYTES, toText } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import { decodeJob, isPosition, positionIn, stalledJob, WORKER } from '@dle/protocol/internal';
import type { LogStore } from '@dle/storage';
import { thresholds } from '../../base/shared/thresholds.js';
import type { RehearseOnKeys } from '../keyspace/rehearsal.js';
import type { RequestKeys, RequestKeysOf } from '../keyspace/request-keys.js';
import { type Batch, EntryDraft, type Write } from '../records/batch.js';
import type { KeyCounts } from '../records/key-counts.js';
import type { IndexedQueue } from '../records/queue-index.js';

/**
 * One review makes at most this many jobs of a queue ready, and checks at most this many of its
 * owners.
 */
const MAX_PER_REVIEW = 10_000;
/** A log entry takes no further jobs once it exceeds this size. */
const MAX_ENTRY_BYTES: number = 1024 * 1024;
/** Number of queues that are reviewed at the same time. */
const QUEUES_AT_ONCE = 16;

export interface JobSchedulerComponents {
  readonly clock: Clock;
  readonly store: LogStore;
  readonly counts: KeyCounts;
  readonly requestKeysOf: RequestKeysOf;
  readonly rehearse: RehearseOnKeys;
  readonly appliedKeys: () => RequestKeys;
  readonly push: (write: Write) => void;
}

/**
 * A planned change of one job. It checks its own preconditions, because the state may have changed
 * since it was planned.
 */
interface Move {
  /**
   * The position of the job. Moves run in this order, so that workers take the jobs in order even
   * if the moves fill several entries.
   */
  readonly position: string;
  readonly run: (keys: RequestKeys) => void;
}

/**
 * Makes jobs ready: those that are due, and those whose owner is gone. Runs on the leader, so no
 * job depends on a worker.
 */
export class JobScheduler {
  readonly #components: JobSchedulerComponents;
  #isReviewing = false;

  constructor(components: JobSchedulerComponents) {
    this.#components = components;
  }

  /**
   * Makes all jobs ready that are due or have lost their owner. After a failure, the next call
   * tries again.
   */
  async review(signal: AbortSignal): Promise<void> {
    const { clock, counts } = this.#components;
    if (this.#isReviewing || !counts.isComplete) return;
    const now = timeOfDayOn(clock);
    const waiting = [...counts.queues.all].filter(
      ({ nextDueAt, unchecked }) => nextDueAt <= now || unchecked.size > 0,
    );
    const next = waiting.values();
    const work = async (): Promise<void> => {
      for (const queue of next) if (!signal.aborted) await this.#reviewQueue(queue, now, signal);
    };
    if (waiting.length === 0) return;
    this.#isReviewing = true;
    const results = await Promise.allSettled(Array.from({ length: QUEUES_AT_ONCE }, work));
    this.#isReviewing = false;
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #reviewQueue(queue: IndexedQueue, now: number, signal: AbortSignal): Promise<void> {
    const from = queue.nextDueAt;
    try {
      const due = from <= now ? await this.#dueSteps(queue, now, signal) : [];
      const moves = due.concat(this.#orphanSteps(queue));
      moves.sort((one, other) => (one.position < other.position ? -1 : 1));
      for (let at = 0; at < moves.length;) at = await this.#write(moves, at);
    } catch (thrown) {
      queue.nextDueAt = Math.min(queue.nextDueAt, from);
      throw thrown;
    }
  }

  /**
   * Returns the moves for the delayed jobs that are due. The scan starts at `nextDueAt`, so that it
   * does not read the tombstones of earlier jobs again.
   */
  async #dueSteps(queue: IndexedQueue, now: number, signal: AbortSignal): Promise<Move[]> {
    const layout = queue.keys;
    const [gte, lt] = [layout.delayed(queue.nextDueAt, ''), `${layout.byTime}9`];
    // Reset it before the scan. The index of the queues lowers it again for jobs that are applied
    // meanwhile.
    queue.nextDueAt = Number.POSITIVE_INFINITY;
    const moves: Move[] = [];
    for await (const found of this.#components.store.keys({ gte, lt, signal })) {
      const text = toText(found) ?? '';
      const [dueAt = Number.NaN, position] = [layout.dueAtIn(text), positionIn(text)];
      if (!isPosition(position) || text !== layout.delayed(dueAt, position)) continue;
      if (dueAt > now || moves.length === MAX_PER_REVIEW) {
        queue.nextDueAt = Math.min(queue.nextDueAt, dueAt);
        break;
      }
      const run = (keys: RequestKeys): void => {
        const value = take(keys, text);
        if (value === undefined) return;
        keys.delete(Buffer.from(layout.dueOf(position.slice(1))));
        keys.put(Buffer.from(layout.ready + position), value);
      };
      moves.push({ position, run });
    }
    return moves;
  }

  /**
   * Returns the moves for the jobs whose owner is gone. Such an owner stays in `unchecked` until
   * its jobs have moved.
   */
  #orphanSteps(queue: IndexedQueue): Move[] {
    const applied = this.#components.appliedKeys();
    const moves: Move[] = [];
    let checked = 0;
    for (const owner of queue.unchecked) {
      if (++checked > MAX_PER_REVIEW) break;
      const key = Buffer.from(queue.keys.owner(owner.name));
      applied.work.beginCall();
      // Leave the key of a timer without a job alone, because it may belong to an application.
      const isIdleTimer = owner.jobs.size === 0 && !owner.name.startsWith(WORKER);
      if (isIdleTimer || isAlive(applied, key)) {
        queue.unchecked.delete(owner);
        continue;
      }
      if (owner.hasKey) {
        moves.push({ position: '', run: (keys) => isAlive(keys, key) || keys.delete(key) });
      }
      for (const position of owner.jobs) {
        const run = (keys: RequestKeys): void => {
          if (!isAlive(keys, key)) returnJob(keys, queue, owner.name, position);
        };
        moves.push({ position, run });
      }
    }
    return moves;
  }

  /**
   * Writes one log entry with the moves from `first` on. When it is applied, resolves with the
   * index of the first move that did not fit.
   */
  #write(moves: readonly Move[], first: number): Promise<number> {
    let at = first;
    const run = (keys: RequestKeys): void => {
      const end = Math.min(moves.length, first + thresholds.movedJobs);
      for (at = first; at < end && keys.bytes < MAX_ENTRY_BYTES; at++) moves[at]!.run(keys);
    };
    const rehearse = (round: number): void => this.#components.rehearse(round, run);
    const evaluate = (batch: Batch): void => {
      const keys = this.#components.requestKeysOf(batch.state);
      run(keys);
      keys.deleteExpired(batch);
      const draft = new EntryDraft();
      keys.write(batch, draft);
      if (!draft.isEmpty) batch.add(draft);
    };
    return new Promise((resolve, reject) => {
      const settle = (error: unknown): void => (error === undefined ? resolve(at) : reject(error));
      this.#components.push({ evaluate, rehearse, settle });
    });
  }
}

/**
 * Whether an owner is alive: its key exists, and ends with a session or a time to live. A key
 * without a lifetime comes from a dump, and would never end.
 */
function isAlive(keys: RequestKeys, ownerKey: Uint8Array): boolean {
  return keys.stored(ownerKey)?.lifetime !== undefined;
}

function returnJob(keys: RequestKeys, queue: IndexedQueue, owner: string, position: string): void {
  const held = take(keys, queue.keys.heldBy(owner) + position);
  if (held === undefined) return;
  const { state, value } = owner.startsWith(WORKER)
    ? stalledJob(decodeJob(held), owner)
    : ({ state: 'ready', value: held } as const);
  // Keep the old record if the new one is too large. Only a job that was stored with a plain `put`
  // can lack the room for its metadata.
  keys.put(
    Buffer.from(queue.keys[state] + position),
    value.length > MAX_VALUE_BYTES ? held : value,
  );
}

/** Deletes a key, and returns its value. */
function take(keys: RequestKeys, text: string): Uint8Array | undefined {
  const key = Buffer.from(text);
  const value = keys.stored(key)?.value;
  if (value !== undefined) keys.deleteListed(key);
  return value;
}
