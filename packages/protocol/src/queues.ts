import { toText } from '@dle/common';

/** The beginning of the keys of all queues. */
export const QUEUES = 'queue/';
/** The beginning of the name of every worker. */
export const WORKER = 'worker-';
/** The beginning of the name of a worker whose jobs the leader reassigns if the worker is lost. */
export const CURRENT_WORKER = 'worker-2-';
/** Priorities are 0 to this number. A position begins with this number minus the priority. */
export const MAX_PRIORITY = 9;

const DIGITS = 16;
const AUTOMATIC_ID = /^auto-(\d{1,16})(\.\d{4})?$/;
const POSITION = /^\d[0-8]\d{15}(?:\.\d{4})?$/;
/** Ends the description in the record of a job. */
const LINE_FEED = 0x0a;
const [OPEN, CLOSE] = [0x7b, 0x7d];

/**
 * The state of a job. `ready`: a worker can take it. `later`: it waits for its time, or for the
 * next attempt. `running`: a worker has it. `failed`: it has no attempt left.
 */
export type JobState = 'ready' | 'later' | 'running' | 'failed';
export const JOB_STATES: readonly JobState[] = ['ready', 'later', 'running', 'failed'];

/** The number of jobs in each state. */
export interface QueueCounts extends Readonly<Record<JobState, number>> {
  readonly name: string;
  readonly workers: number;
  readonly paused: boolean;
}

/** The stored value of a job. */
export interface JobRecord {
  /** The job itself, as the codec of the queue has encoded it. */
  readonly job: Uint8Array;
  /** The id that the application has chosen, if it has. */
  readonly id?: string | undefined;
  /** Number of attempts that have failed. */
  readonly tries?: number | undefined;
  /** Why the last attempt has failed. */
  readonly error?: string | undefined;
  /** The stack trace of the last error that a handler has thrown. */
  readonly stack?: string | undefined;
  /** When the attempt number `tries` has failed, in milliseconds since 1970. */
  readonly failure?: { readonly tries: number; readonly at: number } | undefined;
  /** How often a worker was lost with the job. The job may not be the cause. */
  readonly stalls?: number | undefined;
  /** The worker that has run the last attempt without any other job at the same time. */
  readonly aloneIn?: string | undefined;
  /** Time limit of each attempt, in milliseconds. */
  readonly timeoutMs?: number | undefined;
}

/**
 * The keys of a queue, as in FORMAT.md. The record of a job moves between them. The last part
 * of its key is its position: a digit for the priority, and the serial number of the job. So the
 * first key below `ready` is the next job.
 */
export class QueueKeys {
  readonly name: string;
  /** The beginning of all keys of the queue. */
  readonly start: string;
  readonly ready: string;
  readonly later: string;
  readonly running: string;
  readonly failed: string;
  /** The prefix of the keys of delayed jobs, which are sorted by their due time. */
  readonly byTime: string;
  /** The key that exists while the queue is paused. */
  readonly paused: string;

  constructor(name: string) {
    this.name = name;
    this.start = `${QUEUES}${name}/`;
    this.ready = `${this.start}ready/`;
    this.later = `${this.start}held/timer-`;
    this.running = `${this.start}held/${WORKER}`;
    this.failed = `${this.start}failed/`;
    this.byTime = `${this.later}/`;
    this.paused = `${this.start}paused`;
  }

  /** Returns the key that reserves a job id. While it exists, no other job can have this id. */
  id(id: string): string {
    return `${this.start}id/${id}`;
  }

  /** Returns the key that exists for as long as the session of the worker `owner`. */
  owner(owner: string): string {
    return `${this.start}owner/${owner}`;
  }

  /** Returns the beginning of the keys of all jobs that `owner` holds. */
  heldBy(owner: string): string {
    return `${this.start}held/${owner}/`;
  }

