import { type Clock, systemClock } from '@dle/common';
import type { WatchOptions } from '../watch/watch.js';
import { type AnyWatchEvent, type FoundKey, WatchedState } from './watched-state.js';

/** How long a missing event is waited for, in milliseconds. */
const PATIENCE_MS = 5_000;

interface ComparedOptions extends WatchOptions {
  /** For a watch without `after`: revision of the last change of the range before it begins. */
  readonly since?: number;
  /** Measures the wait for a missing event. */
  readonly clock?: Clock;
}

/** A client or a space. */
interface Source<Range, Event> {
  watch(range: Range, options?: WatchOptions): AsyncGenerator<Event, void, undefined>;
  range(range: Range): AsyncIterable<FoundKey>;
}

/**
 * Wraps `source.watch` with a check. When the caller leaves the loop, it reads further events until
 * they add up to the keys that the cluster has. The loop ends with an error if they do not, so no
 * test can pass with a lost, repeated or reordered event. No other client may write to the range at
 * that time.
 */
export function comparedWatch<Range, Event extends AnyWatchEvent>(
  source: Source<Range, Event>,
  range: Range,
  { since, clock = systemClock, ...options }: ComparedOptions = {},
): AsyncGenerator<Event, void, undefined> {
  const events = source.watch(range, options);
  const state = new WatchedState(options.after ?? since);
  let pending = 0;
  let isOver = false;
  const next = async (): Promise<IteratorResult<Event, void>> => {
    pending++;
    try {
      const result = await events.next();
      if (result.done === true) isOver = true;
      else state.take(result.value);
      return result;
    } catch (thrown) {
      isOver = true;
      throw thrown;
    } finally {
      pending--;
    }
  };
  const compare = async (): Promise<void> => {
    for (;;) {
      const found = await Array.fromAsync(source.range(range));
      const difference = state.differenceFrom(found);
      if (difference === undefined) return;
      await withinPatience(clock, next(), difference);
    }
  };
  return {
    next,
    async return() {
      try {
        if (pending === 0 && !isOver) await compare();
      } finally {
        await events.return();
      }
      return { done: true, value: undefined };
    },
    throw: (error: unknown) => events.throw(error),
    [Symbol.asyncIterator]() {
      return this;
    },
    async [Symbol.asyncDispose]() {
      await this.return();
    },
  };
}

async function withinPatience(
  clock: Clock,
  event: Promise<unknown>,
  difference: string,
): Promise<void> {
  let cancel = (): void => {};
  const late = new Promise<never>((_, reject) => {
    const fail = (): void => reject(new Error(`no event explains this: ${difference}`));
    cancel = clock.setTimer(fail, PATIENCE_MS);
  });
  try {
    await Promise.race([event, late]);
  } finally {
    cancel();
  }
}
