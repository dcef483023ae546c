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
 * Pins all threads of the processes to one core, with batch scheduling, so that a thread that wakes
 * up does not preempt another. A node then reads a whole wave at once. Otherwise chance would
 * decide the size of its batches, and with it the CPU time of an operation.
 */
export async function confine(pids: readonly number[], core: number): Promise<void> {
  for (const pid of pids) {
    await run('taskset', ['--all-tasks', '--cpu-list', '--pid', `${core}`, `${pid}`]);
    await run('chrt', ['--all-tasks', '--batch', '--pid', '0', `${pid}`]);
  }
}

/**
 * Moves the compiler threads to another core. Their time is not counted, but they would evict the
 * CPU caches of the measured threads.
 */
export async function moveCompilers(pids: readonly number[], core: number): Promise<void> {
  for (const pid of pids)
    await run('taskset', ['--cpu-list', '--pid', `${core}`, `${compilerOf(pid)}`]);
}
