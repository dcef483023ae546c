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
 * Limits how many calls of a client wait for locks in the cluster. A call is queued in the client
 * only if other calls wait in the cluster for the same lock, which they get first anyway. So a call
 * never waits for a call that wants another lock, which could cause a deadlock.
 */
export class LockQueue {
  readonly #clock: Clock;
  readonly #locks = new Map<string, Candidates>();
  #waiting = 0;

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /**
   * Resolves with true when the call may ask the cluster for the lock. The caller must call `leave`
   * when it has the lock or gives up. Resolves with false on a timeout, or if the signal aborts.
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
    // `leave` removes a call from `queued` when it lets the call proceed.
    return !queued.delete(turn);
  }

  /** Ends the wait of a call in the cluster, and lets the next call for the same lock proceed. */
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
