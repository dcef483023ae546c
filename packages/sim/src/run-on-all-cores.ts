import { Worker } from 'node:worker_threads';
import type { SeedReport } from './seed-report.js';
import type { SimulationOptions } from './simulation.js';

/** Most objects of a run are short-lived. A large young generation avoids copying them. */
const YOUNG_GENERATION_MB = 64;

export interface ManySeeds {
  readonly first: number;
  readonly count: number;
  /** Number of threads. */
  readonly jobs: number;
  /** Whether to start no more seeds after the first failure. */
  readonly untilFailure: boolean;
  /** Starts no more seeds after it is aborted. */
  readonly signal: AbortSignal;
}

/** Runs many seeds on several threads. Calls `done` for each result, in any order. */
export async function runOnAllCores(
  { first, count, jobs, untilFailure, signal }: ManySeeds,
  options: Pick<SimulationOptions, 'events' | 'redis'>,
  done: (report: SeedReport) => void,
): Promise<void> {
  let next = first;
  let end = first + count;
  const work = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(new URL('./sim-worker.js', import.meta.url), {
        workerData: options,
        resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
      });
      const goOn = (): void => {
        if (next < end && !signal.aborted) worker.postMessage(next++);
        else void worker.terminate().then(() => resolve());
      };
      worker.on('error', reject);
      worker.on('message', (report: SeedReport) => {
        if (untilFailure && report.failure !== undefined) end = next;
        done(report);
        goOn();
      });
      goOn();
    });
  await Promise.all(Array.from({ length: Math.min(jobs, count) }, work));
}
