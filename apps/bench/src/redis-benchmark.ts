import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { CONNECTIONS } from './redis-workloads.js';
import { median } from './summary.js';

export const KEYS = 100_000;
export const VALUE_BYTES = 100;

/** What one round at one server has measured. */
export interface Figures {
  readonly operationsPerSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** Runs `redis-benchmark` or its fork with further `words`. */
export async function runBenchmark(
  program: 'redis-benchmark' | 'valkey-benchmark',
  port: number,
  words: readonly (string | number)[],
  signal: AbortSignal,
): Promise<Figures> {
  const flags = ['-p', port, '-c', CONNECTIONS, '-r', KEYS, '-d', VALUE_BYTES, '--csv'];
  const all = [...flags, ...words].map(String);
  const { stdout } = await promisify(execFile)(program, all, { signal });
  // The last row ends with seven figures. Its first cell is the command, which can have commas.
  const cells = stdout.split(',').slice(-7);
  const values = cells.map((cell) => Number(cell.replaceAll('"', '')));
  const [operationsPerSecond, , , medianMs, , p99Ms] = values;
  if (!operationsPerSecond || medianMs === undefined || p99Ms === undefined) {
    throw new Error(`${program} has printed no figures: ${stdout}`);
  }
  return { operationsPerSecond, medianMs, p99Ms };
}

export function medianOf(rounds: readonly Figures[]): Figures {
  return {
    operationsPerSecond: median(rounds.map((round) => round.operationsPerSecond)),
    medianMs: median(rounds.map(({ medianMs }) => medianMs)),
    p99Ms: median(rounds.map(({ p99Ms }) => p99Ms)),
  };
}
