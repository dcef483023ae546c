import { breathe } from '../interruption.js';
import { type Figure, type FigureOf, latency, throughput } from './figures.js';
import type { LatencyResult, RoundResult } from './subject.js';
import type { SubjectName } from './subject-names.js';
import type { WorkloadContext } from './workload-plan.js';

export interface Competitor {
  readonly subject: SubjectName;
  readonly action: string;
  /** Title of the progress line. */
  readonly title: string;
}

/** Runs rounds of all subjects in turns. The first round of each is not counted. */
export async function rounds<Result>(
  { stage, rounds: count, signal }: WorkloadContext,
  competitors: readonly Competitor[],
  amount: number,
): Promise<Result[][]> {
  const results: Result[][] = competitors.map(() => []);
  for (let round = -1; round < count; round++) {
    for (const [place, { subject, action }] of competitors.entries()) {
      await breathe(signal);
      const result = await stage.ask<Result>(subject, action, amount);
      if (round >= 0) results[place]!.push(result);
    }
  }
  return results;
}

/** Returns the operations per second of each subject. */
export async function throughputs(
  context: WorkloadContext,
  workload: string,
  competitors: readonly Competitor[],
  amount: number,
): Promise<Figure[]> {
  const results = await rounds<RoundResult>(context, competitors, amount);
  return competitors.map((one, at) => throughput(of(context, workload, one), results[at]!));
}

/** Returns the latencies of each subject. */
export async function latencies(
  context: WorkloadContext,
  workload: string,
  competitors: readonly Competitor[],
  amount: number,
): Promise<Figure[]> {
  const results = await rounds<LatencyResult>(context, competitors, amount);
  return competitors.map((one, at) => latency(of(context, workload, one), results[at]!));
}

function of({ keys }: WorkloadContext, workload: string, { title }: Competitor): FigureOf {
  return { workload, keys, subject: title };
}
