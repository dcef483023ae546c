import { fork } from 'node:child_process';
import { join } from 'node:path';
import { type BenchName, DEFAULTS, type Settings } from './benches.js';
import type { All } from './command-line.js';
import type { Report } from './report.js';

const PROGRAM = join(import.meta.dirname, 'part-process.js');
/** The time that a benchmark gets to clean up before it is killed. */
const GRACE_MS = 10_000;
/** A benchmark may take this many times its share of the time limit, if that much is left. */
const MAX_SHARES = 2;

interface PartPlan {
  /** The usual duration on two cores. */
  readonly seconds: number;
  /** The differences from the defaults of the benchmark. */
  readonly settings?: Partial<Settings>;
}

const PLANS: Readonly<Record<BenchName, PartPlan>> = {
  store: { seconds: 25 },
  cluster: { seconds: 205, settings: { roundMs: 600 } },
  fleet: { seconds: 135, settings: { roundMs: 700 } },
  latency: { seconds: 85, settings: { roundMs: 1_000, kills: 10 } },
  storage: {
    seconds: 160,
    settings: {
      rounds: 3,
      roundMs: 500,
      largeWorkloads: ['read-into', 'read-many'],
      workloads: [
        'read-into',
        'read-copy',
        'read-many',
        'without-addon',
        'batches',
        'single-put',
        'queues',
      ],
    },
  },
  growth: { seconds: 235, settings: { sizes: [1_000_000, 30_000_000] } },
  redis: {
    seconds: 400,
    settings: { rounds: 3, roundMs: 350, redisWorkloads: ['commands', 'valkey', 'secured'] },
  },
  operations: { seconds: 160, settings: { operations: 20_000 } },
  zones: { seconds: 100 },
};

/** One benchmark of a run. */
export interface Part {
  readonly bench: BenchName | 'compare' | 'counts' | 'soak' | 'grown';
  /** Incomplete or missing if there is an error. */
  readonly report?: Report | undefined;
  readonly error?: string | undefined;
  readonly seconds?: number;
}

export interface PartOrder {
  readonly bench: BenchName;
  readonly settings: Settings;
  readonly parent: string;
}

export type PartMessage =
  { readonly progress: string } | { readonly report: Report } | { readonly error: string };

interface AllComponents {
  readonly signal: AbortSignal;
  readonly progress: (what: string) => void;
}

/**
 * Runs benchmarks one after the other, each in its own process. One that fails or hangs therefore
 * does not affect the others.
 */
export async function* measureAll(
  { signal, progress }: AllComponents,
  { benches, given, minutes }: All,
  parent: string,
): AsyncGenerator<Part> {
  const began = performance.now();
  const wholeMs = minutes * 60_000 - GRACE_MS;
  const usual = benches.reduce((sum, bench) => sum + PLANS[bench].seconds, 0);
  for (const [at, bench] of benches.entries()) {
    signal.throwIfAborted();
    const { seconds, settings } = PLANS[bench];
    const leftMs = wholeMs - (performance.now() - began);
    const limitMs = Math.min(leftMs, (MAX_SHARES * wholeMs * seconds) / usual);
    const show = (what: string): void => {
      const clock = new Date(performance.now() - began).toISOString().slice(11, 19);
      progress(`${clock} [${at + 1}/${benches.length}] ${bench}: ${what}`);
    };
    const order = { bench, settings: { ...DEFAULTS[bench], ...settings, ...given }, parent };
    if (limitMs > 0) yield await runPart({ signal, progress: show }, order, limitMs);
    else yield { bench, error: 'no time was left; raise --minutes' };
  }
  signal.throwIfAborted();
}

function runPart(components: AllComponents, order: PartOrder, limitMs: number): Promise<Part> {
  const { signal, progress } = components;
  const began = performance.now();
  // The benchmark gets its own process group, so that its nodes can be killed with it.
  const child = fork(PROGRAM, { detached: true, serialization: 'advanced' });
  let report: Report | undefined;
  let error: string | undefined;
  const killGroup = (): void => {
    try {
      process.kill(-child.pid!, 'SIGKILL');
    } catch {
      child.kill('SIGKILL');
    }
  };
  const timers = [setTimeout(() => stop('it ran out of time; raise --minutes'), limitMs)];
  const stop = (reason: string): void => {
    error ??= reason;
    child.kill('SIGTERM');
    timers.push(setTimeout(killGroup, GRACE_MS));
  };
  const interrupt = (): void => stop('interrupted');
  signal.addEventListener('abort', interrupt);
  child.on('message', (message: PartMessage) => {
    if ('progress' in message) progress(message.progress);
    else if ('report' in message) report = message.report;
    else error ??= message.error;
  });
  child.on('error', (thrown) => stop(thrown.message));
  child.send(order);
  return new Promise((resolve) => {
    child.once('close', (code, killedBy) => {
      for (const timer of timers) clearTimeout(timer);
      signal.removeEventListener('abort', interrupt);
      if (code !== 0) {
        error ??= `its process ended with ${killedBy ?? code}`;
        killGroup();
      }
      resolve({ bench: order.bench, report, error, seconds: (performance.now() - began) / 1_000 });
    });
  });
}
