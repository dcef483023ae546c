import type { Clock } from '@dle/common';
import { DleError } from '@dle/common';
import { inTurns, type Sliced } from '@dle/common/internal';
import { DEFAULT_RAFT_CONFIG } from '@dle/raft';
import { MIN_SLICE_MS, type NodeTurns } from '../../base/shared/node-turns.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { WriteWindow } from './write-window.js';

/** The limit for the bytes of all large writes, running or waiting. It equals Raft's own limit. */
const MAX_BYTES = DEFAULT_RAFT_CONFIG.maxProposalBytes;
/** Waiting writes fail if no large write succeeds for this time, in milliseconds. */
const STALL_MS = 5_000;

/** Called once, when a write no longer needs its place in the window. */
export type Leave = (hasSucceeded: boolean) => void;

export interface LargeWritesComponents extends NodeTurns {
  /** See `PatientClock`. */
  readonly patientClock: Clock;
}

export interface PacedWrite {
  /** The size of the request. */
  readonly bytes: number;
  /** Must not throw. */
  start(leave: Leave): void;
  /** Called instead of `start`. The write has had no effect. */
  refuse(error: DleError): void;
  /** Whether the client has closed its connection. */
  isGone?(): boolean;
}

/** The waiting writes of one connection, in their order. */
interface Line {
  readonly connection: object;
  readonly writes: PacedWrite[];
  /** The value of `#served` at which the first write of this line is due. */
  due: number;
}

/**
 * Keeps small requests from waiting behind large writes. The log is one queue, from the leader's
 * disk to the followers' disks, in which no write can overtake another. So only a window of large
 * writes is in progress, and the others wait here, at the node of their client.
 *
 * The writes of one connection start in their order. Connections get equal shares of the bytes
 * (fair queueing), so a write of 50 KiB does not wait for all writes of 8 MiB either.
 */
export class LargeWrites {
  readonly #components: LargeWritesComponents;
  readonly #window = new WriteWindow();
  readonly #lines = new Map<object, Line>();
  /** The lines of `#lines`, sorted so that the last one is due first. */
  readonly #byDue: Line[] = [];
  /**
   * The virtual time of fair queueing: the bytes that a connection would have been served if it had
   * always been waiting.
   */
  #served = 0;
  #runningBytes = 0;
  #waitingBytes = 0;
  #progressAt = 0;
  #isStarting = false;
  #cancelCheck: (() => void) | undefined;

  constructor(components: LargeWritesComponents) {
    this.#components = components;
  }

  get hasWaiting(): boolean {
    return this.#lines.size > 0;
  }

  /** Whether a write must go through `add`: it is large, or its connection has waiting writes. */
  concerns(bytes: number, connection: object): boolean {
    return (
      bytes >= thresholds.largeWriteBytes || (this.#lines.size > 0 && this.#lines.has(connection))
    );
  }

  /** Starts or refuses `write`, now or later. */
  add(write: PacedWrite, connection: object): void {
    const bytes = weightOf(write);
    const held = this.#runningBytes + this.#waitingBytes;
    if (bytes > 0 && held > 0 && held + bytes > MAX_BYTES) {
      write.refuse(overloaded(`${held} bytes of writes are waiting for a majority`));
      return;
    }
    if (this.#lines.size === 0 && this.#fits(bytes)) {
      this.#start(write);
      return;
    }
    this.#waitingBytes += bytes;
    const line = this.#lines.get(connection);
    if (line !== undefined) {
      line.writes.push(write);
      return;
    }
    if (this.#lines.size === 0) {
      this.#progressAt = this.#components.patientClock.now();
      this.#checkLater(STALL_MS);
    }
    const begun = { connection, writes: [write], due: 0 };
    this.#lines.set(connection, begun);
    this.#enqueue(begun);
    this.#schedule();
  }

  #fits(bytes: number): boolean {
    return bytes === 0 || this.#window.fits(bytes, this.#runningBytes);
  }

  #start(write: PacedWrite): void {
    const { clock } = this.#components;
    const bytes = weightOf(write);
    const startedAt = clock.now();
    this.#runningBytes += bytes;
    const runningBytes = this.#runningBytes;
    write.start((hasSucceeded) => {
      if (bytes === 0) return;
      this.#runningBytes -= bytes;
      if (hasSucceeded) {
        this.#progressAt = this.#components.patientClock.now();
        this.#window.note(runningBytes, startedAt, clock.now());
      }
      this.#schedule();
    });
  }

  /** Inserts the line into `#byDue` by the size of its first write. Ties keep their order. */
  #enqueue(line: Line): void {
    const bytes = weightOf(line.writes[0]!);
    line.due = bytes === 0 ? 0 : this.#served + bytes;
    const ahead = this.#byDue.findIndex(({ due }) => due <= line.due);
    this.#byDue.splice(ahead < 0 ? this.#byDue.length : ahead, 0, line);
  }

  /** Starts waiting writes later in this turn, because a write ends while Raft handles an event. */
  #schedule(): void {
    if (this.#isStarting || this.#lines.size === 0) return;
    this.#isStarting = true;
    this.#components.clock.defer(
      () => void inTurns(this.#components, this.#startAll(), MIN_SLICE_MS),
    );
  }

  *#startAll(): Sliced {
    for (let line = this.#byDue.at(-1); line !== undefined; line = this.#byDue.at(-1)) {
      const write = line.writes[0]!;
      const bytes = weightOf(write);
      if (!this.#fits(bytes)) break;
      this.#served += bytes / this.#lines.size;
      this.#waitingBytes -= bytes;
      this.#byDue.pop();
      line.writes.shift();
      if (line.writes.length > 0) this.#enqueue(line);
      else this.#lines.delete(line.connection);
      if (this.#lines.size === 0) this.#cancelCheck?.();
      // A write whose client has disconnected is refused, because the client may since have written
      // the key again through a new connection.
      if (write.isGone?.() === true) write.refuse(overloaded('the client has stopped waiting'));
      else this.#start(write);
      yield;
    }
    this.#isStarting = false;
  }

  #checkLater(delayMs: number): void {
    this.#cancelCheck = this.#components.clock.setTimer(() => this.#check(), delayMs);
  }

  #check(): void {
    const leftMs = this.#progressAt + STALL_MS - this.#components.patientClock.now();
    if (leftMs > 0) {
      this.#checkLater(Math.ceil(leftMs));
      return;
    }
    const error = overloaded(`no large write before this one has succeeded for ${STALL_MS} ms`);
    this.#lines.clear();
    this.#waitingBytes = 0;
    for (const { writes } of this.#byDue.splice(0)) for (const write of writes) write.refuse(error);
  }
}

/** Small writes need no place in the window. */
function weightOf({ bytes }: PacedWrite): number {
  return bytes < thresholds.largeWriteBytes ? 0 : bytes;
}

function overloaded(reason: string): DleError {
  return new DleError('DLE_OVERLOADED', `${reason}; try again later`, { retryable: true });
}
