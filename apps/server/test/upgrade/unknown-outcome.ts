/** On a busy machine the leader can change at any time. */

/** Errors that a change of the leader can cause. */
const CODES: ReadonlySet<unknown> = new Set(['DLE_OUTCOME_UNKNOWN', 'DLE_TIMEOUT']);

const MAX_ATTEMPTS = 10;

/** The error class may belong to another release, so this looks only at the code. */
export function isUnknownOutcome(thrown: unknown): boolean {
  return CODES.has((thrown as { code?: unknown }).code);
}

/** Retries an idempotent call until its outcome is known. */
export async function untilKnown<T>(call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (thrown) {
      if (!isUnknownOutcome(thrown) || attempt === MAX_ATTEMPTS) throw thrown;
    }
  }
}
