import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { nativeStatus } from '@dle/storage';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import type { Report } from '../report.js';
import { Steps } from '../steps.js';
import { count } from '../table.js';
import type { Target } from '../targets.js';
import { KEY_BYTES, VALUE_BYTES } from '../workload.js';
import { MAX_DRAWN } from './draws.js';
import type { Figure } from './figures.js';
import { linearity } from './opening-workloads.js';
import { Stage } from './stage.js';
import { storageReport } from './storage-report.js';
import { WORKLOADS, type WorkloadName } from './workloads.js';

/**
 * The size of a round of reads is fixed, at this many for each millisecond: about the rate of the
 * other stores.
 */
const READS_A_MS = 500;
const MIN_ROUND_MS = 50;
/** Limits a round of writes to a millisecond for each this many keys. */
const KEYS_A_ROUND_MS = 1_000;

export interface StorageOptions {
  readonly directory: string;
  /** Numbers of keys in ascending order. */
  readonly sizes: readonly number[];
  readonly rounds: number;
  readonly roundMs: number;
  readonly workloads: readonly WorkloadName[];
  /** The workloads that also run with more than the smallest number of keys. */
  readonly largeWorkloads: readonly WorkloadName[];
}

/** Compares dle with other embedded stores, each in its own process. */
export async function measureStorage(
  components: BenchComponents,
  options: StorageOptions,
): Promise<Report> {
  const machine = describeMachine(options.directory);
  const title = `dle bench storage: ${KEY_BYTES}-byte keys, ${VALUE_BYTES}-byte values, ${options.rounds} rounds`;
  const figures: Figure[] = [];
  const targets: Target[] = [];
  const steps = new Steps(components, () => {
    const all = [...targets, ...linearity({ figures })];
    return storageReport({ title, machine, addon: nativeStatus(), figures, targets: all });
  });
  for (const keys of options.sizes) {
    const directory = join(options.directory, String(keys));
    mkdirSync(directory);
    const stage = new Stage(components, { directory, keys });
    const context = {
      ...components,
      stage,
      keys,
      rounds: options.rounds,
      ...roundSizes(options, keys),
    };
    const plans = workloadsAt(options, keys).map((name) => WORKLOADS[name]);
    try {
      for (const [at, plan] of plans.entries()) {
        await steps.run(`${count(keys)} keys, ${plan.title}`, async () => {
          const measured = await plan.measure(context);
          figures.push(...measured.figures);
          targets.push(...measured.targets);
        });
        const later = new Set(plans.slice(at + 1).flatMap(({ subjects }) => [...subjects]));
        for (const subject of plan.subjects) if (!later.has(subject)) await stage.remove(subject);
      }
    } finally {
      await stage.removeAll();
    }
  }
  return steps.report();
}

function workloadsAt(options: StorageOptions, keys: number): WorkloadName[] {
  const { workloads, largeWorkloads, sizes } = options;
  return workloads.filter((name) => {
    if (keys !== sizes[0] && !largeWorkloads.includes(name)) return false;
    const at = WORKLOADS[name].sizes;
    if (at === 'each') return true;
    return keys === (at === 'smallest' ? sizes[0] : sizes.at(-1));
  });
}

function roundSizes({ roundMs }: StorageOptions, keys: number): { reads: number; roundMs: number } {
  return {
    reads: Math.min(keys, MAX_DRAWN, READS_A_MS * roundMs),
    roundMs: Math.min(roundMs, Math.max(MIN_ROUND_MS, Math.round(keys / KEYS_A_ROUND_MS))),
  };
}
