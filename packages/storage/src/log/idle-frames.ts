import { type Clock, isDleError } from '@dle/common';
import { EMPTY_BYTES, quickNow } from '@dle/common/internal';
import type { LogWriter } from './log-writer.js';
import { ownFrame } from './pending-writes.js';
import { SpaceBehind } from './segment-space.js';

export interface IdleFramesOptions {
  readonly idleFlushMs: number;
  /** Sequence number of the frame that a clean close wrote; 0 after an unclean stop. */
  readonly closedWith: number;
}

/**
 * Writes frames without records. Their headers record on disk how far the log is flushed and
 * committed. The log writes one when it has been idle for a while, and one after each sealed
 * segment.
 */
export class IdleFrames {
  readonly #writer: LogWriter;
  readonly #commit: () => number;
  readonly #timer: IdleTimer;
  /** The state that the last idle frame recorded. */
  #recorded: { readonly sequence: number; readonly commit: number; readonly clean: boolean };
  #isStopped = false;

  constructor(
    components: {
      readonly clock: Clock;
      readonly writer: LogWriter;
      readonly commit: () => number;
    },
    { idleFlushMs, closedWith }: IdleFramesOptions,
  ) {
    const { clock, writer, commit } = components;
    this.#writer = writer;
    this.#commit = commit;
    this.#recorded = { sequence: closedWith, commit: commit(), clean: closedWith > 0 };
    this.#timer = new IdleTimer(clock, idleFlushMs, () => this.#becomeIdle());
    writer.onFlushed.add((sequence) => {
      this.#followSealed(sequence);
      if (sequence === this.#recorded.sequence) this.#settle();
    });
  }

  /** Whether the last frame of the log is an idle frame, and nothing has changed since. */
  get areUpToDate(): boolean {
    const { sequence, commit } = this.#recorded;
    return sequence === this.#writer.accepted && commit === this.#commit();
  }

  /** Whether the log already ends with the frame of a clean close. */
  get isClosed(): boolean {
    return this.areUpToDate && this.#recorded.clean;
  }

  /** Restarts the idle timer after a write or a new commit index. */
  touch(): void {
    this.#timer.touch();
  }

  /** Stops the automatic idle frames. `append` still works. */
  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  /** Appends an idle frame. `clean` marks a clean close. Throws `DLE_DISK_FULL`. */
  append(clean: boolean): void {
    const behind = clean ? SpaceBehind.cleanClose : SpaceBehind.idle;
    this.#writer.accept({ ...ownFrame(EMPTY_BYTES, behind), clean });
    this.#recorded = { sequence: this.#writer.accepted, commit: this.#commit(), clean };
  }

  #becomeIdle(): void {
    const { accepted, flushed, failure, space } = this.#writer;
    if (failure !== undefined || this.areUpToDate) return;
    if (flushed < accepted) {
      this.#writer.wantFlushed(accepted);
      this.touch();
      return;
    }
    // A new commit index alone does not justify a new segment.
    const full = space.segment !== undefined && !space.hasSpaceForIdleFrame();
    if (full) this.#settle();
    else this.#tryToAppend();
  }

  /** Flushes the flush mark while the log is idle, when it delays no write. */
  #settle(): void {
    if (!this.#isStopped) void this.#writer.syncFlushMark();
  }

  /**
   * Writes an idle frame after a segment that was just sealed, unless another frame is pending.
   */
  #followSealed(sequence: number): void {
    const { accepted, rolledAt } = this.#writer;
    if (this.#isStopped || sequence < accepted || rolledAt <= this.#recorded.sequence) return;
    this.#tryToAppend();
  }

  #tryToAppend(): void {
    try {
      this.append(false);
    } catch (thrown) {
      // The error is ignored: the idle frame can wait, and the next write reports the same problem.
      if (!isDleError(thrown) || thrown.code === 'DLE_INTERNAL') throw thrown;
    }
  }
}

/**
 * Calls back after a period without calls of `touch`. `touch` reads the clock and sets no new
 * timer.
 */
export class IdleTimer {
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #callback: () => void;
  #lastTouch = 0;
  #cancel: (() => void) | undefined;
  #stopped = false;

  constructor(clock: Clock, delayMs: number, callback: () => void) {
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#callback = callback;
  }

  touch(): void {
    if (this.#stopped) return;
    this.#lastTouch = quickNow(this.#clock);
    this.#cancel ??= this.#clock.setTimer(() => this.#expire(), this.#delayMs);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #expire(): void {
    this.#cancel = undefined;
    const left = this.#lastTouch + this.#delayMs - quickNow(this.#clock);
    if (left <= 0) this.#callback();
    // A timer can fire a fraction of a millisecond early, so the next one waits at least 1 ms.
    else this.#cancel = this.#clock.setTimer(() => this.#expire(), Math.max(1, left));
  }
}
