import type { Clock } from '@dle/common';
import { endOfTurn, quickNow } from '@dle/common/internal';

/** After a pause, upkeep may work for this part of the time that the pause took. */
const SHARE = 1 / 3;
const MAX_SLICE_MS = 10;

/**
 * Returns the function that long work awaits between its steps. In a quiet program, each call lets
 * the event loop turn. If the turns are long, several steps share one: the work would otherwise
 * take as many long turns as it has steps.
 */
export function fairPause(clock: Clock): () => Promise<void> {
  let sliceEndsAt = Number.NEGATIVE_INFINITY;
  let stepBeganAt = 0;
  return async () => {
    const pausedAt = quickNow(clock);
    // On a clock that stands still during work, a slice would never end.
    const hasTime = pausedAt > stepBeganAt && pausedAt < sliceEndsAt;
    stepBeganAt = pausedAt;
    if (hasTime) return;
    await endOfTurn(clock);
    stepBeganAt = quickNow(clock);
    sliceEndsAt = stepBeganAt + Math.min((stepBeganAt - pausedAt) * SHARE, MAX_SLICE_MS);
  };
}
