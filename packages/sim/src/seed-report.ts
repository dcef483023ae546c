import { setImmediate } from 'node:timers/promises';
import type { SimEvent } from './checks/coverage.js';
import {
  SimulationFailure,
  type SimulationOptions,
  type SimulationResult,
  simulate,
} from './simulation.js';

/**
 * The result of one seed with its failure, if any. It is plain data, to be sent to another thread.
 */
export interface SeedReport extends Omit<SimulationResult, 'coverage'> {
  readonly counts: ReadonlyMap<SimEvent, number>;
  readonly failure: FailureReport | undefined;
}

export interface FailureReport {
  readonly seed: number;
  /** The broken promise, in one or more lines. */
  readonly what: string;
  /** The same with the last events before it. */
  readonly message: string;
  /** Number of events and faults before the failure. */
  readonly events: number;
  readonly faults: number;
}

/** Runs one seed. An unhandled rejection is a failure as well. */
export async function runSeed(seed: number, options: SimulationOptions): Promise<SeedReport> {
  const rejections: unknown[] = [];
  const listen = (thrown: unknown): void => void rejections.push(thrown);
  process.on('unhandledRejection', listen);
  try {
    const outcome = await simulate(seed, options).catch((thrown: unknown) => {
      if (thrown instanceof SimulationFailure) return thrown;
      throw thrown;
    });
    // Runs do not use the event loop. Unhandled rejections are reported when it runs again.
    await setImmediate();
    if (outcome instanceof SimulationFailure) return reportOf(outcome.result, outcome);
    if (rejections.length === 0) return reportOf(outcome, undefined);
    const cause = new Error(`unhandled rejection: ${rejections[0]}`, { cause: rejections[0] });
    return reportOf(outcome, new SimulationFailure(outcome, [], options, cause));
  } finally {
    process.off('unhandledRejection', listen);
  }
}

function reportOf(
  { coverage, ...result }: SimulationResult,
  failed: SimulationFailure | undefined,
): SeedReport {
  const { seed, events, faults } = result;
  const failure = failed && { seed, what: failed.what, message: failed.message, events, faults };
  return { ...result, counts: coverage.counts, failure };
}
