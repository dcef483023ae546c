import type { Clock } from '@dle/common';
import type { CallLimits } from '../base/client-options.js';
import type { LateError } from '../transport/call-errors.js';
import { CallQueue, ONE_CALL } from '../transport/call-queue.js';
import type { WriteLine } from '../transport/write-line.js';
import type { Session } from './session.js';
import { closedError } from './shared-session.js';

const NOT_SENT = 'the write was not sent, because an earlier write of this client did not succeed';

/** Lets the next write into the gate. `session`: the session in which this write will be sent. */
export type Leave = (session?: Session) => void;

export interface GatedWrite {
  /** From `nextNumber`. */
  readonly number: number;
  /** Whether it only deletes, which a full disk allows. */
  readonly deletes: boolean;
}

export interface WriteGateComponents {
  readonly clock: Clock;
  readonly lateError: LateError;
  readonly line: WriteLine;
  /** Called before a write gets its number. Puts that were called earlier must get theirs now. */
  readonly beforeWrite: () => void;
}

/**
 * Adds writes to their requests in the order of their calls. While one write waits for a session or
 * a slot, later writes wait at this gate. `WriteLine` keeps the order of the requests.
 */
export class WriteGate {
  readonly #clock: Clock;
  readonly #lateError: LateError;
  readonly #line: WriteLine;
  readonly #beforeWrite: () => void;
  readonly #queue: CallQueue;
  /** The number of calls that are in the gate or wait for it. */
  #calls = 0;
  #lastNumber = 0;
  /** The number of the newest write that is in the gate or waits for it. */
  #lastWaiting = 0;
  /**
   * The number of the newest write that has left the gate, the session of that write, and the
   * number of the newest write outside that session.
   */
  #newest = 0;
  #newestSession: Session | undefined;
  #newestOther = 0;
  #leftAt = 0;
  #isClosed = false;

  constructor(components: WriteGateComponents) {
    this.#line = components.line;
    this.#beforeWrite = components.beforeWrite;
    this.#lateError = components.lateError;
    this.#clock = components.clock;
    this.#queue = new CallQueue(components, 1);
  }

  /** Returns the number of a new write. */
  nextNumber(): number {
    this.#beforeWrite();
    return ++this.#lastNumber;
  }

  /**
   * Calls `work` after all earlier writes. Later writes wait until `work` calls `leave` or settles.
   *
   * @throws DleError `DLE_TIMEOUT`, `DLE_ABORTED`, `DLE_CLOSED`
   */
  hold<Result>(
    write: GatedWrite,
    limits: CallLimits,
    work: (limits: CallLimits, leave: Leave) => Promise<Result>,
  ): Promise<Result> {
    const { number, deletes } = write;
    if (deletes) this.#line.comingDeletes++;
    this.#lastWaiting = this.#calls === 0 ? number : Math.max(this.#lastWaiting, number);
    if (this.#calls++ === 0) {
      this.#queue.tryStart(ONE_CALL);
      return this.#run(write, limits, work);
    }
    const { timeoutMs, signal } = limits;
    const since = this.#clock.now();
    return new Promise((resolve, reject) => {
      const run = (): void => {
        // Only the time since an earlier write last made progress counts towards the timeout.
        const waitedMs = this.#clock.now() - Math.max(since, this.#leftAt);
        const remainingMs = Math.max(1, timeoutMs - 100 * Math.floor(waitedMs / 100));
        resolve(this.#run(write, { timeoutMs: remainingMs, signal }, work));
      };
      const expire = (): void => {
        this.#calls--;
        if (deletes) this.#line.comingDeletes--;
        const isStopped = this.#isClosed || signal?.aborted === true;
        reject(
          isStopped ? closedError(this.#isClosed, signal) : this.#lateError(NOT_SENT, timeoutMs),
        );
      };
      this.#queue.tryStart({ ...ONE_CALL, timeoutMs, signal, run, expire });
    });
  }

  /**
   * Whether a write that was refused because `session` has ended may be retried. It may if all
   * later writes are in that session too, because they are then retried after it.
   */
  mayRepeat(number: number, session: Session): boolean {
    if (this.#calls > 0 && this.#lastWaiting > number) return false;
    return (session === this.#newestSession ? this.#newestOther : this.#newest) <= number;
  }

  /** Fails the calls that wait. */
  close(): void {
    this.#isClosed = true;
    this.#queue.close();
  }

  #run<Result>(
    { number, deletes }: GatedWrite,
    limits: CallLimits,
    work: (limits: CallLimits, leave: Leave) => Promise<Result>,
  ): Promise<Result> {
    let isInside = true;
    const end = (hasGotOn: boolean): void => {
      if (!isInside) return;
      isInside = false;
      if (deletes) this.#line.comingDeletes--;
      if (--this.#calls > 0 && hasGotOn) this.#leftAt = this.#clock.now();
      this.#queue.finish(ONE_CALL, hasGotOn);
    };
    const leave: Leave = (session) => {
      this.#note(number, session);
      end(true);
    };
    try {
      const result = work(limits, leave);
      return isInside ? result.finally(() => end(false)) : result;
    } catch (thrown) {
      end(false);
      return Promise.reject(thrown);
    }
  }

  #note(number: number, session: Session | undefined): void {
    if (session !== this.#newestSession) {
      this.#newestOther = Math.max(this.#newestOther, Math.min(number, this.#newest));
      if (number >= this.#newest) this.#newestSession = session;
    }
    this.#newest = Math.max(this.#newest, number);
  }
}
