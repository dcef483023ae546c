import type { Round } from './drive.js';
import { breathe } from './interruption.js';
import type { Report } from './report.js';
import { type Summary, summarize } from './summary.js';

export interface BenchComponents {
  readonly signal: AbortSignal;
  /** Shows the current step. */
  readonly progress: (what: string) => void;
  /** Takes the results so far, which are then not lost if the benchmark does not end. */
  readonly keep: (report: Report) => void;
}

/**
 * The measured product (the subject), and its limit: the same work without the store or without
 * consensus.
 */
export interface Comparison<Size, Result> {
  readonly name: string;
  readonly subject: (size: Size) => Promise<Result>;
  readonly limit: (size: Size) => Promise<Result>;
  /** An alternative product, if it is installed. */
  readonly peer?: ((size: Size) => Promise<Result>) | undefined;
  /** The same product with its fastest client, which is not one for Node. */
  readonly fastestPeer?: ((size: Size) => Promise<Result>) | undefined;
  /** Size of a first round that is not counted. It is long enough to get all code compiled. */
  readonly warmUp: Size;
  readonly round: Size;
  readonly rounds: number;
}

export interface Outcome<Result> {
  readonly subject: readonly Result[];
  readonly limit: readonly Result[];
  readonly peer?: readonly Result[] | undefined;
  readonly fastestPeer?: readonly Result[] | undefined;
}

/**
 * Alternates rounds of the subject and of its limit, so that changes of the machine affect both.
 */
export async function inTurns<Size, Result>(
  { progress, signal }: BenchComponents,
  comparison: Comparison<Size, Result>,
): Promise<Outcome<Result>> {
  progress(comparison.name);
  const { subject, limit, peer, fastestPeer, warmUp, round, rounds } = comparison;
  const turns = [subject, limit, peer, fastestPeer];
  for (const turn of turns) await turn?.(warmUp);
  const results = turns.map((turn): Result[] | undefined => turn && []);
  for (let done = 0; done < rounds; done++) {
    for (const [at, turn] of turns.entries()) {
      await breathe(signal);
      results[at]?.push(await turn!(round));
    }
  }
  return { subject: results[0]!, limit: results[1]!, peer: results[2], fastestPeer: results[3] };
}

export interface Summaries {
  readonly measured: Summary;
  /** The same work without the store, or without consensus. */
  readonly limit: Summary;
  /** The same work with an alternative product, from a Node application. */
  readonly peer?: Summary | undefined;
  /** The same product with its fastest client. */
  readonly fastestPeer?: Summary | undefined;
}

export function summarizeOutcome({ subject, limit, peer, fastestPeer }: Outcome<Round>): Summaries {
  return {
    measured: summarize(subject),
    limit: summarize(limit),
    peer: peer && summarize(peer),
    fastestPeer: fastestPeer && summarize(fastestPeer),
  };
}
