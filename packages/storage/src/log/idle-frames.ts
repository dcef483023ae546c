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
  readonly #entries: { readonly commit: number };
  readonly #clock: Clock;
  readonly #idleMs: number;
  #touchedAt = 0;
  #cancelTimer: (() => void) | undefined;
  /** The state that the last idle frame recorded. */
  #recorded: { readonly sequence: number; readonly commit: number; readonly clean: boolean };
  #isStopped = false;

  constructor(
    components: {
      readonly clock: Clock;
      readonly writer: LogWriter;
      readonly entries: { readonly commit: number };
    },
    { idleFlushMs, closedWith }: IdleFramesOptions,
  ) {
    const { clock, writer, entries } = components;
    this.#writer = writer;
    this.#entries = entries;
    this.#clock = clock;
    this.#idleMs = idleFlushMs;
    this.#recorded = { sequence: closedWith, commit: entries.commit, clean: closedWith > 0 };
    writer.onFlushed.add((sequence) => {
      const { accepted, rolledAt } = writer;
      // An idle frame follows a segment that was just sealed, unless another frame is pending.
      const isSealed = sequence >= accepted && rolledAt > this.#recorded.sequence;
      if (isSealed && !this.#isStopped) this.#tryToAppend();
      if (sequence === this.#recorded.sequence) this.#settle();
    });
  }

  /** Whether the last frame of the log is an idle frame, and nothing has changed since. */
  get areUpToDate(): boolean {
    const { sequence, commit } = this.#recorded;
    return sequence === this.#writer.accepted && commit === this.#entries.commit;
  }

  /** Whether the log already ends with the frame of a clean close. */
  get isClosed(): boolean {
    return this.areUpToDate && this.#recorded.clean;
  }

  /** Restarts the idle time after a write or a new commit index. A running timer stays. */
  touch(): void {
    if (this.#isStopped) return;
    this.#touchedAt = quickNow(this.#clock);
    this.#cancelTimer ??= this.#clock.setTimer(this.#expire, this.#idleMs);
  }

  /** Stops the automatic idle frames. `append` still works. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  /** Appends an idle frame. `clean` marks a clean close. Throws `DLE_DISK_FULL`. */
  append(clean: boolean): void {
    const behind = clean ? SpaceBehind.cleanClose : SpaceBehind.idle;
    this.#writer.accept({ ...ownFrame(EMPTY_BYTES, behind), clean });
    this.#recorded = { sequence: this.#writer.accepted, commit: this.#entries.commit, clean };
  }

  readonly #expire = (): void => {
    const left = this.#touchedAt + this.#idleMs - quickNow(this.#clock);
    // A timer can fire a fraction of a millisecond early, so the next one waits at least 1 ms.
    this.#cancelTimer =
      left > 0 ? this.#clock.setTimer(this.#expire, Math.max(1, left)) : undefined;
    if (left <= 0) this.#becomeIdle();
  };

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

  #tryToAppend(): void {
    try {
      this.append(false);
    } catch (thrown) {
      // The error is ignored: the idle frame can wait, and the next write reports the same problem.
      if (!isDleError(thrown) || thrown.code === 'DLE_INTERNAL') throw thrown;
    }
  }
}
