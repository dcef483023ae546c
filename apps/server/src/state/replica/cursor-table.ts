import { type Clock, DleError, type Random } from '@dle/common';
import { randomId } from '@dle/common/internal';
import type { Rpc } from '@dle/net';
import type { LogStore } from '@dle/storage';
import { unavailable } from '../../base/shared/errors.js';

/** Interval at which abandoned cursors are looked for, in milliseconds. */
const SWEEP_MS = 1_000;

/** The connection that reads through a cursor. */
export type CursorOwner = Pick<Rpc, 'closedReason'>;

export interface CursorComponents {
  readonly store: LogStore;
  readonly clock: Clock;
  readonly random: Random;
}

export interface CursorLimits {
  /** Each open cursor keeps files on the disk that compaction has replaced. */
  readonly maxCursors: number;
  /** The message for one cursor too many, without the number at its start. */
  readonly refusal: string;
  /** A cursor ends if it is not used for this time. */
  readonly idleMs: number;
  /** The same limit after a disconnection. The client may continue on another connection. */
  readonly disconnectedMs: number;
}

export interface Cursor {
  readonly reader: { close(): void };
  owner: CursorOwner;
  /** `Infinity` keeps the cursor from timing out during a read. */
  usedAt: number;
  /** A new cursor may evict this one once it has been idle for this time. */
  evictableAfterMs: number;
}

/** Holds the states that clients read in several requests, and ends those that are abandoned. */
export class CursorTable<Entry extends Cursor> {
  readonly #components: CursorComponents;
  readonly #limits: CursorLimits;
  readonly #cursors = new Map<string, Entry>();
  #cancelSweep: (() => void) | undefined;
  #refusesNew = false;

  constructor(components: CursorComponents, limits: CursorLimits) {
    this.#components = components;
    this.#limits = limits;
  }

  get all(): Iterable<Entry> {
    return this.#cursors.values();
  }

  /** Whether a client that is still connected has a cursor. */
  get isInUse(): boolean {
    return [...this.#cursors.values()].some(({ owner }) => owner.closedReason === undefined);
  }

  /** Lets the open cursors finish. New ones are left to the next node. */
  refuseNew(): void {
    this.#refusesNew = true;
  }

  /**
   * Makes room for a new cursor, and returns its id.
   *
   * @throws DleError `DLE_OVERLOADED`, `DLE_UNAVAILABLE`
   */
  newId(): string {
    if (this.#refusesNew) throw unavailable('this node is stopping; try again');
    if (this.#cursors.size >= this.#limits.maxCursors) this.#evict();
    return randomId(this.#components.random);
  }

  get(id: string): Entry | undefined {
    return this.#cursors.get(id);
  }

  set(id: string, cursor: Entry): void {
    this.#cursors.set(id, cursor);
    this.#scheduleSweep();
  }

  close(id: string): void {
    const cursor = this.#cursors.get(id);
    this.#cursors.delete(id);
    cursor?.reader.close();
  }

  closeAll(): void {
    for (const id of this.#cursors.keys()) this.close(id);
    this.#cancelSweep?.();
    this.#cancelSweep = undefined;
  }

  /**
   * Ends a cursor whose client has left, or the one that has exceeded its idle time by the most.
   */
  #evict(): void {
    let earliest = Number.POSITIVE_INFINITY;
    let evicted = '';
    for (const [id, { owner, usedAt, evictableAfterMs }] of this.#cursors) {
      const isConnected = owner.closedReason === undefined;
      const evictableAt = isConnected ? usedAt + evictableAfterMs : Number.NEGATIVE_INFINITY;
      if (evictableAt >= earliest) continue;
      earliest = evictableAt;
      evicted = id;
    }
    if (earliest > this.#components.clock.now()) {
      const { maxCursors, refusal } = this.#limits;
      throw new DleError('DLE_OVERLOADED', `${maxCursors} ${refusal}`, { retryable: true });
    }
    this.close(evicted);
  }

  #scheduleSweep(): void {
    this.#cancelSweep ??= this.#components.clock.setTimer(() => this.#sweep(), SWEEP_MS);
  }

  /** Ends the cursors that are idle for too long. */
  #sweep(): void {
    const now = this.#components.clock.now();
    const { idleMs, disconnectedMs } = this.#limits;
    for (const [id, { owner, usedAt }] of this.#cursors) {
      const limitMs = owner.closedReason === undefined ? idleMs : disconnectedMs;
      if (now - usedAt >= limitMs) this.close(id);
    }
    this.#cancelSweep = undefined;
    if (this.#cursors.size > 0) this.#scheduleSweep();
  }
}
