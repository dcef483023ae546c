/** Finds and stops the processes that use a data directory. They are known by their locks on it. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { holderOf, isRunning } from '@dle/storage/internal';

/** How long a process may take to stop before it is killed, in milliseconds. */
const STOP_TIMEOUT_MS = 15_000;
const POLL_MS = 50;

export interface RunningProcess {
  readonly name: string;
  readonly pid: number;
  isRunning(): boolean;
}

/**
 * Returns the running nodes that keep their data in `dataDir`, also those that were started with
 * `dle-server`.
 */
export async function runningNodes(dataDir: string): Promise<RunningProcess[]> {
  if (!existsSync(dataDir)) return [];
  const names = readdirSync(dataDir).filter((name) => /^node-\d+$/.test(name));
  const found = names.sort().map((name) => userOf(join(dataDir, name), name.replace('-', ' ')));
  return (await Promise.all(found)).filter((node) => node !== undefined);
}

/** Returns the `dle up` that starts or stops the cluster, or waits for Ctrl-C. */
export function runningLauncher(dataDir: string): Promise<RunningProcess | undefined> {
  return userOf(dataDir, 'dle up');
}

async function userOf(directory: string, name: string): Promise<RunningProcess | undefined> {
  const holder = await holderOf(directory);
  if (holder === undefined) return undefined;
  const { pid, startTime, socket } = holder;
  const isCertain = startTime !== '' || socket !== undefined;
  if (!isCertain && !isOlder(pid, join(directory, 'lock'))) return undefined;
  return { name, pid, isRunning: () => isRunning(holder) };
}

/**
 * Whether the process was started before the file was written. If not, it has only reused the pid.
 */
export function isOlder(pid: number, file: string): boolean {
  const env = { ...process.env, LC_ALL: 'C' };
  const { stdout } = spawnSync('ps', ['-o', 'lstart=', '-p', `${pid}`], { encoding: 'utf8', env });
  return Date.parse(stdout ?? '') <= statSync(file).mtimeMs;
}

export function describeProcesses(processes: readonly RunningProcess[]): string {
  return processes.map(({ name, pid }) => `${name} (pid ${pid})`).join(', ');
}

/** Stops the processes, and returns when all have ended. */
export async function stopProcesses(processes: readonly RunningProcess[]): Promise<void> {
  for (const each of processes) {
    signal(each, 'SIGTERM');
    // A paused process receives the signal when it continues.
    resume(each);
  }
  const areRunning = () => processes.some((each) => each.isRunning());
  const deadline = performance.now() + STOP_TIMEOUT_MS;
  while (areRunning() && performance.now() < deadline) await sleep(POLL_MS);
  for (const each of processes.filter((one) => one.isRunning())) {
    console.error(`${each.name} did not stop in ${STOP_TIMEOUT_MS / 1_000} s; sending SIGKILL`);
    signal(each, 'SIGKILL');
  }
  while (areRunning()) await sleep(POLL_MS);
}

/** Continues a process that was paused, for example with Ctrl-Z. Windows has no such signals. */
export function resume(paused: RunningProcess): void {
  if ('SIGCONT' in constants.signals) signal(paused, 'SIGCONT');
}

function signal(to: RunningProcess, name: NodeJS.Signals): void {
  if (!to.isRunning()) return;
  try {
    process.kill(to.pid, name);
  } catch (error) {
    // The process has ended in the meantime.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/**
 * Lists the nodes in the file `cluster.pids`, for scripts. `dle up` itself finds them by the locks
 * on their data.
 */
export function listProcesses(dataDir: string, nodes: readonly RunningProcess[]): void {
  const file = join(dataDir, 'cluster.pids');
  const lines = nodes.map(({ name, pid }) => `${JSON.stringify({ name, pid })}\n`);
  if (lines.length > 0) writeFileSync(file, lines.join(''));
  else rmSync(file, { force: true });
}
