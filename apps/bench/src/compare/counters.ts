/**
 * Reads the CPU and I/O counters of Linux for a Node process that was started with `NODE_FLAGS`.
 */
import { readdirSync, readFileSync } from 'node:fs';

export const NODE_FLAGS: readonly string[] = [
  // V8 then has one helper thread, which only compiles. Garbage is collected in the main thread.
  '--v8-pool-size=1',
  '--single-threaded-gc',
  // A new process would make a few full garbage collections whatever it does, and each would spoil
  // one row.
  '--no-memory-reducer',
  '--initial-old-space-size=256',
];
/**
 * The position of the compiler thread. Node starts it after the main thread and a thread for
 * timers.
 */
const COMPILER = 2;
/**
 * The position of the first background thread. Before it come the inspector's thread and four
 * threads for files.
 */
const BACKGROUND = 8;

/**
 * Returns the CPU time without and with the background thread. The compiler thread is left out: it
 * works in bursts for many seconds after a start, which would hide the cost of the operations.
 */
export function cpuMicrosecondsOf(pid: number): { foreground: number; total: number } {
  const time = { foreground: 0, total: 0 };
  for (const [at, thread] of threadsOf(pid).entries()) {
    if (at === COMPILER) continue;
    time.total += nanosecondsOf(pid, thread) / 1_000;
    if (at < BACKGROUND) time.foreground = time.total;
  }
  return time;
}

function nanosecondsOf(pid: number, thread: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
}

export function compilerOf(pid: number): number {
  return threadsOf(pid)[COMPILER]!;
}

/** Returns the thread ids of a process, oldest first. Ids can wrap around. */
function threadsOf(pid: number): number[] {
  const age = (id: number): number => (id - pid) >>> 0;
  const threads = readdirSync(`/proc/${pid}/task`).map(Number);
  return threads.sort((one, other) => age(one) - age(other));
}

/** Returns the bytes that the process has written to files and sockets. */
export function bytesWrittenBy(pid: number): number {
  return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
}
