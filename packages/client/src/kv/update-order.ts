import { type Clock, concatBytes, DleError, toBytes, untilAborted } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { CallLimits } from '../base/client-options.js';
import type { Lock, Locks } from '../sessions/locks.js';

/**
 * How long an update may keep the others waiting, in milliseconds. Then they continue beside it, so
 * that a function that takes long, or that waits for another update of the key, blocks no other
 * update.
 */
const MAX_TURN_MS = 1_000;
/**
 * After a turn that took too long, the next one may take less by this factor, down to a minimum.
 * Hundreds of updates have then all had an attempt within 20 seconds if the cluster does not
 * answer.
 */
const SHORTER = 0.9;
const MIN_TURN_MS = 20;

/**
 * How long an update waits for its turn among all clients before it continues without, in
 * milliseconds. The client whose turn it is may have died, and its lock may last for a minute.
 */
const MAX_WAIT_MS = 3_000;

/** The lock with the name key ‖ suffix is held by the client whose turn it is in the cluster. */
const SUFFIX: Uint8Array = toBytes('\0update');

export interface UpdateOrderComponents {
  readonly clock: Clock;
  readonly locks: Pick<Locks, 'take'>;
}

/** The updates of one key that wait for each other. */
interface Line {
  /** Resolves when the last update in the line makes way. */
  last: Promise<void>;
  /** How long the next turn may take, in milliseconds. */
  turnMs: number;
}

/**
 * Lets the updates of a key run one after the other: those of a client always, and those of several
 * clients after a conflict. This only saves conflicts. The revision protects the value.
 */
export class UpdateOrder {
  readonly #components: UpdateOrderComponents;
  readonly #lines = new Map<string, Line>();

  constructor(components: UpdateOrderComponents) {
    this.#components = components;
  }

  /** Resolves when it is the turn of this call, or when `signal` aborts. */
  async take(key: Uint8Array, signal: AbortSignal | undefined): Promise<Turn> {
    const name = latin1(key);
    const line = this.#lines.get(name) ?? { last: Promise.resolve(), turnMs: MAX_TURN_MS };
    this.#lines.set(name, line);
    const earlier = line.last;
    let makeWay = (): void => {};
    const own = new Promise<void>((resolve) => {
      // An aborted call gives its place to the next one, and not the turn of an earlier call.
      makeWay = () => resolve(earlier);
    });
    line.last = own;
    // The next request of the call reports the abort.
    await untilAborted(signal, earlier).catch(() => {});
    return new Turn(this.#components, key, line, () => {
      makeWay();
      if (line.last === own) this.#lines.delete(name);
    });
  }
}

/** The turn of one update. It ends with `end`, or when it has taken too long. */
export class Turn {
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
   * Waits for the turn among all clients, unless the call has it. Returns whether the call has it
   * in the end. To be called after a conflict.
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
