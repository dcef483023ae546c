import type { Clock } from '@dle/common';
import { quickNow } from '@dle/common/internal';

/** The work rests this many times as long as it has worked, and so takes a fifth of the thread. */
const REST_FACTOR = 4;
const MAX_REST_MS = 40;
/** Shorter steps are not worth a timer. They add up. */
const MIN_WORK_MS = 0.5;

/**
 * Returns the function that work without a deadline awaits between its steps. A request to a node
 * needs several turns of the event loop. With `fairPause`, it would wait for a step in each turn.
 * `rest` gets 0 after a short step.
 */
export function restingPause(
  clock: Clock,
  rest: (ms: number) => Promise<void>,
): () => Promise<void> {
  let beganAt = quickNow(clock);
  let workedMs = 0;
  return async () => {
    workedMs += quickNow(clock) - beganAt;
    const restMs = workedMs < MIN_WORK_MS ? 0 : Math.min(workedMs * REST_FACTOR, MAX_REST_MS);
    if (restMs > 0) workedMs = 0;
    await rest(restMs);
    beganAt = quickNow(clock);
  };
}
