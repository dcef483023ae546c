import { untilAborted } from '@dle/common/internal';
import { Comparer, type EtcdClients, type RoundOptions } from './comparer.js';
import { COORDINATION_NOTES, CoordinationBench } from './coordination.js';
import { BUSY, ClusterWork, DURABILITY, NODES, WARM_UP_MS, withCluster } from './dle-cluster.js';
import { drive, type Operate } from './drive.js';
import { EtcdCluster } from './etcd-cluster.js';
import { EtcdLoad } from './etcd-load.js';
import type { BenchComponents } from './in-turns.js';
import { describeMachine } from './machine.js';
import type { Plot } from './plots.js';
import { Probe } from './probe.js';
import { RECORD_BYTES } from './raw-disk.js';
import { measureReplicate, REPLICATE_NOTE } from './replicate.js';
import type { Report } from './report.js';
import { byCallers, etcdTargets, ofLimit, type Row, rowBars, rowTable } from './rows.js';
import { Steps } from './steps.js';
import { count } from './table.js';
import { atLeast, atMost, type Target, target } from './targets.js';
import { CLUSTER_RECORDS, Operations, recordsInWords, seededRandom } from './workload.js';

/** dle and etcd need this many concurrent callers to reach their highest rates. */
const MAX_IN_FLIGHT = 1_024;
const IN_FLIGHT = [1, BUSY, MAX_IN_FLIGHT] as const;

const notes = (rounds: number): string[] => [
  'Latency: from the call of the client until its promise resolved.',
  'In flight: concurrent callers of one client in this process.',
  'Limit: three bare Node processes without consensus. put: the client sends each put to all three.',
  'They write, fdatasync and acknowledge; puts that arrive during a flush share the next one. A put is',
  'done when two have acknowledged it. get: one process returns a value of the same size.',
  `Measured after a warm-up of up to ${WARM_UP_MS / 1_000} s.`,
  `Medians of ${rounds} alternating rounds of cluster and limit; ± is half of the difference of best and worst.`,
  'Client, nodes and probe share the processors of this machine.',
  ...COORDINATION_NOTES,
  REPLICATE_NOTE,
];

export interface ClusterOptions extends RoundOptions {
  /** Directory for the data of the nodes and the bare processes. */
  readonly directory: string;
}

/**
 * Compares three real nodes with etcd, and with the limit: three bare processes without consensus
 * (see `Probe`).
 */
export async function measureCluster(
  components: BenchComponents,
  options: ClusterOptions,
): Promise<Report> {
  const { signal, progress } = components;
  const { directory, distance, operations, rounds, roundMs } = options;
  const machine = describeMachine(directory);
  const title = `dle bench cluster: ${NODES} processes on 127.0.0.1; ${recordsInWords(CLUSTER_RECORDS)}`;
  progress('starting three nodes, and three bare processes');
  return withCluster(options, signal, async (cluster, client) => {
    const work = new ClusterWork(client, operations);
    const probe = new Probe(directory, distance);
    const etcd = new EtcdCluster(directory, distance);
    const clients: { -readonly [Name in keyof EtcdClients]: EtcdClients[Name] } = {};
    const basic: Row[] = [];
    const more: Row[] = [];
    const targets: Target[] = [];
    const steps = new Steps(components, () => ({
      title,
      machine,
      tables: [rowTable([...basic, ...more])],
      plots: plotsOf(basic, more),
      targets,
      notes: [...notes(rounds), ...etcdNotes(clients)],
    }));
    try {
      await untilAborted(signal, probe.connect());
      if (EtcdCluster.isInstalled) {
        await steps.run('starting etcd', async () => {
          const leader = await untilAborted(signal, etcd.start());
          await fillEtcd(etcd, work, signal);
          clients.node = etcd.operations(work.records, work.order);
          if (!EtcdLoad.canBeBuilt) return;
          progress('building the Go program that drives etcd');
          clients.go = new EtcdLoad(
            await EtcdLoad.build(directory, signal),
            leader,
            CLUSTER_RECORDS,
          );
        });
      }
      progress('warming up');
      await work.prepare(signal);
      const comparer = new Comparer(components, clients, options);
      await steps.run('puts and gets', async () => {
        for await (const row of basicRows(comparer, work, probe)) basic.push(row);
        targets.push(...targetsOf(basic));
      });
      const { records } = work;
      const parts = { cluster, client, comparer, records, roundMs };
      const coordination = new CoordinationBench(components, parts);
      await steps.run('conditions and ranges', async () => {
        for await (const row of coordination.rows()) more.push(row);
        const range = more.at(-1)!;
        targets.push(...etcdTargets(`${range.operation}, relative to`, range, atLeast(2, '×')));
      });
      await steps.run('replicated commands', async () => {
        const measured = await measureReplicate(client, comparer, work);
        more.push(...measured.rows);
        targets.push(...measured.targets);
      });
      await steps.run('watches', async () => targets.push(await coordination.delivery()));
      await steps.run('locks', async () => targets.push(await coordination.handOver()));
      await steps.run('idle watches', async () => targets.push(...(await coordination.idle())));
      return steps.report();
    } finally {
      await Promise.all([probe.stop(), etcd.stop(), clients.go?.stop()]);
    }
  });
}

