import { concatBytes, DleError, type Random, toBytes, toText } from '@dle/common';
import { CLUSTER_CLOCK_LAG } from '@dle/protocol';

/** Maximum length of an error in a ticket, in characters. */
const MAX_ERROR_LENGTH = 200;
/** Ends the description of a job in its ticket. */
const LINE_FEED = 0x0a;

/** The beginnings of the names of owners. */
export const WORKER = 'worker-';
export const TIMER = 'timer-';

/** What the cluster keeps about a job. */
export interface Ticket {
  /** The job itself, as the codec of the queue has encoded it. */
  readonly job: Uint8Array;
  /** The id that the program has chosen, if it has. */
  readonly id?: string;
  /** Number of tries that have failed. */
  readonly tries?: number;
  /** Why the last try has failed. */
  readonly error?: string;
}

/**
 * The keys of a queue. Each job has a ticket, which moves between them. The last part of its key is
 * the place of the job: a digit for the priority, and the revision of `add`. So the first key is
 * the next job.
 *
 * - `ready/PLACE`: any worker may take the job
 * - `held/OWNER/PLACE`: its owner holds the job back: a worker or a timer
 * - `owner/OWNER`: exists as long as the worker has its session, or until the time is over
 * - `failed/PLACE`: the job has failed too often
 * - `id/ID`: exists while no other job can have this id
 */
export class QueueKeys {
  readonly ready: string;
  readonly held: string;
  readonly owners: string;
  readonly failed: string;
  /** Exists while workers take no jobs. */
  readonly paused: string;
  /** Name of the lock of the worker that returns jobs without an owner. */
  readonly keeper: string;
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
    this.keeper = `${this.start}keeper`;
  }

  id(id: string): string {
    return `${this.start}id/${id}`;
  }

  owner(owner: string): string {
    return this.owners + owner;
  }

  /** Returns the beginning of the keys of all tickets that `owner` holds. */
  heldBy(owner: string): string {
    return `${this.held}${owner}/`;
  }
}

/** Returns the last part of a key. */
export function lastPart(key: Uint8Array): string {
  return Buffer.from(key).toString().split('/').at(-1)!;
}

/** Encodes a ticket: its description as a line of JSON, and then the job. */
export function encodeTicket({ job, ...description }: Ticket): Uint8Array {
  return concatBytes([toBytes(`${JSON.stringify(description)}\n`), job]);
}

export function decodeTicket(value: Uint8Array): Ticket {
  const end = value.indexOf(LINE_FEED);
  const description = JSON.parse(toText(value.subarray(0, end))!) as Omit<Ticket, 'job'>;
  return { ...description, job: value.subarray(end + 1) };
}

/** Returns the ticket after a try that has failed with `error`. */
export function failedTicket(ticket: Ticket, error: unknown): Ticket {
  const text = describeError(error).slice(0, MAX_ERROR_LENGTH);
  return { ...ticket, tries: (ticket.tries ?? 0) + 1, error: text };
}

/** Returns the message of an error. A program can throw any value, even one without a text. */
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

/** Returns the id by which the program knows the job at `place`. */
export function idOf({ id }: Pick<Ticket, 'id'>, place: string): string {
  return id ?? automaticId(Number(place.slice(1)));
}

/** Returns the id of a job without an id of its own. Programs often use plain numbers themselves. */
export function automaticId(revision: number): string {
  return `auto-${revision}`;
}
