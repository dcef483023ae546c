import { type Clock, DleError, toText } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import type { Operation, QueueCounts } from '@dle/protocol';
import {
  decodeJob,
  freeAtIn,
  idOf,
  MAX_PRIORITY,
  positionIn,
  serialIn,
  serialOf,
  sortable,
} from '@dle/protocol/internal';
import { KEY_WORK } from '../../base/shared/work-meter.js';
import type { RequestKeys } from '../keyspace/request-keys.js';
import type { KeyCounts } from '../records/key-counts.js';
import { IndexedQueue, isQueueKey } from '../records/queue-index.js';

/** An `append` to such a key would add a job. */
const APPENDED_JOB = /^queue\/[^/]+\/(?:ready|held\/timer-\w+)\/\d$/;

export interface JobsComponents {
  readonly clock: Clock;
  readonly counts: KeyCounts;
  /** Returns the applied keys, which the index of the queues describes. */
  readonly appliedKeys: () => RequestKeys;
}

/** What the operations of one transaction share. */
export interface JobsEvaluation {
  readonly keys: RequestKeys;
  /** Index of the entry of the transaction. */
  readonly index: number;
  /** How many jobs the transaction has added. */
  added: number;
}

/**
 * Evaluates the operations on queues. Each may throw `DLE_UNAVAILABLE` while the node is still
 * counting its keys after a start.
 */
export class Jobs {
  readonly #components: JobsComponents;

  constructor(components: JobsComponents) {
    this.#components = components;
  }

  /** Adds a job. Returns its id, or false if the id is taken. */
  put(
    { queue: name, position: given, id, delayMs, value }: Extract<Operation, { type: 'putJob' }>,
    evaluation: JobsEvaluation,
  ): string | false {
    const { keys } = evaluation;
    const queue = this.#components.counts.queues.open(name);
    const idKey = id === '' ? undefined : Buffer.from(queue.keys.id(id));
    if (idKey !== undefined && this.#isTaken(keys, idKey)) return false;
    const position = given.length === 1 ? given + nextSerial(queue, evaluation) : given;
    if (idKey !== undefined) keys.put(idKey, Buffer.from(position));
    if (delayMs === 0) keys.put(Buffer.from(queue.keys.ready + position), value);
    else {
      const dueAt = Math.ceil(timeOfDayOn(this.#components.clock) + delayMs);
      keys.put(Buffer.from(queue.keys.delayed(dueAt, position)), value);
      keys.put(Buffer.from(queue.keys.dueOf(position.slice(1))), Buffer.from(String(dueAt)));
    }
    return id || idOf({}, position);
  }

  /**
   * Finds a job by its id in the applied state. Returns its key, and the keys to read it from.
   * Returns false if only a scan can find it: the key of its id is empty, and the job may come from
   * a dump.
   */
  find(
    name: string,
    id: string,
    { work }: RequestKeys,
  ): { key: Uint8Array; keys: RequestKeys } | undefined | false {
    const queue = this.#components.counts.queues.get(name);
    if (queue === undefined) return undefined;
    const keys = this.#components.appliedKeys();
    const taken = keys.stored(Buffer.from(queue.keys.id(id)));
    const isOld = taken?.value.length === 0 && taken.lifetime === undefined;
    const ownSerial = isOld ? sortable(taken.index) : taken && toText(taken.value)?.slice(1);
    for (const serial of [ownSerial, serialIn(id)]) {
      for (const text of serial === undefined ? [] : possibleKeys(queue, keys, serial)) {
        const key = Buffer.from(text);
        const found = keys.get(key);
        work.spend(KEY_WORK + (found?.value.length ?? 0));
        if (found && idOf(decodeJob(found.value), positionIn(text)) === id) return { key, keys };
      }
    }
    return isOld ? false : undefined;
  }

  /** Returns the counts of one queue, or of all if `name` is empty. */
  count(name: string, { work }: RequestKeys): QueueCounts[] {
    const { queues } = this.#components.counts;
    if (name !== '') return [(queues.get(name) ?? new IndexedQueue(name)).report()];
    const all = queues.report();
    work.spend(all.length * KEY_WORK);
    return all;
  }

  /**
   * Whether the id of a job is taken. The key of a finished job also stores when its id becomes
   * free, because a dump can lose the time to live.
   */
  #isTaken(keys: RequestKeys, idKey: Uint8Array): boolean {
    const found = keys.get(idKey);
    if (found === undefined || found.lifetime !== undefined) return found !== undefined;
    const freeAt = freeAtIn(toText(found.value) ?? '');
    return freeAt === undefined || freeAt > timeOfDayOn(this.#components.clock);
  }
}

/**
 * Refuses an `append` that would add a job. Its serial number could be that of a job from a dump,
 * which it would replace later.
 *
 * @throws DleError `DLE_UNSUPPORTED`
 */
export function refuseAppendedJob(start: Uint8Array): void {
  if (!isQueueKey(start) || !APPENDED_JOB.test(toText(start) ?? '')) return;
  const message = 'this client is too old to add jobs: upgrade the package dle in the application';
  throw new DleError('DLE_UNSUPPORTED', message);
}

/**
 * Returns the serial number for a new job. It is the revision, unless jobs from a dump have higher
 * numbers.
 */
function nextSerial(queue: IndexedQueue, evaluation: JobsEvaluation): string {
  if (queue.highest < evaluation.index) return serialOf(evaluation.index, evaluation.added++);
  return serialOf(++queue.highest, 0);
}

/** Returns each key that the job with this serial number can have. */
function possibleKeys(queue: IndexedQueue, keys: RequestKeys, serial: string): string[] {
  const layout = queue.keys;
  const holder = queue.holders.get(serial);
  const due = keys.get(Buffer.from(layout.dueOf(serial)));
  const starts = [layout.ready, layout.failed];
  if (holder !== undefined) starts.push(layout.heldBy(holder.name));
  if (due !== undefined) starts.push(layout.delayed(Number(toText(due.value)), ''));
  return starts.flatMap((start) =>
    Array.from({ length: MAX_PRIORITY + 1 }, (_, rank) => `${start}${rank}${serial}`),
  );
}
