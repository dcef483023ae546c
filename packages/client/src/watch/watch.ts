import {
  checkOptions,
  DleError,
  isDleError,
  type OptionNames,
  type StoredBytes,
} from '@dle/common';
import { type KeepAlive, latin1, linkSignal, pooledCopy, withSignals } from '@dle/common/internal';
import {
  type KeyBounds,
  parseRangePage,
  rangeRequest,
  readRangeEntries,
  type WatchPage,
  type WrittenChange,
} from '@dle/protocol';
import { MAX_WAIT_MS, withLabel } from '@dle/protocol/internal';
import { checkSignal } from '../base/client-options.js';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { boundsOf, type KeyRange } from '../base/key-range.js';
import { type Chunk, itemsOf, OneByOne, sourceOf } from '../base/one-by-one.js';
import { BACKOFFS, retry } from '../base/retry.js';
import { PAGE_BYTES, Pages } from '../kv/pages.js';
import { readRevision } from '../kv/reads.js';
import { closedError } from '../sessions/shared-session.js';
import type { Calls } from '../transport/calls.js';
import { PollTurns } from './poll-turns.js';
import { ReadAhead } from './read-ahead.js';
import { WatchNodes } from './watch-nodes.js';
import { FIRST_WAIT_MS, WatchPolls } from './watch-polls.js';

/** Options of `watch`. */
export interface WatchOptions {
  /**
   * Returns all changes after this revision. 0 returns all changes since the cluster was formed.
   * Default: the changes after the call of `watch`.
   */
  readonly after?: number | undefined;
  /**
   * Starts with the current state, as one event with `reset`. If the watch is interrupted for so
   * long that the cluster has forgotten changes in between, another such event brings the state
   * again. With `after`, the watch starts with the state only if the cluster has forgotten changes
   * after that revision.
   */
  readonly initial?: boolean | undefined;
  /**
   * Ends the loop when it has returned all changes up to this revision. It may return some later
   * ones, too. Another watch continues after the `revision` of the last event.
   */
  readonly until?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A put or a delete that a watch reports. */
export type Change = {
  readonly key: StoredBytes;
  readonly revision: number;
  /**
   * Set if only a Redis client can read the key. It names the type, as in `(Redis list)`. Reading
   * `value` then throws.
   */
  readonly label?: string;
} & (
  | { readonly type: 'put'; readonly value: StoredBytes }
  | { readonly type: 'del'; readonly value: undefined }
);

/**
 * All changes of one write. A large Redis step has several revisions, and its event carries the
 * last of them. An event without changes reports the progress of the watch.
 */
export interface WatchEvent {
  /** Another watch with this revision as `after` continues where this one stopped. */
  readonly revision: number;
  /** If true, `changes` are all keys of the range. Keys that are not listed do not exist. */
  readonly reset: boolean;
  readonly changes: readonly Change[];
}

export const WATCH_OPTIONS: OptionNames<WatchOptions> = {
  after: true,
  initial: true,
  until: true,
  signal: true,
};

/** Longest time between two events, in milliseconds. */
const PROGRESS_MS = MAX_WAIT_MS;
/** Maximum size of a state that is returned as one event, in bytes. */
const MAX_STATE_BYTES = 32 * 1024 * 1024;
/** Timeout for one page of the state, in milliseconds. */
const STATE_PAGE_MS = 10_000;
/** The memory of an event or a change in addition to its key and value, in bytes. */
const OVERHEAD_BYTES = 250;

interface WatchState {
  readonly range: KeyBounds;
  /** Undefined if the watch begins with the state. */
  readonly start: number | Promise<number> | undefined;
  readonly wasClosed: boolean;
  readonly initial: boolean;
  readonly until: number | undefined;
  readonly signal: AbortSignal;
}

/** What one step of a watch has found. */
interface Found {
  /** The last event comes first, so that `pop` returns the events in order. */
  readonly events: WatchEvent[];
  /** The events have all changes up to this revision. Undefined if changes are missing. */
  readonly through: number | undefined;
}

export class Watches {
  readonly #calls: Calls;
  readonly #nodes: WatchNodes;
  readonly #keepAlive: KeepAlive;
  readonly #readAhead = { bytes: 0 };