/** Writes all records. This is also the warm-up of the client for Node. */
async function fillEtcd(etcd: EtcdCluster, { records }: ClusterWork, signal: AbortSignal) {
  const shape = {
    count: records.count,
    records: records.count,
    order: 'sequential',
    writes: 0,
  } as const;
  const { put } = etcd.operations(records, new Operations(seededRandom(), shape));
  await drive(put, { inFlight: BUSY, count: records.count, signal });
}

async function* basicRows(
  comparer: Comparer,
  work: ClusterWork,
  probe: Probe,
): AsyncGenerator<Row> {
  // The payload is as large as a record of the log, which is the least that nodes must send and
  // write.
  const payload = new Uint8Array(RECORD_BYTES).fill(1);
  const limits: Record<keyof typeof DURABILITY, Operate> = {
    put: () => probe.put(payload),
    get: (at) => probe.get(work.key(at)),
  };
  for (const kind of ['put', 'get'] as const) {
    const plan = { operation: kind, etcd: kind, durability: DURABILITY[kind] };
    for (const inFlight of IN_FLIGHT) {
      // The warm-up of the nodes had no gets, so the first row of gets needs its own.
      const compileMs = kind === 'get' && inFlight === 1 ? WARM_UP_MS / 4 : 0;
      const contest = { subject: work[kind], limit: limits[kind], compileMs };
      yield await comparer.row({ ...plan, inFlight, ...contest });
    }
  }
}

function targetsOf(rows: readonly Row[]): Target[] {
  const row = (kind: string, inFlight: number): Row =>
    rows.find((one) => one.operation === kind && one.inFlight === inFlight)!;
  const [put, puts, gets] = [row('put', 1), row('put', MAX_IN_FLIGHT), row('get', BUSY)];
  const asLong = put.measured.medianMs / put.limit.medianMs;
  const reads = gets.measured.operationsPerSecond;
  const busiest = `put, ${count(MAX_IN_FLIGHT)} in flight, relative to`;
  return [
    target(`${busiest} the limit`, undefined, atLeast(0.65, '×'), ofLimit(puts)),
    target('time of a single put relative to the limit', undefined, atMost(1.7, '×'), asLong),
    target('linearizable get, 256 in flight', undefined, atLeast(130_000, 'ops/s'), reads),
    ...etcdTargets(busiest, puts, atLeast(12, '×')),
  ];
}

function plotsOf(basic: readonly Row[], more: readonly Row[]): Plot[] {
  const limit = 'limit (no consensus)';
  const of = (kind: string): Row[] => basic.filter(({ operation }) => operation === kind);
  return [
    ...byCallers('replicated puts', of('put'), limit),
    ...byCallers('linearizable gets', of('get'), limit),
    ...more.map((row) => {
      const operation = row.operation.replace('  the same', 'put ifRevision');
      const plain = operation.startsWith('range') ? undefined : 'limit: a plain put of dle';
      return rowBars({ ...row, operation }, plain);
    }),
  ];
}

function etcdNotes({ node, go }: EtcdClients): string[] {
  if (node === undefined)
    return ['etcd is LEFT OUT. To compare, install it (Debian: etcd-server).'];
  const nodes = 'etcd: three processes with default options. Its clients call the leader.';
  const fromNode = 'etcd Node: the client etcd3 in this process, which is slower than etcd itself.';
  if (go !== undefined) {
    return [nodes, 'etcd Go: a Go program with the client of etcd, its fastest.', fromNode];
  }
  return [
    nodes,
    fromNode,
    'The Go client of etcd, which is about three times as fast, is LEFT OUT. To measure it, install',
    'the Debian packages golang-go and golang-etcd-server-dev.',
  ];
}
