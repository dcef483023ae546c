import { Worker } from 'node:worker_threads';
import type { SeedReport } from './seed-report.js';
import type { SimulationOptions } from './simulation.js';

/** Most objects of a run are short-lived. A large young generation avoids copying them. */
const YOUNG_GENERATION_MB = 64;

/** A seed takes seconds. After this real time, the code under test is in an endless loop. */
const ENDLESS_MS = 300_000;

export interface ManySeeds {
  readonly seeds: Iterator<number, never>;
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
  { seeds, count, jobs, untilFailure, signal }: ManySeeds,
  options: Pick<SimulationOptions, 'events' | 'redis'>,
  done: (report: SeedReport) => void,
): Promise<void> {
  let left = count;
  const work = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(new URL('./sim-worker.js', import.meta.url), {
        workerData: options,
        resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
      });
      let watchdog: NodeJS.Timeout | undefined;
      const goOn = (): void => {
        clearTimeout(watchdog);
        if (left-- <= 0 || signal.aborted) return void worker.terminate().then(() => resolve());
        const seed = seeds.next().value;
        worker.postMessage(seed);
        // A run with more events may take any time.
        if (options.events === undefined) watchdog = setTimeout(giveUp, ENDLESS_MS, seed);
      };
      const giveUp = (seed: number): void => {
        void worker.terminate();
        reject(
          new Error(
            `a run hangs\nseed ${seed}: it does not end within ${ENDLESS_MS} ms of real time`,
          ),
        );
      };
      worker.on('error', reject);
      worker.on('message', (report: SeedReport) => {
        if (untilFailure && report.failure !== undefined) left = 0;
        done(report);
        goOn();
      });
      goOn();
    });
  await Promise.all(Array.from({ length: Math.min(jobs, count) }, work));
}
