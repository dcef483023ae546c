import { measureCluster } from './cluster.js';
import {
  FLEET_WORKLOAD_NAMES,
  type FleetWorkloadName,
  measureFleet,
} from './fleet/measure-fleet.js';
import { measureGrowth } from './growth/measure-growth.js';
import type { BenchComponents } from './in-turns.js';
import { measureOpenLoop } from './open-loop.js';
import { measureOperations } from './operations.js';
import { measureRedis, REDIS_WORKLOAD_NAMES, type RedisWorkloadName } from './redis.js';
import type { Report } from './report.js';
import { measureStore } from './single-store.js';
import { measureStorage } from './storage/measure-storage.js';
import { WORKLOAD_NAMES, type WorkloadName } from './storage/workloads.js';
import { type DistanceOptions, distanceNotes } from './zones/distance.js';
import { measureZones } from './zones/measure-zones.js';

export type BenchName =
  | 'store'
  | 'cluster'
  | 'fleet'
  | 'latency'
  | 'storage'
  | 'growth'
  | 'redis'
  | 'operations'
  | 'zones';

/** The settings of all benchmarks. Each benchmark uses some of them. */
export interface Settings extends DistanceOptions {
  readonly operations: number;
  /** Numbers of keys in ascending order. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  readonly roundMs: number;
  readonly kills: number;
  readonly workloads: readonly WorkloadName[];
  readonly largeWorkloads: readonly WorkloadName[];
  readonly fleetWorkloads: readonly FleetWorkloadName[];
  readonly redisWorkloads: readonly RedisWorkloadName[];
}

type Measure = (
  components: BenchComponents,
  options: Settings & { readonly directory: string },
) => Promise<Report>;

const BENCHES: Readonly<Record<BenchName, Measure>> = {
  store: measureStore,
  cluster: measureCluster,
  fleet: measureFleet,
  latency: measureOpenLoop,
  storage: measureStorage,
  growth: measureGrowth,
  redis: measureRedis,
  operations: measureOperations,
  zones: measureZones,
};

/** Runs a benchmark, and adds the simulated network distance to each of its reports. */
export async function runBench(
  name: BenchName,
  components: BenchComponents,
  options: Parameters<Measure>[1],
): Promise<Report> {
  const noted = (report: Report): Report => ({
    ...report,
    notes: [...distanceNotes(options.distance), ...report.notes],
  });
  const keep = (report: Report): void => components.keep(noted(report));
  return noted(await BENCHES[name]({ ...components, keep }, options));
}

export const BENCH_NAMES: readonly BenchName[] = Object.keys(BENCHES) as BenchName[];

export function isBenchName(name: string): name is BenchName {
  return Object.hasOwn(BENCHES, name);
}

const USUAL: Settings = {
  operations: 100_000,
  sizes: [1_000_000, 10_000_000],
  rounds: 5,
  roundMs: 1_200,
  kills: 20,
  workloads: WORKLOAD_NAMES,
  largeWorkloads: WORKLOAD_NAMES,
  fleetWorkloads: FLEET_WORKLOAD_NAMES,
  redisWorkloads: REDIS_WORKLOAD_NAMES,
};

export const DEFAULTS: Readonly<Record<BenchName, Settings>> = {
  store: USUAL,
  cluster: { ...USUAL, rounds: 3 },
  fleet: { ...USUAL, rounds: 3, roundMs: 1_000 },
  latency: { ...USUAL, rounds: 3 },
  storage: { ...USUAL, roundMs: 1_000 },
  growth: { ...USUAL, sizes: [1_000_000, 10_000_000, 50_000_000] },
  redis: USUAL,
  operations: USUAL,
  zones: { ...USUAL, rounds: 3, roundMs: 1_000, distance: 'zones' },
};
