import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { atRate } from '../at-rate.js';
import { diskMbOf } from '../disk-space.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import { usageOf } from '../process-usage.js';
import { isInstalled } from '../programs.js';
import type { Report } from '../report.js';
import { median } from '../summary.js';
import { seededRandom } from '../workload.js';
import { type Figures, type GrownRow, grownReport, USUAL_RATE } from './grown-report.js';
import { DAY_SECONDS, KINDS, type Kind, type KindName, type Words } from './kinds.js';
import { bareSystem, dleSystem, PEERS, peerSystem, type System } from './systems.js';

const CONNECTIONS = 20;
const BARE = 'bare Node';

export interface GrownOptions {
  readonly keys: number;
  /** The duration of each steady load. */
  readonly seconds: number;
  readonly kinds: readonly KindName[];
}

/** Fills each system, and takes it through its upkeep under a steady load. */
export async function measureGrown(
  { signal, progress, keep }: BenchComponents,
  { keys, seconds, kinds, directory }: GrownOptions & { readonly directory: string },
): Promise<Report> {
  const machine = describeMachine(directory);
  const rows: GrownRow[] = [];
  const peers = (['Valkey', 'Kvrocks'] as const).filter((name) => isInstalled(PEERS[name]));
  for (const kind of kinds) {
    const isCompared = kind === 'sessions';
    const items = Math.ceil(keys * KINDS[kind].share);
    for (const name of ['dle' as const, ...(isCompared ? ([...peers, BARE] as const) : [])]) {
      const folder = mkdtempSync(join(directory, 'grown-'));
      const system = await systemOf(name, folder, signal);
      const load = new Load(system, KINDS[kind], items, signal);
      const measure = async (phase: string, rate: number, work: () => Promise<unknown>) => {
        progress(`${kind}, ${name}: ${phase}`);
        rows.push({ kind, items, system: name, phase, rate, ...(await load.during(rate, work)) });
        keep(grownReport(machine, rows));
      };
      const rest = () => sleep(seconds * 1_000, undefined, { signal });
      try {
        await system.start();
        if (name !== BARE) await measure('fill', 0, () => load.fill());
        await load.during(USUAL_RATE, rest);
        await measure('steady', USUAL_RATE, rest);
        for (const rate of isCompared ? [50, 5_000] : []) await measure('steady', rate, rest);
        for (const [phase, work] of Object.entries(system.upkeep))
          await measure(phase, USUAL_RATE, work);
      } finally {
        load.close();
        await system.stop();
        rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
      }
    }
  }
  return grownReport(machine, rows);
}

function systemOf(
  name: 'dle' | typeof BARE | keyof typeof PEERS,
  folder: string,
  signal: AbortSignal,
): Promise<System> {
  if (name === BARE) return bareSystem(folder, signal);
  return name === 'dle' ? dleSystem(folder, signal) : peerSystem(name, folder, signal);
}

/** Each request reads an item, prolongs it, and counts against a rate limit. */
class Load {
  readonly #system: System;
  readonly #kind: Kind;
  readonly #items: number;
  readonly #signal: AbortSignal;
  readonly #connections: readonly Redis[];
  readonly #random = seededRandom();

  constructor(system: System, kind: Kind, items: number, signal: AbortSignal) {
    this.#system = system;
    this.#kind = kind;
    this.#items = items;
    this.#signal = signal;
    this.#connections = Array.from({ length: CONNECTIONS }, () =>
      new Redis(system.port, '127.0.0.1', { lazyConnect: true }).on('error', () => {}),
    );
  }

  async fill(): Promise<void> {
    const { batch, write } = this.#kind;
    for (let from = 0; from < this.#items; from += batch) {
      this.#signal.throwIfAborted();
      const length = Math.min(batch, this.#items - from);
      // In a transaction, Kvrocks flushes once and not for each command.
      await this.#send(0, [
        ['MULTI'],
        ...Array.from({ length }, (_, at) => write(from + at)),
        ['EXEC'],
      ]);
    }
  }

  async during(rate: number, work: () => Promise<unknown>): Promise<Figures> {
    const system = this.#system;
    const [reads, writes]: [number[], number[]] = [[], []];
    const [term, before, began] = [
      await system.term(),
      usageOf(system.pids()[0]),
      performance.now(),
    ];
    let [seconds, memoryBytes, inFlight] = [0, 0, 0];
    const sample = (): void => {
      for (const pid of system.pids())
        memoryBytes = Math.max(memoryBytes, usageOf(pid)?.ownBytes || 0);
    };
    const request = async (turn: number): Promise<void> => {
      // A system that is a second behind gets no further requests, so that the phase ends.
      if (inFlight >= rate) return;
      inFlight++;
      await this.#request(turn, reads, writes).finally(() => inFlight--);
    };
    const timer = setInterval(sample, 250);
    const working = work().finally(() => {
      seconds = (performance.now() - began) / 1_000;
      clearInterval(timer);
      sample();
    });
    const options = { rate, isOver: () => seconds > 0, signal: this.#signal };
    const [paced] = await Promise.all([rate > 0 ? atRate(request, options) : undefined, working]);
    if (paced?.failure !== undefined) throw paced.failure;
    const [after, tookMs] = [usageOf(system.pids()[0]), performance.now() - began];
    reads.sort((one, other) => one - other);
    return {
      seconds,
      served: (1_000 * writes.length) / tookMs,
      readP99Ms: reads[Math.floor(0.99 * reads.length)],
      readLongestMs: reads.at(-1),
      writeMs: writes.length > 0 ? median(writes) : undefined,
      cores: before && after && (after.cpuMs - before.cpuMs) / tookMs,
      writtenMbPerSecond:
        before && after && (after.writtenBytes - before.writtenBytes) / tookMs / 1e3,
      memoryMb: memoryBytes / 1e6,
      diskMb: await diskMbOf(system.folder),
      elections: term && ((await system.term()) ?? term) - term,
    };
  }

  close(): void {
    for (const redis of this.#connections) redis.disconnect();
  }

  async #request(turn: number, reads: number[], writes: number[]): Promise<void> {
    const at = this.#random.nextUint32() % this.#items;
    const [read, began] = [this.#kind.read(at), performance.now()];
    const [found] = await this.#send(turn, [read]);
    if (!found) throw new Error(`item ${at} is missing`);
    const readAt = performance.now();
    reads.push(readAt - began);
    const { wait } = this.#system;
    await this.#send(turn, [
      ['EXPIRE', read[1]!, DAY_SECONDS],
      ['INCR', `rate:${at}`],
      ['EXPIRE', `rate:${at}`, 10],
      ...(wait ? [wait] : []),
    ]);
    writes.push(performance.now() - readAt);
  }

  async #send(turn: number, commands: readonly Words[]): Promise<unknown[]> {
    const pipeline = this.#connections[turn % CONNECTIONS]!.pipeline();
    for (const [name, ...rest] of commands) pipeline.call(name, ...rest);
    return (await pipeline.exec())!.map(([error, reply]) => {
      if (error) throw error;
      return reply;
    });
  }
}
