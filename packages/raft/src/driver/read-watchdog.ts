import { isOnlyVoter } from '../core/configuration.js';
import type { RaftCore } from '../core/raft-core.js';
import type { AppendSender } from './append-sender.js';

/**
 * Notices a leader that commits nothing because its disk does not return the entries that the
 * followers lack. The core times only writes, and such a leader may have none: a state machine can
 * hold its proposals back until the earlier entries are committed.
 */
export class ReadWatchdog {
  readonly #core: RaftCore;
  readonly #appends: AppendSender;
  readonly #timeoutMs: number;
  /** The sum of the commit index and the finished reads, and since when it has not changed. */
  #progress = -1;
  #since = 0;

  constructor(core: RaftCore, appends: AppendSender, timeoutMs: number) {
    this.#core = core;
    this.#appends = appends;
    this.#timeoutMs = timeoutMs;
  }

  /** To be called at each tick. Returns whether this leader must resign. */
  tick(now: number): boolean {
    const { role, commit, lastIndex } = this.#core;
    const isWaiting = role === 'leader' && commit < lastIndex && this.#appends.isDelayed;
    const progress = isWaiting ? commit + this.#appends.finished : -1;
    if (progress !== this.#progress) this.#since = now;
    this.#progress = progress;
    if (!isWaiting || now - this.#since < this.#timeoutMs) return false;
    // The only voter commits without its followers, which are learners.
    return !isOnlyVoter(this.#core.configuration!.configuration, this.#core.id);
  }
}
