import type { Clock } from '@dle/common';
import type { FairTurns } from '@dle/net';

/** Even if requests have used up the turn, steps go on for this time, in milliseconds. */
const MIN_SLICE_MS = 5;

export interface TurnComponents {
  readonly clock: Clock;
  readonly turns: FairTurns;
}

/** Runs `steps` to their end. They pause at a `yield` when this turn has no more time for clients. */
export function inTurns(components: TurnComponents, steps: Iterator<void>): void {
  const { clock, turns } = components;
  const sliceEndsAt = clock.now() + MIN_SLICE_MS;
  while (steps.next().done !== true) {
    const now = clock.now();
    if (turns.hasTime(now) || now < sliceEndsAt) continue;
    turns.postpone(() => inTurns(components, steps));
    return;
  }
}