  constructor(calls: Calls) {
    this.#keepAlive = calls.components.keepAlive;
    this.#calls = calls.inBackground();
    this.#nodes = new WatchNodes(this.#calls);
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  watch(
    range: KeyRange,
    options: WatchOptions | undefined,
  ): AsyncGenerator<WatchEvent, void, undefined> {
    checkOptions(options, WATCH_OPTIONS, 'watch');
    const { after, until, initial = false } = options ?? {};
    if (!isRevision(after)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'watch: after must be a revision, or 0 for all');
    }
    if (!isRevision(until)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'watch: until must be a revision');
    }
    if (typeof initial !== 'boolean') {
      throw new DleError('DLE_INVALID_ARGUMENT', 'watch: initial must be true or false');
    }
    const signal = checkSignal(options?.signal);
    const left = new AbortController();
    const bounds = boundsOf(range, 'watch');
    const start = after ?? (initial ? undefined : this.#start([left.signal, signal]));
    const wasClosed = this.#calls.components.pool.closed;
    const request = { range: bounds, start, wasClosed, initial, until };
    const events = new OneByOne(sourceOf(this.#chunks(request, left, signal)));
    const end = events.return.bind(events);
    // Without this, `return` would wait for the next event.
    events.return = () => {
      left.abort();
      return end();
    };
    return events;
  }

  async *#chunks(
    request: Omit<WatchState, 'signal'>,
    left: AbortController,
    given: AbortSignal | undefined,
  ): AsyncGenerator<Chunk<WatchEvent>, void, undefined> {
    const { clock, pool } = this.#calls.components;
    const { signal } = linkSignal(left.signal, given);
    const pages = this.#events({ ...request, signal }, left.signal);
    const [keepAlive, total] = [this.#keepAlive, this.#readAhead];
    const reader = new ReadAhead({ clock, keepAlive, pages, bytesOf, total });
    try {
      for (let page = await reader.next(); page !== undefined; page = await reader.next()) {
        yield chunkOf(page);
        if (!reader.isAhead) continue;
        if (signal.aborted && !left.signal.aborted) throw closedError(false, signal);
        if (signal.aborted || pool.closed) return;
      }
    } finally {
      left.abort();
      await reader.close();
    }
  }

  /**
   * Yields the events of each answer, in reverse order. Ends without an error when the caller has
   * left the loop, which aborts `left`, or has closed the client.
   */
  async *#events(
    { range, start, wasClosed, initial, until, signal }: WatchState,
    left: AbortSignal,
  ): AsyncGenerator<WatchEvent[], void, undefined> {
    const { clock, pool } = this.#calls.components;
    let after: number | undefined;
    let isResumed = false;
    let progressAt = clock.now() + PROGRESS_MS;
    // With `until`, the first poll does not wait, because the cluster usually has that revision.
    let maxMs = until === undefined ? FIRST_WAIT_MS : 0;
    const unfinished: Change[] = [];
    const isOver = (): boolean =>
      until !== undefined && after !== undefined && after >= until && unfinished.length === 0;
    const polls = new WatchPolls(this.#calls, this.#nodes, range, signal);
    try {
      after = start instanceof Promise ? await start : start;
      // The first step reports the progress, even if the watch has begun after `until`.
      let hasStep = start instanceof Promise;
      while (hasStep || !isOver()) {
        hasStep = false;
        let found: Found;
        if (after === undefined) {
          found = await this.#state(range, signal, isResumed);
        } else {
          // Round up: a wait of less than 1 ms would repeat the request many times.
          const remainingMs = Math.ceil(Math.max(0, progressAt - clock.now()));
          const waitMs = Math.min(maxMs, MAX_WAIT_MS, remainingMs);
          found = await changesOf(polls.ask({ after, waitMs }), initial, unfinished);
          // The node does not know `until`, so the poll after the last change waits its full time.
          const isCatchingUp = until !== undefined && found.events.length + unfinished.length > 0;
          maxMs = (isCatchingUp ? maxMs : maxMs * 2) || 1;
        }
        const { events, through } = found;
        after = through;
        isResumed = true;
        if (events.length > 0) {
          yield events;
          progressAt = clock.now() + PROGRESS_MS;
          await PollTurns.of(clock).next();
        }
        if (unfinished.length > 0) continue;
        if (through === undefined || (clock.now() < progressAt && !isOver())) continue;
        yield [{ revision: through, reset: false, changes: [] }];
        progressAt = clock.now() + PROGRESS_MS;
      }
    } catch (thrown) {
      const isClosing = pool.closed && !wasClosed && !signal.aborted;
      if (!left.aborted && !isClosing) throw thrown;
    } finally {
      polls.end();
    }
  }

  /** Returns all keys of the range as one event. `isResumed`: the watch has missed changes. */
  async #state(range: KeyBounds, signal: AbortSignal, isResumed: boolean): Promise<Found> {
    const policy = {
      backoff: BACKOFFS.state,
      signal,
      // The node that served the pages has failed, or no node can be reached.
      canRetry: (error: unknown) => isDleError(error, 'DLE_CURSOR_LOST', 'DLE_TIMEOUT'),
      failures: isResumed ? 1 : 0,
    };
    const state = await retry(this.#calls.components, policy, () => this.#readState(range, signal));
    return { events: [state], through: state.revision };
  }

  async #readState(range: KeyBounds, signal: AbortSignal): Promise<WatchEvent> {
    const request = { range, limit: undefined, reverse: false, keysOnly: false } as const;
    const pages = new Pages(this.#calls.components, {
      name: 'range',
      route: this.#calls.route('linearizable'),
      timeoutMs: STATE_PAGE_MS,
      signal,
      request: (cursor) =>
        rangeRequest({ ...request, cursor, maxBytes: PAGE_BYTES, level: 'linearizable' }),
      parse: ({ control, raw }) => parseRangePage(control, raw),
    });
    const changes: Change[] = [];
    let bytes = 0;
    let revision = 0;
    for await (const page of itemsOf(pages)) {
      bytes += page.entries.length;
      if (bytes > MAX_STATE_BYTES) throw stateTooLarge();
      for (const entry of readRangeEntries(page)) {
        const { key, revision, label } = entry;
        changes.push(
          label === undefined ? copyChange(entry) : labelledChange(key, revision, label),
        );
      }
      revision = page.index;
    }
    return { revision, reset: true, changes };
  }

