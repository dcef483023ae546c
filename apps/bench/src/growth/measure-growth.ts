import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { untilAborted } from '@dle/common/internal';
import { nativeStatus } from '@dle/storage';
import { BUSY, withCluster } from '../dle-cluster.js';
import { drive, type Operate } from '../drive.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import type { Report } from '../report.js';
import { Steps } from '../steps.js';
import { type Figure, figure } from '../storage/figures.js';
import { anonymousBytesOf } from '../storage/process-memory.js';
import { Stage } from '../storage/stage.js';
import { StallMeter } from '../storage/stall-meter.js';
import type { RoundResult } from '../storage/subject.js';
import { count } from '../table.js';
import { untilKnown } from '../until-known.js';
import { KEY_BYTES } from '../workload.js';
import { VALUE_BYTES } from './cold-work.js';
import { FIGURES, type FigureName, growthResults } from './growth-report.js';
import type { Memory, Phase } from './large-subject.js';
import { COLD_BYTES, type ColdRow, measureCold } from './measure-cold.js';
import { recordOf, Scattered, SMALL_VALUE_BYTES } from './scattered.js';

/** Most keys in the cluster. */
const CLUSTER_KEYS = 5_000_000;
const CLUSTER_READS = 200_000;
/** The distance between the records that the cluster reads. It is a prime. */
const STRIDE = 7_919;
const FIRST_WRITE_MS = 120_000;
/** Most entries that are scanned before the compaction. */
const FIRST_SCAN = 1_000_000;
/** Share of the records that are written again, so that the compaction has garbage. */
const OVERWRITTEN = 0.1;
const READ_ROUNDS = 3;
const SAMPLE_MS = 10;
const BYTES_PER_MB = 1e6;

export interface GrowthOptions {
  readonly directory: string;
  /** Numbers of keys in ascending order. */
  readonly sizes: readonly number[];
}

/** Records a figure, with its value in each round. A value is NaN if it could not be measured. */
type Note = (name: FigureName, ...rounds: number[]) => void;

interface Size extends BenchComponents {
  readonly directory: string;
  readonly keys: number;
  readonly note: Note;
}

/** Measures how the costs of a store and of a cluster grow with the number of keys. */
export async function measureGrowth(
  components: BenchComponents,
  { directory, sizes }: GrowthOptions,
): Promise<Report> {
  const machine = describeMachine(directory);
  const title = `dle bench growth: ${KEY_BYTES}-byte keys, ${SMALL_VALUE_BYTES}-byte values`;
  const figures: Figure[] = [];
  const cold: ColdRow[] = [];
  const steps = new Steps(components, () => {
    return { title, machine, addon: nativeStatus(), ...growthResults(figures, cold) };
  });
  const measure = async (what: string, keys: number, work: (size: Size) => Promise<void>) => {
    const name = `${what} of ${count(keys)} keys`;
    const progress = (step: string): void => components.progress(`${name}: ${step}`);
    const note: Note = (figureName, ...rounds) => {
      const { unit, ...of } = FIGURES[figureName];
      figures.push(figure({ ...of, keys }, unit, rounds.filter(Number.isFinite)));
      components.keep(steps.report());
    };
    const place = join(directory, `${what}-${keys}`);
    mkdirSync(place);
    await steps.run(name, () => work({ ...components, progress, directory: place, keys, note }));
    rmSync(place, { recursive: true, force: true });
  };
  await measure('cluster', Math.min(CLUSTER_KEYS, sizes.at(-1)!), measureLargeCluster);
  const bytes = COLD_BYTES * Math.min(1, sizes.at(-1)! / CLUSTER_KEYS);
  await measure('cold cluster', Math.ceil(bytes / VALUE_BYTES), (size) =>
    measureCold(size, { directory: size.directory, bytes }, (row) => cold.push(row)),
  );
  for (const keys of sizes) await measure('store', keys, measureLargeStore);
  return steps.report();
}

