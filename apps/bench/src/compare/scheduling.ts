import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { compilerOf } from './counters.js';

const run = promisify(execFile);

/** Returns the first and the last core that this process may use. */
export function outerCores(): [number, number] {
  const list = /^Cpus_allowed_list:\s*(.*)$/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]!;
  const cores = list.split(/[,-]/).map(Number);
  return [cores[0]!, cores.at(-1)!];
}

/**
 * Keeps all threads of the processes on one core, where none interrupts another when it wakes up.
 * A node then reads a whole wave at once. Otherwise chance decides the size of its batches, and
 * with it the CPU time of an operation.
 */
export async function confine(pids: readonly number[], core: number): Promise<void> {
  for (const pid of pids) {
    await run('taskset', ['--all-tasks', '--cpu-list', '--pid', `${core}`, `${pid}`]);
    await run('chrt', ['--all-tasks', '--batch', '--pid', '0', `${pid}`]);
  }
}

/** The time of a compiler does not count, but it empties the caches of its core. */
export async function moveCompilers(pids: readonly number[], core: number): Promise<void> {
  for (const pid of pids)
    await run('taskset', ['--cpu-list', '--pid', `${core}`, `${compilerOf(pid)}`]);
}
