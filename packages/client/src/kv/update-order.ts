import { type Clock, concatBytes, DleError, toBytes } from '@dle/common';
import { latin1, untilAborted } from '@dle/common/internal';
import type { CallLimits } from '../base/client-options.js';
import type { Lock, Locks } from '../sessions/locks.js';

/**
 * How long an update may keep other updates of its key waiting, in milliseconds. After that they
 * run concurrently, so that a function that is slow, or that waits for another update of the key,
 * blocks no other update.
 */
const MAX_TURN_MS = 1_000;
/**
 * After an update has exceeded its time, the next one gets a time that is shorter by this factor,
 * down to a minimum. So even if the cluster does not answer, hundreds of updates all get an attempt
 * within 20 seconds.
 */
const SHORTER = 0.9;
const MIN_TURN_MS = 20;

/**
 * How long an update waits for the cluster-wide lock of its key before it continues without the
 * lock, in milliseconds. The holder may have died, and its lock may last for a minute.
 */
const MAX_WAIT_MS = 3_000;

/** The cluster-wide lock for the updates of a key is named by the key plus this suffix. */
const SUFFIX: Uint8Array = toBytes('\0update');

export interface UpdateOrderComponents {
  readonly clock: Clock;
  readonly locks: Pick<Locks, 'take'>;
}

/** The updates of one key that wait for each other. */
interface Line {
  /** Resolves when the last update in the line has ended or has exceeded its time. */
  last: Promise<void>;
  /** How long the next update may keep the others waiting, in milliseconds. */
  turnMs: number;
}

/**
 * Serializes the updates of a key: always within one client, and across clients after a conflict.
 * This only avoids conflicts. Correctness comes from the compare-and-swap on the revision.
 */
export class UpdateOrder {
  readonly #components: UpdateOrderComponents;
  readonly #lines = new Map<string, Line>();

  constructor(components: UpdateOrderComponents) {
    this.#components = components;
  }

  /** Whether an update of `key` has its turn, or waits for it. */
  isTaken(key: Uint8Array): boolean {
    return this.#lines.size > 0 && this.#lines.has(latin1(key));
  }

  /** Resolves when it is the turn of this call, or when `signal` aborts. */
  async take(key: Uint8Array, signal: AbortSignal | undefined): Promise<UpdateTurn> {
    const name = latin1(key);
    const line = this.#lines.get(name) ?? { last: Promise.resolve(), turnMs: MAX_TURN_MS };
    this.#lines.set(name, line);
    const earlier = line.last;
    let makeWay = (): void => {};
    const own = new Promise<void>((resolve) => {
      // An aborted update leaves the line, but the next update still waits for the earlier ones.
      makeWay = () => resolve(earlier);
    });
    line.last = own;
    // An abort is ignored here, because the next request of the update reports it.
    await untilAborted(signal, earlier).catch(() => {});
    return new UpdateTurn(this.#components, key, line, () => {
      makeWay();
      if (line.last === own) this.#lines.delete(name);
    });
  }
}

/** The exclusive right of one update to change its key. It lasts until `end` or a timeout. */
export class UpdateTurn {
  readonly #components: UpdateOrderComponents;
  readonly #key: Uint8Array;
  readonly #line: Line;
  readonly #makeWay: () => void;
  #lock: Lock | undefined;
  #tookTooLong = false;
  #cancelTimer: () => void;

  constructor(components: UpdateOrderComponents, key: Uint8Array, line: Line, makeWay: () => void) {
    this.#components = components;
    this.#key = key;
    this.#line = line;
    this.#makeWay = makeWay;
    this.#cancelTimer = this.#startTimer();
  }

  /**
   * Takes the cluster-wide lock for the key, unless this update holds it already. Returns whether
   * the update holds the lock. To be called after a conflict.
   */
  async extend(limits: CallLimits): Promise<boolean> {
    if (!this.#hasLock) {
      this.#cancelTimer();
      await this.#takeLock(limits);
      this.#cancelTimer = this.#startTimer();
    }
    return this.#hasLock;
  }

  end(): void {
    if (!this.#tookTooLong) this.#line.turnMs = MAX_TURN_MS;
    this.#leave();
  }

  get #hasLock(): boolean {
    return this.#lock?.signal.aborted === false;
  }

  async #takeLock({ timeoutMs, signal }: CallLimits): Promise<void> {
    const limits = { timeoutMs: Math.min(timeoutMs, MAX_WAIT_MS) };
    const options = signal === undefined ? limits : { ...limits, signal };
    try {
      const name = concatBytes([this.#key, SUFFIX]);
      this.#lock = await this.#components.locks.take(name, undefined, options);
    } catch (thrown) {
      // Without the lock, the update competes with the others.
      if (!(thrown instanceof DleError)) throw thrown;
    }
  }

  #startTimer(): () => void {
    const line = this.#line;
    return this.#components.clock.setTimer(() => {
      this.#tookTooLong = true;
      line.turnMs = Math.max(MIN_TURN_MS, line.turnMs * SHORTER);
      this.#leave();
    }, line.turnMs);
  }

  #leave(): void {
    this.#cancelTimer();
    this.#makeWay();
    void this.#lock?.release();
  }
}
