import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilAborted } from '@dle/common/internal';
import { ProcessCluster } from '@dle/server/testing';
import { NODES } from '../dle-cluster.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import type { Report } from '../report.js';
import { CLIENT_SCENES } from './client-scenes.js';
import { REDIS_SCENES } from './redis-scenes.js';
import { newRow, repeat } from './scene.js';
import { type Memory, type Sample, sampleInWords, soakReport } from './soak-report.js';
import { World } from './world.js';

export interface SoakOptions {
  readonly seconds: number;
  /** Multiplies the rate of all scenes. */
  readonly pace: number;
}

const SCENES = [...REDIS_SCENES, ...CLIENT_SCENES];
/** Often enough to see the peak of a compaction, and the heap soon after a garbage collection. */
const SAMPLE_MS = 5_000;
const MIN_SAMPLES = 24;
const SAMPLES_PER_LINE = 12;

/** Plays all scenes on three nodes, and gives `print` a line about them each minute. */
export async function measureSoak(
  { signal, keep }: BenchComponents,
  { seconds, pace, directory }: SoakOptions & { readonly directory: string },
  print: (line: string) => void = console.error,
): Promise<Report> {
  const machine = describeMachine(directory);
  const rows = SCENES.map(newRow);
  const samples: Sample[] = [];
  await withWorld(directory, signal, async (world) => {
    const end = new AbortController();
    setMaxListeners(SCENES.length, end.signal);
    const options = { world, pace, signal: end.signal };
    const playing = SCENES.map((scene, at) => repeat(scene, rows[at]!, options));
    const began = performance.now();
    print('Resident MB (heap, outside of it), open files, and disk space. The leader has a star.');
    try {
      while (performance.now() - began < seconds * 1_000 || samples.length < MIN_SAMPLES) {
        await untilAborted(signal, sleep(Math.min(SAMPLE_MS, (seconds * 1_000) / MIN_SAMPLES)));
        const ended = world.cluster.servers.find(({ running }) => !running);
        if (ended) throw new Error(`a node has ended; its log ends:\n${ended.log().slice(-2_000)}`);
        samples.push(await takeSample(world, (performance.now() - began) / 60_000));
        if (samples.length % SAMPLES_PER_LINE === 0) print(sampleInWords(samples.at(-1)!, rows));
      }
    } finally {
      end.abort();
      keep(soakReport(machine, samples, rows));
    }
    await untilAborted(signal, Promise.all(playing));
  });
  return soakReport(machine, samples, rows);
}

async function withWorld(
  dataDir: string,
  signal: AbortSignal,
  work: (world: World) => Promise<void>,
): Promise<void> {
  const [token, tokenFile] = [randomBytes(32).toString('base64url'), join(dataDir, 'admin.token')];
  writeFileSync(tokenFile, token, { mode: 0o600 });
  const cluster = await ProcessCluster.create({
    nodes: NODES,
    dataDir,
    redis: true,
    http: true,
    flags: ['--admin-token-file', tokenFile],
    credentials: { token },
  });
  let world: World | undefined;
  try {
    cluster.startAll();
    await untilAborted(signal, cluster.converged(120_000));
    world = new World(cluster, token);
    await untilAborted(signal, world.prepare());
    await work(world);
  } finally {
    await world?.close();
    await cluster.destroy();
  }
}

async function takeSample(world: World, minute: number): Promise<Sample> {
  const all = await Promise.all(world.cluster.servers.map((_, at) => metricsOf(world, at)));
  const { rss, heapUsed, arrayBuffers } = process.memoryUsage();
  const nodes = all.map(memoryOf);
  const own = { resident: rss / 1e6, mapped: 0, heap: heapUsed / 1e6, outside: arrayBuffers / 1e6 };
  return {
    minute,
    leader: all.findIndex((metric) => metric('is_leader') === 1) + 1 || undefined,
    memory: [...nodes, own],
    files: all.map(
      (metric, at) =>
        nodes[at] && {
          open: metric('open_file_descriptors'),
          diskMb: allocatedBytes(join(world.cluster.dataDir, `node-${at + 1}`)) / 1e6,
        },
    ),
  };
}

function memoryOf(metric: (name: string) => number): Memory | undefined {
  const all = metric('resident_memory_bytes') / 1e6;
  if (Number.isNaN(all)) return undefined;
  // Some systems do not tell all uses.
  const use = (name: string): number => (metric(`memory_bytes\\{use="${name}"\\}`) || 0) / 1e6;
  return {
    resident: all - use('mapped_files'),
    mapped: use('mapped_files'),
    heap: metric('heap_bytes') / 1e6,
    outside: use('buffers') + use('native') + use('sorted_keys') + use('key_index'),
  };
}

/** Unlike the metric of a node, this counts the reserve, and files that the node has forgotten. */
function allocatedBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, blocks) => sum + blocks * 512, 0);
}

/**
 * Fetches the metrics of a node, and returns a function that looks one up. That returns NaN if the
 * node has not answered.
 */
async function metricsOf(world: World, at: number): Promise<(name: string) => number> {
  const init = { signal: AbortSignal.timeout(SAMPLE_MS) };
  const { text } = await world.http(at, '/metrics', init).catch(() => ({ text: '' }));
  return (name) => Number(new RegExp(`^dle_${name} (\\S+)`, 'm').exec(text)?.[1]);
}
