import { drive, type Operate, type Round } from './drive.js';
import type { EtcdOperation } from './etcd-cluster.js';
import type { EtcdLoad } from './etcd-load.js';
import { type BenchComponents, inTurns, summarizeOutcome } from './in-turns.js';
import type { Row } from './rows.js';
import type { DistanceOptions } from './zones/distance.js';

/** Duration of the uncounted first round, relative to the others. */
const FIRST_ROUND = 1 / 3;
/** Most rounds of a warm-up. It keeps short benchmarks short. */
const MAX_WARM_UP_ROUNDS = 20;
const FULL_OPERATIONS = 100_000;

/**
 * Returns the size of this run relative to a full one. Warm-ups and numbers of clients shrink by
 * this factor.
 */
export function shareOf(operations: number): number {
  return Math.min(1, operations / FULL_OPERATIONS);
}

export interface RoundOptions extends DistanceOptions {
  /** Most operations in a round. */
  readonly operations: number;
  /** No operation of a round starts after this time. */
  readonly roundMs: number;
  readonly rounds: number;
}

/** The ways to drive etcd that are installed. */
export interface EtcdClients {
  readonly node?: Readonly<Record<EtcdOperation, Operate>> | undefined;
  readonly go?: EtcdLoad | undefined;
}

interface RowPlan extends Pick<Row, 'operation' | 'inFlight' | 'durability'> {
  readonly subject: Operate;
  readonly limit: Operate;
  readonly etcd?: EtcdOperation;
  /** Connections of the Go client of etcd. Default: as many as it is fastest with. */
  readonly connections?: number;
  /** Duration of a warm-up of the subject alone, for code that has not run before. */
  readonly compileMs?: number;
}

/** Measures a cluster, its limit (the same work without consensus) and etcd in turns. */
export class Comparer {
  readonly #components: BenchComponents;
  readonly #etcd: EtcdClients;
  readonly #options: RoundOptions;

  constructor(components: BenchComponents, etcd: EtcdClients, options: RoundOptions) {
    this.#components = components;
    this.#etcd = etcd;
    this.#options = options;
  }

  async row(plan: RowPlan): Promise<Row> {
    const { subject, limit, etcd, connections, compileMs = 0, ...row } = plan;
    const { operations: count, roundMs, rounds } = this.#options;
    const load = { inFlight: row.inFlight, count, signal: this.#components.signal };
    const timed = (operate: Operate) => (maxMs: number) => drive(operate, { ...load, maxMs });
    const { node, go } = this.#etcd;
    await warmUp(timed(subject), compileMs * shareOf(count));
    const outcome = await inTurns(this.#components, {
      name: `${row.operation.trim()}, ${row.inFlight} in flight`,
      subject: timed(subject),
      limit: timed(limit),
      peer: etcd && node && timed(node[etcd]),
      fastestPeer:
        etcd && go && ((maxMs: number) => go.drive(etcd, { ...load, connections, maxMs })),
      warmUp: roundMs * FIRST_ROUND,
      round: roundMs,
      rounds,
    });
    return { ...row, ...summarizeOutcome(outcome) };
  }
}

/** Runs rounds for `ms`, so that the runtime compiles the code that they use. */
export async function warmUp(round: (maxMs: number) => Promise<Round>, ms: number): Promise<void> {
  const end = performance.now() + ms;
  for (let done = 0; done < MAX_WARM_UP_ROUNDS && performance.now() < end; done++) {
    await round(end - performance.now());
  }
}
