import type { Clock } from '@dle/common';
import { endOfTurn } from '@dle/common/internal';
import type { VfsFile } from '../vfs/vfs.js';

/**
 * A step of a task that waits, for example for a read. It can run synchronously or asynchronously.
 */
export interface ScanWait {
  runSync(): void;
  run(): Promise<void>;
}

/**
 * A task that can run synchronously (`runSync`) or asynchronously (`run`). It yields each step that
 * waits. A task without such steps never creates a promise.
 */
export type ScanTask<T> = Generator<ScanWait, T, void>;

/**
 * Runs a task and blocks the thread until it is done. `first` is a step that the task has already
 * yielded.
 */
export function runSync<T>(work: ScanTask<T>, first?: ScanWait): T {
  let wait = first;
  for (;;) {
    let step: IteratorResult<ScanWait, T>;
    try {
      wait?.runSync();
      step = work.next();
    } catch (thrown) {
      step = work.throw(thrown);
    }
    if (step.done === true) return step.value;
    wait = step.value;
  }
}

/** Runs a task. Returns a promise only if the task has to wait. */
export function run<T>(work: ScanTask<T>): T | Promise<T> {
  const step = work.next();
  return step.done === true ? step.value : finish(work, step.value);
}

async function finish<T>(work: ScanTask<T>, first: ScanWait): Promise<T> {
  let wait = first;
  for (;;) {
    let step: IteratorResult<ScanWait, T>;
    try {
      await wait.run();
      step = work.next();
    } catch (thrown) {
      step = work.throw(thrown);
    }
    if (step.done === true) return step.value;
    wait = step.value;
  }
}

/**
 * Reads from a file into `target` and returns the number of bytes. Calls `open` for each read,
 * because the store may close files to limit the number of open ones.
 */
export type ReadFrom = (
  open: () => VfsFile,
  target: Uint8Array,
  position: number,
) => ScanTask<number>;

/** Highest number of tasks that wait at the same time. */
const TOGETHER = 32;

/**
 * Runs several tasks, so that they wait at the same time. Returns their results in the same order.
 */
export function* runAll<T>(works: readonly ScanTask<T>[]): ScanTask<T[]> {
  const results: T[] = [];
  let waiting: Waiting<T>[] = [];
  for (const [place, work] of works.entries()) {
    const step = work.next();
    if (step.done === true) {
      results[place] = step.value;
      continue;
    }
    waiting.push({ work, place, wait: step.value });
    if (waiting.length < TOGETHER) continue;
    yield waitForAll(waiting, results);
    waiting = [];
  }
  if (waiting.length > 0) yield waitForAll(waiting, results);
  return results;
}

interface Waiting<T> {
  readonly work: ScanTask<T>;
  readonly place: number;
  readonly wait: ScanWait;
}

function waitForAll<T>(waiting: readonly Waiting<T>[], results: T[]): ScanWait {
  return {
    runSync: () => {
      for (const { work, place, wait } of waiting) results[place] = runSync(work, wait);
    },
    run: async () => {
      await Promise.all(
        waiting.map(async ({ work, place, wait }) => {
          results[place] = await finish(work, wait);
        }),
      );
    },
  };
}

/** Milliseconds of work between two pauses. */
const SLICE_MS = 3;

/**
 * Ensures that ordered reads do not block the thread. Each call may finish without waiting, so the
 * limit applies to the total time of all calls since the last pause.
 */
export class TimeSlices {
  /** Lets other work of the thread run. */
  readonly pause: ScanWait;
  readonly #clock: Clock;
  #spentMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.pause = {
      runSync: () => undefined,
      run: () => endOfTurn(clock),
    };
  }

  now(): number {
    return this.#clock.now();
  }

  /** Adds the time between `since` and `now`. Returns whether a pause is due. */
  isUsedUp(since: number, now: number): boolean {
    this.#spentMs += now - since;
    if (this.#spentMs < SLICE_MS) return false;
    this.#spentMs = 0;
    return true;
  }
}
