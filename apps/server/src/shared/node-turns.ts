import type { Clock } from '@dle/common';
import type { TimeBudget } from '@dle/common/internal';

/** Work for many waiting clients goes on for this time in each turn, however busy the node is. */
export const MIN_SLICE_MS = 5;

/** What `inTurns` needs, with a clock that has timers. */
export interface NodeTurns {
  readonly clock: Clock;
  readonly turns: TimeBudget;
}
