import type { Dice } from '@dle/common/testing';
import type { ImpatientPlan, Plan } from '../plan.js';

/**
 * Adds impatient clients to one in three plans with Redis clients. With `isAlone`, every plan gets
 * them, and loses the other clients and the phases that take most of the time.
 */
export function withImpatientClients(plan: Plan, dice: Dice, isAlone: boolean): Plan {
  const impatient: ImpatientPlan = {
    connections: dice.pick([3, 5, 8]),
    change: dice.pick(['transfer', 'election', undefined, undefined, undefined, undefined]),
  };
  const redis = { ...plan.redis!, impatient };
  if (!isAlone) return dice.chance(1 / 3) ? { ...plan, redis } : plan;
  const { singleFault: _, workload, coordination, operator, ...rest } = plan;
  const others = { owners: [], queues: [], further: [], tellers: 0, writers: 0 };
  return {
    ...rest,
    nodes: Math.min(plan.nodes, 3),
    spares: plan.losesData ? plan.spares : Math.min(plan.spares, 1),
    partitionedStartMs: 0,
    formsWithoutFaults: true,
    endsVerified: false,
    opensAgain: false,
    workload: { ...workload, maxValueBytes: Math.min(workload.maxValueBytes, 500) },
    operator: { ...operator, lastChanges: 0 },
    coordination: { ...coordination, clients: 0, lastFault: undefined },
    redis: { ...redis, ...others, hasInspector: false },
  };
}