  /**
   * Returns the revision after which a watch starts that begins now. This is all that a watch does
   * before its loop starts, so one without a loop holds nothing.
   */
  #start(signals: readonly (AbortSignal | undefined)[]): Promise<number> {
    const ask = (signal: AbortSignal) =>
      readRevision(this.#calls, 'watch', { timeoutMs: NO_TIMEOUT_MS, signal });
    const start = this.#calls.components.readStarts.decide(() => withSignals(signals, ask));
    // The loop gets the error, if there is a loop.
    start.catch(() => {});
    return start;
  }
}

/**
 * Returns the events of a page. With `initial`, lost history is no error: the watch then reads the
 * whole state again.
 */
async function changesOf(
  page: Promise<WatchPage>,
  initial: boolean,
  unfinished: Change[],
): Promise<Found> {
  try {
    const found = await page;
    return { events: eventsOf(found, unfinished), through: found.through };
  } catch (thrown) {
    if (!initial || !isDleError(thrown, 'DLE_HISTORY_GONE')) throw thrown;
    unfinished.length = 0;
    return { events: [], through: undefined };
  }
}

function bytesOf(events: readonly WatchEvent[]): number {
  let bytes = events.length * OVERHEAD_BYTES;
  for (const { changes } of events) {
    for (const change of changes)
      bytes += OVERHEAD_BYTES + change.key.length + ((change.label ?? change.value)?.length ?? 0);
  }
  return bytes;
}

/**
 * Each returned event is removed from the array, so that a suspended generator does not retain it.
 */
function chunkOf(events: WatchEvent[]): Chunk<WatchEvent> {
  return { next: () => events.pop() };
}

/**
 * Returns one event for each write, in reverse order. A large Redis step can span several pages:
 * `unfinished` holds its changes from earlier pages, and receives those of a step that continues on
 * the next page.
 */
function eventsOf({ changes, through, groups }: WatchPage, unfinished: Change[]): WatchEvent[] {
  const endOf = (revision: number): number =>
    groups?.find(({ first, last }) => first <= revision && revision <= last)?.last ?? revision;
  const events: WatchEvent[] = [];
  const finish = (upTo: number): void => {
    const revision = unfinished.length === 0 ? undefined : endOf(unfinished.at(-1)!.revision);
    if (revision === undefined || revision > upTo) return;
    events.push({ revision, reset: false, changes: unfinished.splice(0) });
  };
  for (const change of changes) {
    if (change.revision !== unfinished.at(-1)?.revision) finish(change.revision - 1);
    unfinished.push(copyChange(change));
  }
  finish(through);
  return events.reverse();
}

/** Copies the change, so that it does not keep the whole answer in memory. */
function copyChange({ revision, key, value, isLabel }: WrittenChange): Change {
  if (value === undefined) return { revision, key: pooledCopy(key), type: 'del', value };
  if (isLabel === true) return labelledChange(key, revision, latin1(value));
  return { revision, key: pooledCopy(key), type: 'put', value: pooledCopy(value) };
}

function labelledChange(key: Uint8Array, revision: number, label: string): Change {
  return withLabel({ revision, key: pooledCopy(key), type: 'put' as const }, label);
}

function isRevision(value: number | undefined): boolean {
  return value === undefined || (Number.isSafeInteger(value) && value >= 0);
}

function stateTooLarge(): DleError {
  const message =
    `the range has more than ${MAX_STATE_BYTES} bytes, which is too much for one event: watch ` +
    "smaller ranges, follow it with 'live', or read it with 'range' and pass its 'asOf' to 'watch' " +
    "as 'after'";
  return new DleError('DLE_LIMIT', message);
}
