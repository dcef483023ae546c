import type { RecordedCall } from '../clients/call-log.js';
import type { Content } from './model.js';

/** Longest delay of a call whose conditions are met, in milliseconds. */
const LATE_MS = 100;

interface Waiting {
  readonly revision: number;
  readonly call: RecordedCall;
  /** Since when it could have been done. Undefined while its conditions are not met. */
  since: number | undefined;
}

/**
 * Finds calls that waited for their conditions and were done long after these were met. It looks
 * only at calls in an undisturbed cluster.
 */
export class LateAnswers {
  readonly #waiting: Set<Waiting>;

  constructor(calls: readonly RecordedCall[]) {
    const waiting = calls.flatMap((call): Waiting[] => {
      const { outcome, waitsUndisturbed } = call;
      if (!waitsUndisturbed || outcome.kind !== 'done' || !outcome.answer.succeeded) return [];
      return [{ revision: outcome.revision, call, since: undefined }];
    });
    this.#waiting = new Set(waiting);
  }

  /** Returns the call of the entry at `index` if it was done too late. */
  find(index: number, writtenAt: number): { call: RecordedCall; lateMs: number } | undefined {
    for (const waiting of this.#waiting) {
      if (waiting.revision !== index) continue;
      this.#waiting.delete(waiting);
      const { call, since = writtenAt } = waiting;
      const lateMs = writtenAt - Math.max(since, call.began);
      if (lateMs > LATE_MS) return { call, lateMs };
    }
    return undefined;
  }

  /** To be called before and after each entry. Keys may have expired since the last one. */
  look(writtenAt: number, isMet: (content: Content) => boolean): void {
    for (const waiting of this.#waiting) {
      if (isMet(waiting.call)) waiting.since ??= writtenAt;
      else waiting.since = undefined;
    }
  }
}
