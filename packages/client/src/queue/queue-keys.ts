import { concatBytes, DleError, type Random, toBytes, toText } from '@dle/common';
import { CLUSTER_CLOCK_LAG } from '@dle/protocol';

/** Maximum length of an error in a record, in characters. */
const MAX_ERROR_LENGTH = 200;
/** Ends the description of a job in its record. */
const LINE_FEED = 0x0a;

/** The beginnings of the names of owners. */
export const WORKER = 'worker-';
export const TIMER = 'timer-';

/** The stored value of a job. */
export interface JobRecord {
  /** The job itself, as the codec of the queue has encoded it. */
  readonly job: Uint8Array;
  /** The id that the application has chosen, if it has. */
  readonly id?: string;
  /** Number of failed attempts. The name is part of the stored format. */
  readonly tries?: number;
  /** Why the last attempt has failed. */
  readonly error?: string;
}

/**
 * The keys of a queue. Each job has a record, which moves between them. The last part of its key is
 * the position of the job: a digit for the priority, and the revision of `add`. So the first key is
 * the next job.
 *
 * - `ready/POSITION`: any worker may take the job
 * - `held/OWNER/POSITION`: its owner holds the job back: a worker or a timer
 * - `owner/OWNER`: exists as long as the worker has its session, or until the time is over
 * - `failed/POSITION`: the job has failed too often
 * - `id/ID`: exists while no other job can have this id
 */
export class QueueKeys {
  readonly ready: string;
  readonly held: string;
  readonly owners: string;
  readonly failed: string;
  /** Exists while workers take no jobs. */
  readonly paused: string;
  /** Name of the lock of the worker that requeues jobs without an owner. */
  readonly reaperLock: string;
  /** The beginning of all keys of the queue. */
  readonly start: string;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(name: string) {
    if (typeof name !== 'string' || name === '' || name.includes('/')) {
      const message = 'the name of a queue must be text without a slash';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.start = `queue/${name}/`;
    this.ready = `${this.start}ready/`;
    this.held = `${this.start}held/`;
    this.owners = `${this.start}owner/`;
    this.failed = `${this.start}failed/`;
    this.paused = `${this.start}paused`;
    this.reaperLock = `${this.start}keeper`;
  }

  id(id: string): string {
    return `${this.start}id/${id}`;
  }

  owner(owner: string): string {
    return this.owners + owner;
  }

  /** Returns the beginning of the keys of all records that `owner` holds. */
  heldBy(owner: string): string {
    return `${this.held}${owner}/`;
  }
}

/** Returns the last part of a key. */
export function lastPart(key: Uint8Array): string {
  return Buffer.from(key).toString().split('/').at(-1)!;
}

/** Encodes a record: its description as a line of JSON, and then the job. */
export function encodeRecord({ job, ...description }: JobRecord): Uint8Array {
  return concatBytes([toBytes(`${JSON.stringify(description)}\n`), job]);
}

export function decodeRecord(value: Uint8Array): JobRecord {
  const end = value.indexOf(LINE_FEED);
  const description = JSON.parse(toText(value.subarray(0, end))!) as Omit<JobRecord, 'job'>;
  return { ...description, job: value.subarray(end + 1) };
}

/** Returns the record after an attempt that has failed with `error`. */
export function failedRecord(record: JobRecord, error: unknown): JobRecord {
  const text = describeError(error).slice(0, MAX_ERROR_LENGTH);
  return { ...record, tries: (record.tries ?? 0) + 1, error: text };
}

/** Returns the message of an error. An application can throw any value, even one without a text. */
export function describeError(error: unknown): string {
  try {
    return String(error instanceof Error ? error.message : error);
  } catch {
    return 'an error without a text';
  }
}

/** Returns a new name for an owner that exists for some time. */
export function timerName(random: Random): string {
  return `${TIMER}${random.nextUint32().toString(36)}${random.nextUint32().toString(36)}`;
}

/** Returns the time to live of a timer that ends after `delayMs` of real time. */
export function timerTtl(delayMs: number): number {
  return Math.ceil(delayMs * (1 - CLUSTER_CLOCK_LAG));
}

/** Returns the id by which the application knows the job at `position`. */
export function idOf({ id }: Pick<JobRecord, 'id'>, position: string): string {
  return id ?? automaticId(Number(position.slice(1)));
}

/**
 * Returns the id of a job without an id of its own. Applications often use plain numbers
 * themselves.
 */
export function automaticId(revision: number): string {
  return `auto-${revision}`;
}
