import type { Clock } from '@dle/common';
import type { CallLimits } from '../base/client-options.js';
import { Notifier } from '../base/notifier.js';

/** Maximum number of calls that wait in the cluster, apart from one for each lock. */
const MAX_WAITING = 500;

/** The calls that want one lock. */
interface Candidates {
  /** Number of calls that wait in the cluster. */
  waiting: number;
  /** Calls that wait in the client, in order. */
  readonly queued: Set<Notifier>;
}

/**
 * Limits how many calls of a client wait for locks in the cluster. A call waits in the client only
 * if others wait in the cluster for the same lock: they get it first anyway. So a call never waits
 * for a call that wants another lock, whose holder may wait for this one.
 */
export class LockQueue {
  readonly #clock: Clock;
  readonly #locks = new Map<string, Candidates>();
  #waiting = 0;

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /**
   * Resolves with true when the call may ask the cluster for the lock. It then has to `leave` when
   * it has the lock or gives up. Resolves with false if the time is over or the signal aborts.
   */
  async enter(lock: string, { timeoutMs, signal }: CallLimits): Promise<boolean> {
    const candidates = this.#locks.get(lock) ?? { waiting: 0, queued: new Set() };
    this.#locks.set(lock, candidates);
    const { waiting, queued } = candidates;
    if (waiting === 0 || (this.#waiting < MAX_WAITING && queued.size === 0)) {
      candidates.waiting++;
      this.#waiting++;
      return true;
    }
    const turn = new Notifier(this.#clock);
    queued.add(turn);
    await turn.wait(timeoutMs, signal);
    // `leave` has removed the call if it is its turn.
    return !queued.delete(turn);
  }

  /** Gives the place to the next call for the same lock. */
  leave(lock: string): void {
    const candidates = this.#locks.get(lock)!;
    for (const next of candidates.queued) {
      candidates.queued.delete(next);
      next.notify();
      return;
    }
    this.#waiting--;
    if (--candidates.waiting === 0) this.#locks.delete(lock);
  }
}
