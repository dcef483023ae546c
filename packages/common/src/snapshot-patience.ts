import { offAbort, onAbort } from './abort-listeners.js';
import type { Clock } from './clock.js';

/** The initial time limit in milliseconds for a state machine to return its next chunk. */
export const SNAPSHOT_PATIENCE_MS = 20_000;
/**
 * After its snapshot has stalled, a machine is asked for none for this many milliseconds. It
 * applies commands again, and leaves the turn to the others.
 */
export const STALLED_SNAPSHOT_DELAY_MS = 40_000;

/** Watches the reading of one snapshot. */
export interface SnapshotWatch {
  /** Aborts when the snapshot has stalled, or its owner stops. */
  readonly signal: AbortSignal;
  /** To be called for each chunk, also for one that arrives after `signal` has aborted. */
  readonly onChunk: () => void;
  /** Runs work of the reader, whose time does not count against the machine. */
  readonly excuse: (work: () => Promise<void>) => Promise<void>;
}

/** Ends the snapshots of an application's state machine that stall, and lets slow ones finish. */
export class SnapshotPatience {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  #limitMs = SNAPSHOT_PATIENCE_MS;

  constructor(components: { readonly clock: Clock; readonly signal: AbortSignal }) {
    this.#clock = components.clock;
    this.#signal = components.signal;
  }

  /** Runs `read`. If a chunk takes too long, its signal aborts with the result of `stalled`. */
  async watch<Result>(
    read: (watch: SnapshotWatch) => Promise<Result>,
    stalled: (limitMs: number) => Error,
  ): Promise<Result> {
    const clock = this.#clock;
    const stop = new AbortController();
    const end = (): void => stop.abort(this.#signal.reason);
    /** When the machine was asked for its next chunk. Undefined while the reader works. */
    let askedAt: number | undefined = clock.now();
    const check = (): void => {
      const leftMs = (askedAt ?? clock.now()) + this.#limitMs - clock.now();
      if (leftMs > 0) cancelTimer = clock.setTimer(check, Math.ceil(leftMs));
      else stop.abort(stalled(this.#limitMs));
    };
    let cancelTimer = clock.setTimer(check, this.#limitMs);
    onAbort(this.#signal, end);
    try {
      return await read({
        signal: stop.signal,
        onChunk: () => {
          const now = clock.now();
          // A late chunk shows that the machine is slow, but does not hang, so it gets more time.
          this.#limitMs = Math.max(this.#limitMs, Math.ceil(2 * (now - (askedAt ?? now))));
          askedAt = now;
        },
        async excuse(work) {
          askedAt = undefined;
          await work();
          askedAt = clock.now();
        },
      });
    } finally {
      cancelTimer();
      offAbort(this.#signal, end);
    }
  }
}
