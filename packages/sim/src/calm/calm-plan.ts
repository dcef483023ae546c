import type { Dice } from '@dle/common/testing';
import { type Plan, UNEVENNESS } from '../plan.js';

/** Turns a plan with Redis clients into that of a healthy cluster with the default timeouts. */
export function calmPlan(plan: Plan, dice: Dice): Plan {
  const { singleFault: _, coldTimeouts: __, priorities: ___, ...rest } = plan;
  const roundTripMs = dice.pick([0, 2, 60]);
  return {
    ...rest,
    nodes: dice.pick([3, 3, 3, 5]),
    spares: 0,
    options: { segmentSize: 65_536, electionTimeoutMs: 500, heartbeatIntervalMs: 50 },
    tuning: { core: { diskTimeoutMs: 5_000 } },
    skew: 0,
    partitionedStartMs: 0,
    ...(dice.chance(0.3) && { priorities: [50, 50, 0] }),
    calm: {
      roundTripMs,
      rolls: dice.chance(0.5),
      uneven: UNEVENNESS.filter(() => dice.chance(0.5)),
    },
  };
}
