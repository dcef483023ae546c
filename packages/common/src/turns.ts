import { type Clock, quickNow } from './clock.js';

/*
 * Long work for clients must not delay heartbeats or other clients. It is written as a generator,
 * and pauses at a `yield` when its turn of the event loop has no more time.
 */

/** A slice, from one `yield` to the next, takes about a millisecond at most. */
export type Sliced<Result = void, Wait = never> = Generator<Wait | undefined, Result>;

/** The time that all work for clients may take of each turn of the event loop. */
export interface TimeBudget {
  /** Whether there is time left in this turn. `now` is the time of the clock. */
  hasTime(now: number): boolean;
  /** Calls `work` in one of the next turns. */
  postpone(work: () => void): void;
}

export interface TurnComponents {
  readonly clock: Pick<Clock, 'now'>;
  readonly turns: TimeBudget;
}

/** Runs one slice: now, or in a later turn if this one is used up. */
export function whenTime({ clock, turns }: TurnComponents, slice: () => void): void {
  if (turns.hasTime(quickNow(clock))) slice();
  else turns.postpone(slice);
}

/**
 * Like `whenTime`, for work behind an `await`. All work that continues after `nextTurn` would run
 * together, whatever it takes.
 */
export function withTime<T>(components: TurnComponents, slice: () => T | Promise<T>): Promise<T> {
  return new Promise((resolve, reject) =>
    whenTime(components, () => {
      try {
        resolve(slice());
      } catch (thrown) {
        reject(thrown);
      }
    }),
  );
}

/** Resolves in one of the next turns. */
export function nextTurn(turns: TimeBudget): Promise<void> {
  return new Promise((resolve) => turns.postpone(resolve));
}

/**
 * Runs `work` to its end. Returns a promise only if the work continues in later turns. In each turn
 * it runs for at least `minMs`, even if requests have used up the time. If it yields a promise,
 * which must not reject, it continues when that has resolved.
 */
export function inTurns<T>(
  { clock, turns }: TurnComponents,
  work: Sliced<T, Promise<void>>,
  minMs: number = 0,
): T | Promise<T> {
  let awaited: Promise<void> | undefined;
  const runSome = (isResumed: boolean): { readonly value: T } | undefined => {
    const began = clock.now();
    // Work that has waited always makes progress.
    for (let now = began; isResumed || turns.hasTime(now) || now < began + minMs;) {
      const slice = work.next();
      if (slice.done) return slice;
      awaited = slice.value;
      if (awaited !== undefined) break;
      [now, isResumed] = [clock.now(), false];
    }
    return undefined;
  };
  const end = runSome(false);
  if (end !== undefined) return end.value;
  return new Promise((resolve, reject) => {
    const resume = (): void => {
      try {
        const end = runSome(true);
        if (end === undefined) pause();
        else resolve(end.value);
      } catch (thrown) {
        reject(thrown);
      }
    };
    const pause = (): void => {
      if (awaited === undefined) turns.postpone(resume);
      else void awaited.then(() => turns.postpone(resume));
    };
    pause();
  });
}

/** Runs work without a pause. */
export function atOnce<T>(work: Sliced<T>): T {
  for (;;) {
    const slice = work.next();
    if (slice.done) return slice.value;
  }
}
