import { Dice } from '@dle/common/testing';
import { calmPlan } from './calm/calm-plan.js';
import { withImpatientClients } from './impatient/impatient-plan.js';
import { drawColdness, drawPlan, drawPriorities, drawSingleFault, type Plan } from './plan.js';
import { hasRedisClients, withRedisClients } from './redis/redis-plan.js';
import { drawThresholds, type ThresholdPlan } from './thresholds.js';

/** Everything that a seed decides before its run. The first line of a trace prints it. */
export interface SeedPlan extends Plan {
  readonly thresholds: ThresholdPlan;
}

/**
 * `true` gives every seed Redis clients, `impatient` gives it only the impatient ones, and `calm`
 * runs a cluster without a sick node.
 */
export type RedisChoice = boolean | 'impatient' | 'calm';

/** Draws the plan of a seed. */
export function planOf(
  seed: number,
  redis: RedisChoice = false,
  dice: Dice = new Dice(seed, 0),
): SeedPlan {
  const plan = {
    ...drawPlan(dice, new Dice(seed, 1)),
    ...drawPriorities(new Dice(seed, 4)),
    ...drawColdness(new Dice(seed, 5)),
    ...drawSingleFault(new Dice(seed, 6)),
  };
  const thresholds = drawThresholds(new Dice(seed, 3));
  if (!redis && !hasRedisClients(seed)) return { ...plan, thresholds };
  const withRedis = withRedisClients(plan, new Dice(seed, 2), thresholds.server);
  if (redis === 'calm') return { ...calmPlan(withRedis, new Dice(seed, 8)), thresholds };
  return {
    ...withImpatientClients(withRedis, new Dice(seed, 7), redis === 'impatient'),
    thresholds,
  };
}
