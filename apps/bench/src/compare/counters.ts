/** What Linux counts for a process of Node that was started with `NODE_FLAGS`. */
import { readdirSync, readFileSync } from 'node:fs';

export const NODE_FLAGS: readonly string[] = [
  // V8 then has one helper thread, which only compiles. Garbage is collected in the main thread.
  '--v8-pool-size=1',
  '--single-threaded-gc',
  // A new process makes a few full collections whatever it does. Each would spoil one row.
  '--no-memory-reducer',
  '--initial-old-space-size=256',
];
/** Node starts that helper after the main thread and a thread for timers. */
const COMPILER = 2;

/**
 * Returns the CPU time of all threads but the compiler. It works in bursts for many seconds after a
 * start, which would hide the cost of the operations.
 */
export function cpuMicrosecondsOf(pid: number): number {
  let nanoseconds = 0;
  for (const thread of threadsOf(pid).toSpliced(COMPILER, 1)) {
    const counters = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8');
    nanoseconds += Number.parseInt(counters, 10);
  }
  return nanoseconds / 1_000;
}

export function compilerOf(pid: number): number {
  return threadsOf(pid)[COMPILER]!;
}

/** Returns the ids, oldest first. They start again from the lowest when they run out. */
function threadsOf(pid: number): number[] {
  const age = (id: number): number => (id - pid) >>> 0;
  const threads = readdirSync(`/proc/${pid}/task`).map(Number);
  return threads.sort((one, other) => age(one) - age(other));
}

/** Returns the bytes that the process has written to files and sockets. */
export function bytesWrittenBy(pid: number): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
}
