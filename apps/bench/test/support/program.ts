import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, expect, onTestFinished } from 'vitest';

const PROGRAM = join(import.meta.dirname, '../../bin/bench.js');
const POLL_MS = 20;

/** Data directory of the current test. */
export let directory: string;
let children: ChildProcess[] = [];
/** Processes that were started by child processes. Some are left only after a failed test. */
let grandchildren: number[] = [];

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

afterEach(() => {
  for (const child of children) child.kill('SIGKILL');
  for (const pid of grandchildren.filter(isAlive)) process.kill(pid, 'SIGKILL');
  children = [];
  grandchildren = [];
});

/**
 * Starts the program as if its flags had been typed in `directory`. Its data is stored there too.
 */
export function start(...words: string[]): ChildProcess {
  return startWith(process.env.PATH, words);
}

/** Starts the program as on a machine without etcd, Go and Redis. */
export function startAlone(...words: string[]): ChildProcess {
  return startWith(directory, words);
}

function startWith(PATH: string | undefined, words: readonly string[]): ChildProcess {
  const child = spawn(process.execPath, [PROGRAM, ...words], {
    env: {
      ...process.env,
      PATH,
      DLE_TEST_REDIS: undefined,
      INIT_CWD: directory,
      TMPDIR: directory,
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  children.push(child);
  return child;
}

export async function finish(child: ChildProcess) {
  const output = { stdout: '', stderr: '' };
  child.stdout?.on('data', (chunk) => {
    output.stdout += chunk;
  });
  child.stderr?.on('data', (chunk) => {
    output.stderr += chunk;
  });
  const [exitCode] = await once(child, 'close');
  return { exitCode, ...output };
}

export function json() {
  return JSON.parse(readFileSync(join(directory, 'out.json'), 'utf8'));
}

export const POSITIVE = expect.toSatisfy((value: number) => value > 0, 'positive');
const SUMMARY = {
  operations: POSITIVE,
  operationsPerSecond: POSITIVE,
  medianMs: POSITIVE,
  p99Ms: POSITIVE,
  spread: expect.any(Number),
};

export function row(operation: string, inFlight: number) {
  const durability = expect.stringMatching(/flush|operating system|written|done/);
  const summaries = { measured: SUMMARY, limit: SUMMARY, ratio: POSITIVE };
  return expect.objectContaining({ operation, inFlight, durability, ...summaries });
}

export const MACHINE = { cpus: POSITIVE, node: process.versions.node, fdatasyncMedianMs: POSITIVE };

/** Returns the child processes of `parent`, once there are at least `count`. */
export async function childrenOf(parent: number, count: number): Promise<number[]> {
  for (;;) {
    const list = readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8');
    const pids = list.trim().split(' ').filter(Boolean).map(Number);
    if (pids.length >= count) {
      grandchildren = pids;
      return pids;
    }
    await setTimeout(POLL_MS);
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Unlike `isAlive`, this is false for a process that has ended and waits for a new parent. */
export function isRunning(pid: number): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
  } catch {
    return false;
  }
}
