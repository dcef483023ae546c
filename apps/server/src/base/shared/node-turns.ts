import type { Clock } from '@dle/common';
import type { TimeBudget } from '@dle/common/internal';

/** Work for waiting clients gets at least this many milliseconds in each turn, even under load. */
export const MIN_SLICE_MS = 5;

/** What `inTurns` needs, with a clock that has timers. */
export interface NodeTurns {
  readonly clock: Clock;
  readonly turns: TimeBudget;
}
