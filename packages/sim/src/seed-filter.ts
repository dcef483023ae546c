import { UsageError } from '@dle/cli-kit';
import { planOf, type RedisChoice } from './seed-plan.js';

/** A search ends with an error after this many seeds in a row that do not match. */
const MOST_SKIPPED = 1_000_000;

/** The conditions of `--short`. They skip the clients and phases that take most of the time. */
const SHORT = [
  'nodes=3',
  'partitionedStartMs=0',
  'redis=none',
  'redis.impatient=none',
  'coordination.clients=0',
  'coordination.lastFault=none',
  'coordination.outlivesSessions=false',
  'singleFault=none',
  'opensAgain=false',
];

export interface SeedFilter {
  /** Conditions on the plan of a seed: `PATH`, `PATH=VALUE` or `PATH=LOW..HIGH`. */
  readonly where: readonly string[];
  /** Adds the conditions of short runs, except for the paths that `where` names. */
  readonly short: boolean;
  readonly redis: RedisChoice;
}

/** Yields the seeds from `first` on whose plan meets all conditions. The filter changes no run. */
export function* matchingSeeds(first: number, filter: SeedFilter): Generator<number, never> {
  const { where, short, redis } = filter;
  const isNamed = (condition: string): boolean =>
    where.some((own) => `${pathOf(own)}.`.startsWith(`${pathOf(condition)}.`));
  const conditions = [...where, ...(short ? SHORT.filter((one) => !isNamed(one)) : [])];
  for (let seed = first, last = first; seed - last < MOST_SKIPPED; seed++) {
    const plan = planOf(seed, redis);
    if (!conditions.every((condition) => meets(plan, condition))) continue;
    last = seed;
    yield seed;
  }
  throw new UsageError(`no seed has a plan with ${conditions.join(',')}`);
}

function pathOf(condition: string): string {
  return condition.split('=')[0]!;
}

/** A list meets a condition if one of its elements does. A missing value is `none`. */
function meets(plan: object, condition: string): boolean {
  const [path = '', wanted] = condition.split('=');
  let found: unknown = plan;
  for (const name of path.split('.'))
    found = (found as Record<string, unknown> | undefined)?.[name];
  if (wanted === undefined) return Boolean(found);
  const [low, high] = wanted.split('..');
  return [found ?? 'none'].flat().some((value) => {
    if (high === undefined) return String(value) === wanted;
    return Number(low) <= Number(value) && Number(value) <= Number(high);
  });
}
