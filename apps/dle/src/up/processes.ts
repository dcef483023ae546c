/** Finds the processes that use a data directory by their locks, and stops those of `dle up`. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { holderOf, isRunning, startTime } from '@dle/storage/internal';

/** How long a process may take to stop before it is killed, in milliseconds. */
const STOP_TIMEOUT_MS = 15_000;
const POLL_MS = 50;

export interface RunningProcess {
  readonly name: string;
  readonly pid: number;
  isRunning(): boolean;
}

/**
 * Returns the running nodes that keep their data in `dataDir`, also those of `dle-server` and of
 * applications.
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

/** A line of the file `cluster.pids`, which lists the nodes that `dle up` has started. */
interface Listed {
  readonly name: string;
  readonly pid: number;
  /** Tells the node from a later process with its pid. A line may lack it. */
  readonly startTime?: string;
}

function listFile(dataDir: string): string {
  return join(dataDir, 'cluster.pids');
}

function stillListed(dataDir: string): Listed[] {
  if (!existsSync(listFile(dataDir))) return [];
  // A line that is not complete is being written.
  const lines = readFileSync(listFile(dataDir), 'utf8').match(/^\{.*\}$/gm) ?? [];
  return lines
    .map((line) => JSON.parse(line) as Listed)
    .filter((one) => isRunning({ startTime: startTime(one.pid), ...one }));
}

/** Returns the running nodes that a `dle up` has started. It sends no signal to any other. */
export async function ownNodes(dataDir: string): Promise<RunningProcess[]> {
  const listed = stillListed(dataDir);
  return (await runningNodes(dataDir)).filter(({ pid }) => listed.some((one) => one.pid === pid));
}

/** Adds a node that has just been started to the list, and drops those that have ended. */
export function updateList(dataDir: string, started?: RunningProcess): void {
  const nodes = stillListed(dataDir);
  if (started !== undefined) {
    nodes.push({ name: started.name, pid: started.pid, startTime: startTime(started.pid) });
  }
  const lines = nodes.map((node) => `${JSON.stringify(node)}\n`).sort();
  if (lines.length > 0) writeFileSync(listFile(dataDir), lines.join(''));
  else rmSync(listFile(dataDir), { force: true });
}