async function measureLargeStore(size: Size): Promise<void> {
  const { keys, note, progress } = size;
  const stage = new Stage({ ...size, progress: () => {} }, size);
  const ask = <Result = Phase>(action: string, amount?: number): Promise<Result> =>
    stage.ask<Result>('large', action, amount);
  const besideIndex = (bytes: number | undefined, { indexBytes }: Memory): number =>
    ((bytes ?? Number.NaN) - indexBytes) / BYTES_PER_MB;
  const reads = async (action: string): Promise<number[]> => {
    const rates = [];
    while (rates.length <= READ_ROUNDS) rates.push(rateOf(await ask<RoundResult>(action)));
    return rates.slice(1);
  };
  try {
    progress('writing');
    // This process is idle meanwhile, so its stalls are caused by the machine.
    const idle = new StallMeter();
    idle.start();
    const written = await ask('write', keys);
    note('idleStall', idle.stop().longestMs);
    note('write', rateOf(written));
    note('writeStall', written.stalls.longestMs);
    note('writeDelay', written.stalls.p999Ms);
    const grown = await ask<Memory>('memory');
    note('besideGrown', besideIndex(grown.anonymousBytes, grown));
    await stage.close('large');

    progress('opening');
    const { pid } = stage.start('large');
    const [opened, peak] = await withPeakMemory(pid, ask('open'));
    note('open', opened.elapsedMs / 1_000);
    const memory = await ask<Memory>('memory');
    note('index', memory.indexBytes / BYTES_PER_MB);
    note('besideOpen', besideIndex(memory.anonymousBytes, memory));
    const most = memory.anonymousBytes && Math.max(peak, memory.anonymousBytes);
    note('besideOpening', besideIndex(most, memory));

    progress('reading');
    note('read', ...(await reads('read')));
    note('readMany', ...(await reads('read-many')));
    note('firstScan', rateOf(await ask('scan', Math.min(FIRST_SCAN, keys))));

    progress('overwriting and compacting');
    await ask('write', Math.round(keys * OVERWRITTEN));
    const compacted = await ask('compact');
    note('compact', compacted.elapsedMs / 1_000);
    note('compactStall', compacted.stalls.longestMs);
    progress('scanning');
    note('scan', rateOf(await ask('scan', keys)));
  } finally {
    await stage.removeAll();
  }
}

/** Returns the result of `work`, and the most anonymous memory of a process meanwhile. */
async function withPeakMemory<Result>(
  pid: number | undefined,
  work: Promise<Result>,
): Promise<[Result, number]> {
  let peak = 0;
  const timer = setInterval(() => {
    peak = Math.max(peak, anonymousBytesOf(pid) ?? 0);
  }, SAMPLE_MS);
  return [await work.finally(() => clearInterval(timer)), peak];
}

function measureLargeCluster({ directory, keys, note, progress, signal }: Size): Promise<void> {
  return withCluster({ directory }, signal, async (cluster, client) => {
    const get: Operate = async (at) => {
      const record = (at * STRIDE) % keys;
      const value = await client.get(new Scattered().set(record).key);
      if (value === undefined || recordOf(value) !== record) throw new Error('a read is wrong');
    };
    const put: Operate = (at) => {
      const { key, value } = new Scattered().set(at);
      return client.put(key, value);
    };
    const timed = async (operate: Operate, operations: number) => {
      const round = await drive(operate, { inFlight: BUSY, count: operations, signal });
      const longestMs = round.latenciesMs.reduce((most, one) => Math.max(most, one));
      return { operations, elapsedMs: round.elapsedMs, longestMs };
    };
    progress('writing');
    const written = await timed(put, keys);
    note('clusterWrite', rateOf(written));
    note('clusterLongest', written.longestMs);
    const bytes = cluster.servers.map(({ pid }) => anonymousBytesOf(pid) ?? Number.NaN);
    note('clusterMemory', Math.max(...bytes) / BYTES_PER_MB);
    progress('reading');
    note('clusterRead', rateOf(await timed(get, Math.min(CLUSTER_READS, keys))));

    progress('killing and starting all nodes');
    await cluster.stopAll('SIGKILL');
    const began = performance.now();
    cluster.startAll();
    const first = () => client.put('first', '', { timeoutMs: FIRST_WRITE_MS });
    await untilAborted(signal, untilKnown(first));
    note('clusterStart', (performance.now() - began) / 1_000);
    await get(1);
  });
}

function rateOf({ operations, elapsedMs }: RoundResult): number {
  return (operations / elapsedMs) * 1_000;
}