  /**
   * Returns the key of a job that waits until `dueAt`. It has the form of a held job, with
   * `due` as a part that no owner has.
   */
  delayed(dueAt: number, position: string): string {
    return `${this.byTime}${sortable(dueAt)}/due/${position}`;
  }

  /** Returns the time in a key from `delayed`. Undefined for other keys. */
  dueAtIn(key: string): number | undefined {
    const { length } = this.byTime;
    return key.startsWith(this.byTime) ? Number(key.slice(length, length + DIGITS)) : undefined;
  }

  /**
   * Returns the key that stores the due time of a delayed job, from which the job's key is found.
   */
  dueOf(serial: string): string {
    return `${this.start}due/${serial}`;
  }

  /** Returns the state of the job that is stored under `key`. */
  stateOf(key: string): JobState {
    return JOB_STATES.find((state) => key.startsWith(this[state]))!;
  }
}

/** Returns text that is in the same order as the numbers. */
export function sortable(number: number): string {
  return String(number).padStart(DIGITS, '0');
}

/** Returns the serial number of a job. `earlier`: how many its transaction has added before it. */
export function serialOf(number: number, earlier: number): string {
  return sortable(number) + (earlier === 0 ? '' : `.${String(earlier).padStart(4, '0')}`);
}

export function isPosition(text: string): boolean {
  return POSITION.test(text);
}

/** Returns the position in the key of a job. */
export function positionIn(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

/** Returns the id by which the application knows a job. */
export function idOf({ id }: Pick<JobRecord, 'id'>, position: string): string {
  // The prefix avoids a clash with the plain numbers that applications often use as ids.
  return id ?? `auto-${position.slice(1).replace(/^0+/, '')}`;
}

/** Returns the serial number in an id that the cluster has chosen. Undefined for other ids. */
export function serialIn(id: string): string | undefined {
  const match = AUTOMATIC_ID.exec(id);
  return match === null ? undefined : match[1]!.padStart(DIGITS, '0') + (match[2] ?? '');
}

/** Encodes the description of a job as a line of JSON, and then the job. */
export function encodeJob({ job, ...description }: JobRecord): Uint8Array {
  return Buffer.concat([Buffer.from(`${JSON.stringify(description)}\n`), job]);
}

/**
 * Decodes a job. A value without a description, as from a plain `put`, is taken as the job itself.
 */
export function decodeJob(value: Uint8Array): JobRecord {
  const end = value.indexOf(LINE_FEED);
  // Most jobs have an empty description.
  if (end === 2 && value[0] === OPEN && value[1] === CLOSE) return { job: value.subarray(3) };
  const line = end < 0 ? undefined : toText(value.subarray(0, end));
  if (line?.startsWith('{') !== true) return { job: value };
  try {
    return { ...(JSON.parse(line) as object), job: value.subarray(end + 1) };
  } catch {
    return { job: value };
  }
}

/**
 * Returns what becomes of a job whose worker was lost. Another job may have ended the process, or
 * the worker may never have begun this one. So the job fails only if it ran alone.
 */
export function stalledJob(
  { aloneIn, stalls = 0, ...record }: JobRecord,
  worker: string,
): { readonly state: 'ready' | 'failed'; readonly value: Uint8Array } {
  if (aloneIn !== worker) {
    return { state: 'ready', value: encodeJob({ ...record, stalls: stalls + 1 }) };
  }
  const error =
    'the worker was lost: its process ended, or was blocked or disconnected for longer than ttlMs';
  const tries = (record.tries ?? 0) + stalls + 1;
  return { state: 'failed', value: encodeJob({ ...record, tries, error }) };
}

/** Returns the value of the key of an id whose job is done. The id is free again at `freeAt`. */
export function doneUntil(freeAt: number): string {
  return `done ${freeAt}`;
}

/** Returns the time in a value from `doneUntil`. Undefined for other values. */
export function freeAtIn(value: string): number | undefined {
  return value.startsWith('done ') ? Number(value.slice(5)) : undefined;
}
