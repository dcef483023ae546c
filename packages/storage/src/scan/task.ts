import type { Clock } from '@dle/common';
import { assert, endOfTurn, quickNow } from '@dle/common/internal';
import { allEnded } from '../shared/all-ended.js';
import { fairPause } from '../shared/fair-pause.js';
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

/** Lets a task that is run by `run` wait for a result, unless it is there already. */
export function* resultOf<T>(result: T | Promise<T>): ScanTask<T> {
  if (!(result instanceof Promise)) return result;
  let value: T | undefined;
  yield {
    runSync: () => assert(false, 'this task cannot run synchronously'),
    run: async () => {
      value = await result;
    },
  };
  return value as T;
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
/** Number of tasks that begin without a pause. Reading a file's fences takes up to 0.3 ms. */
const BEGUN_AT_ONCE = 8;

/** Runs several tasks, so that they wait at the same time. */
export function* runAll(works: readonly ScanTask<void>[], pause: ScanWait): ScanTask<void> {
  for (let from = 0; from < works.length; from += TOGETHER) {
    const waiting = new Map<ScanTask<void>, ScanWait>();
    for (let at = from; at < Math.min(from + TOGETHER, works.length); at++) {
      if (at > 0 && at % BEGUN_AT_ONCE === 0) yield pause;
      const work = works[at]!;
      const step = work.next();
      if (step.done !== true) waiting.set(work, step.value);
    }
    if (waiting.size === 0) continue;
    yield {
      runSync: () => {
        for (const [work, wait] of waiting) runSync(work, wait);
      },
      run: () => allEnded(Array.from(waiting, ([work, wait]) => finish(work, wait))),
    };
  }
}

/** A slice has these two parts. The end of the turn is watched only in the second, to save time. */
const UNWATCHED_MS = 1;
const WATCHED_MS = 2;

/**
 * Ensures that asynchronous calls let the event loop turn. Each may finish without waiting, so the
 * limit applies to all calls of a turn, together with what the program does between them.
 */
export class TimeSlices {
  /** The wait between two steps of long work. */
  readonly pause: ScanWait;
  /** The wait for which `isUsedUp` asks. */
  readonly nextTurn: ScanWait = { runSync: () => undefined, run: () => this.#turn! };
  readonly #clock: Clock;
  #partEndsAt: number;
  /** Resolves at the end of this turn. Undefined in the first part of a slice. */
  #turn: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#partEndsAt = quickNow(clock) + UNWATCHED_MS;
    this.pause = { runSync: () => undefined, run: fairPause(clock) };
  }

  /** Returns the result of a read that did not wait, at once or in the next turn. */
  deliver<T>(result: T): T | Promise<T> {
    return this.isUsedUp() ? this.#turn!.then(() => result) : result;
  }

  /**
   * Throws the error of a call that did not wait, at once or in the next turn. A program may retry
   * in a loop, and what ends the error, such as compaction on a full disk, needs the event loop.
   */
  async refuse(thrown: unknown): Promise<never> {
    if (this.isUsedUp()) await this.#turn;
    throw thrown;
  }

  /** Runs a call that may or may not wait, and ends it as `deliver` and `refuse` do. */
  async pace<T>(call: () => Promise<T>): Promise<T> {
    try {
      return await call();
    } finally {
      if (this.isUsedUp()) await this.#turn;
    }
  }

  /** Whether a read has to wait for `nextTurn`. */
  isUsedUp(): boolean {
    const now = quickNow(this.#clock);
    if (now < this.#partEndsAt) return false;
    if (this.#turn !== undefined) return true;
    this.#partEndsAt = now + WATCHED_MS;
    this.#turn = endOfTurn(this.#clock).then(() => {
      this.#turn = undefined;
      this.#partEndsAt = quickNow(this.#clock) + UNWATCHED_MS;
    });
    return false;
  }
}
