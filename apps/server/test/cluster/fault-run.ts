import { systemClock } from '@dle/common';
import { audit } from '../../src/testing/history/audit.js';
import { History, type Operation } from '../../src/testing/history/history.js';
import { Churn } from './churn.js';
import { ExpiringKeys } from './expiring-keys.js';
import { FaultyCluster } from './faulty-cluster.js';
import { LockHolders } from './lock-holders.js';
import { APART } from './loops.js';
import { type Fault, injectFaults, scheduleOf } from './nemesis.js';
import { QUEUES, QueueWorkers } from './queue-workers.js';
import { Transfers } from './transfers.js';
import { Watchers } from './watchers.js';
import { resultOf, Workload } from './workload.js';

export interface FaultRunOptions {
  readonly seed: number;
  /** How long faults are injected, in milliseconds. */
  readonly durationMs: number;
  /** Directory for the data, which is kept. Default: a temporary directory, which is deleted. */
  readonly dataDir?: string;
  /** Default: the faults that the seed selects. */
  readonly schedule?: readonly Fault[];
  /** Whether clients also use transactions, locks and times to live. Default true. */
  readonly coordinates?: boolean;
  /** Whether workers of a queue also run, which takes longer. Default true. */
  readonly hasJobs?: boolean;
  /** Timeout for a change of members. The default is short, so that it does not delay faults. */
  readonly changeTimeoutMs?: number;
}

export interface FaultRunReport {
  readonly seed: number;
  /** The injected faults and the nodes they affected. */
  readonly hits: readonly string[];
  /** Violations of the guarantees. */
  readonly problems: readonly string[];
  /** Number of operations by outcome. */
  readonly outcomes: Readonly<Record<Operation['outcome'], number>>;
  /** Time from the end of the last fault to the next acknowledged write, in milliseconds. */
  readonly recoveryMs: number;
}

/** Small segments, so that the log starts new ones during the run. */
const FLAGS = ['--segment-size', '1MB'];
/** A log so short that members need snapshots after they were down. */
const SMALL_LOG_FLAGS = ['--segment-size', '128KB', '--log-retention-bytes', '256KB'];
/** Every third seed has a short log. */
const SMALL_LOG_SEEDS = 3;
/** Number of additional nodes. Ids are never reused, so each added member needs a new node. */
const EXTRA_NODES = 6;
/** Key of the write that shows that the cluster serves again. */
const RECOVERY_KEY = `${APART}recovered`;
/** Number of concurrent reads. */
const READERS = 20;

/**
 * Runs a cluster and clients, and injects the faults of one seed. Then all faults end and the nodes
 * must converge. The content of the nodes and the results of the clients must be linearizable.
 */
export async function faultRun(options: FaultRunOptions): Promise<FaultRunReport> {
  const { seed, durationMs, dataDir, schedule = scheduleOf(seed, durationMs) } = options;
  const hasSmallLog = seed % SMALL_LOG_SEEDS === 0;
  const history = new History(systemClock);
  const problems: string[] = [];
  let hits: readonly string[] = [];
  let recoveryMs = Number.NaN;
  let contents = new Map<number, Map<string, Uint8Array>>();
  const cluster = await FaultyCluster.start({
    flags: hasSmallLog ? SMALL_LOG_FLAGS : FLAGS,
    extraNodes: EXTRA_NODES,
    ...(dataDir === undefined ? {} : { dataDir }),
  });
  const churn = new Churn(cluster, options.changeTimeoutMs);
  const workload = new Workload(cluster, history, seed);
  const watchers = new Watchers(cluster, history, seed, hasSmallLog);
  const { coordinates = true, hasJobs = coordinates } = options;
  const kinds = [
    ...(coordinates ? [ExpiringKeys, Transfers, LockHolders] : []),
    ...(hasJobs ? [QueueWorkers] : []),
  ];
  const others = kinds.map((Clients) => new Clients(cluster, seed));
  try {
    hits = await injectFaults(cluster, churn, schedule);
    recoveryMs = await cluster.recovered(RECOVERY_KEY);
    await churn.finish();
    await workload.stop();
    await cluster.settled();
    await Promise.all(others.map((clients) => clients.finish()));
    await readAgain(cluster, history);
    await watchers.finish();
    await cluster.processes.converged();
    contents = await contentsOf(cluster);
  } catch (thrown) {
    problems.push(Error.isError(thrown) ? (thrown.stack ?? thrown.message) : String(thrown));
  } finally {
    // Clients that are still running would otherwise use the next cluster on these ports.
    await Promise.all([workload.stop(), ...[watchers, ...others].map((one) => one.close())]);
    await churn.close();
    await cluster.destroy();
  }
  for (const one of [workload, watchers, ...others, cluster]) problems.push(...one.problems);
  problems.push(...audit(history, contents, [APART, QUEUES]), ...idleProblems(history));
  return { seed, hits, problems, outcomes: countOutcomes(history), recoveryMs };
}

/** Reads all keys with their revisions. The revision shows whether a write was applied twice. */
async function readAgain(cluster: FaultyCluster, history: History): Promise<void> {
  const keys = new Set(history.operations.map(({ key }) => key)).values();
  const client = cluster.processes.client(cluster.endpoints);
  const read = async (): Promise<void> => {
    for (const key of keys) {
      const intent = { client: 'the last reader', kind: 'get', key } as const;
      await history.record(intent, async () => resultOf(await client.entry(key)));
    }
  };
  await Promise.all(Array.from({ length: READERS }, read));
  await client.close();
}

async function contentsOf(cluster: FaultyCluster): Promise<Map<number, Map<string, Uint8Array>>> {
  const contents = new Map<number, Map<string, Uint8Array>>();
  for (const id of cluster.ids) contents.set(id, await cluster.contents(id));
  return contents;
}

/** A run without successful operations proves nothing, so it is a problem. */
function idleProblems({ operations }: History): string[] {
  const done = new Set(
    operations.filter(({ outcome }) => outcome === 'ok').map(({ kind }) => kind),
  );
  const kinds = ['put', 'get', 'del', 'increment'] as const;
  const missing = kinds.filter((kind) => !done.has(kind));
  return missing.map((kind) => `no ${kind} has succeeded: the run has shown nothing`);
}

function countOutcomes({ operations }: History): Record<Operation['outcome'], number> {
  const counts = { ok: 0, refused: 0, unknown: 0, failed: 0 };
  for (const { outcome } of operations) counts[outcome]++;
  return counts;
}
