import { NODES, withCluster } from '../dle-cluster.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import type { Report } from '../report.js';
import { rowBars, rowTable } from '../rows.js';
import { Steps } from '../steps.js';
import { recordsInWords } from '../workload.js';
import { Fleet, type FleetOptions, type Results } from './fleet.js';
import { measureQueues } from './job-queues.js';
import { measureBesideLarge, measureLargeValues } from './large-values.js';
import { measureCold, measureFootprint } from './new-cluster.js';
import { measureRestart } from './restart.js';
import { measureClients } from './separate-clients.js';
import { measureStart } from './start-time.js';
import { measureWatchers } from './watchers.js';

export type FleetWorkloadName =
  | 'cold'
  | 'footprint'
  | 'start'
  | 'restart'
  | 'clients'
  | 'watchers'
  | 'job-queues'
  | 'large-values'
  | 'beside-large';

interface Workload {
  readonly measure: (fleet: Fleet, results: Results) => Promise<void>;
  /** The text that explains the rows of the workload. */
  readonly note: string;
}

/**
 * All workloads in the order of measurement. `cold` needs new processes. Large values come last,
 * because the nodes compact their files afterwards.
 */
const WORKLOADS: Readonly<Record<FleetWorkloadName, Workload>> = {
  cold: {
    measure: measureCold,
    note: 'New cluster: seconds 3 to 6 of the puts of a new client process. Limit: seconds 27 to 30.',
  },
  footprint: {
    measure: measureFootprint,
    note: 'Memory (RSS) and disk: the most of any node while 3,000 values of 1 kB are overwritten.',
  },
  start: {
    measure: measureStart,
    note: 'import, dle get: a new process from its start to its end. Limit: an empty Node process.',
  },
  restart: {
    measure: measureRestart,
    note: 'Restart: three other nodes with 2,000 records and a Redis port start at once after SIGKILL.',
  },
  clients: {
    measure: measureClients,
    note: 'Separate clients: a connection and one call each, all in this process. Limit: a bare echo server.',
  },
  watchers: {
    measure: measureWatchers,
    note: 'Watchers: a connection each; from the call of put to the last one. Limit: a bare broadcast.',
  },
  'job-queues': {
    measure: measureQueues,
    note: 'Jobs: one worker for each queue, with a backlog. Limit: as many workers of one queue.',
  },
  'large-values': {
    measure: measureLargeValues,
    note: 'Large values: the limit is three bare processes, of which two have flushed the value.',
  },
  'beside-large': {
    measure: measureBesideLarge,
    note: 'Put beside large ones: one small put after the other. Limit: the same without the large ones.',
  },
};

export const FLEET_WORKLOAD_NAMES: readonly FleetWorkloadName[] = Object.keys(
  WORKLOADS,
) as FleetWorkloadName[];

/** Measures a cluster as many small applications use it: separate clients, cold, large values. */
export async function measureFleet(
  components: BenchComponents,
  options: FleetOptions & { readonly fleetWorkloads: readonly FleetWorkloadName[] },
): Promise<Report> {
  const { directory, fleetWorkloads } = options;
  const machine = describeMachine(directory);
  components.progress('starting three nodes');
  return withCluster(options, components.signal, async (cluster, client) => {
    const fleet = new Fleet(components, { cluster, client }, options);
    const records = recordsInWords(fleet.work.records.count);
    const results: Results = { rows: [], targets: [] };
    const steps = new Steps(components, () => ({
      title: `dle bench fleet: ${NODES} processes on 127.0.0.1; ${records}`,
      machine,
      tables: [rowTable(results.rows)],
      plots: results.rows.map((row) => rowBars(row, 'limit')),
      targets: results.targets,
      notes: [...fleetWorkloads.map((name) => WORKLOADS[name].note), ...notesOf(fleet)],
    }));
    try {
      for (const name of fleetWorkloads) {
        await steps.run(name, () => WORKLOADS[name].measure(fleet, results));
      }
      return steps.report();
    } finally {
      await fleet.stop();
    }
  });
}

function notesOf({ share }: Fleet): string[] {
  return [
    Fleet.hasEtcd
      ? 'etcd Go: three etcd processes, and its own client with as many connections to the leader.'
      : 'etcd is LEFT OUT. To compare, install etcd-server, golang-go and golang-etcd-server-dev.',
    ...(share < 1 ? [`--ops has SHORTENED these seconds to ${share} of their length.`] : []),
  ];
}
