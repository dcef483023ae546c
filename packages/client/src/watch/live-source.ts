import { DleError, isDleError } from '@dle/common';
import {
  type KeepAlive,
  offAbort,
  onAbort,
  type TypedRecords,
  untilAborted,
} from '@dle/common/internal';
import type { KeyEntry } from '@dle/protocol';
import type { CallOptions } from '../base/client-options.js';
import { Notifier } from '../base/notifier.js';
import { endedByApplication } from '../base/quiet-end.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import type { SpaceChange } from '../base/space-change.js';
import { readRevision } from '../kv/reads.js';
import { closedError } from '../sessions/shared-session.js';
import { hasCode } from '../transport/call-errors.js';
import type { Calls } from '../transport/calls.js';
import { LiveState, type Unreadable } from './live-state.js';
import type { WatchEvent, WatchOptions } from './watch.js';

/**
 * How long a live map may lag behind changes that another call has seen, in milliseconds. After
 * that, the watch restarts, because its connection may be dead.
 */
const PATIENCE_MS = 1_000;

interface Prefix {
  readonly prefix: string;
}

/** The calls of a client that live maps are made of. They do not keep the process running. */
export interface LiveComponents {
  readonly calls: Calls;
  /** Keeps the process running while a call waits for a map. */
  readonly keepAlive: KeepAlive;
  range(range: Prefix, options: CallOptions): AsyncIterable<KeyEntry>;
  watch(range: Prefix, options: WatchOptions): AsyncGenerator<WatchEvent, void>;
}

/** A live map that shows the state of a source. */
export interface Reader<Value> {
  changed(changes: readonly SpaceChange<Value>[]): void;
  /** A value cannot be decoded, or the state cannot be brought up to date. */
  failed(failure: Unreadable): void;
}

/** Follows the keys below a prefix with one watch, for all live maps that show them. */
export class LiveSource<Value> {
  /** Names the prefix and the codec. */
  readonly records: TypedRecords<Value>;
  readonly #components: LiveComponents;
  readonly #range: Prefix;
  readonly #readers = new Set<Reader<Value>>();
  readonly #ready = Promise.withResolvers<void>();
  readonly #ending = new AbortController();
  /** Notifies when the map is confirmed up to a higher revision. */
  readonly #confirmed: Notifier;
  #watch: AsyncGenerator<WatchEvent, void> | undefined;
  #isReady = false;
  #state: LiveState<Value>;
  #revision = 0;
  #confirmedAt = 0;

  constructor(components: LiveComponents, records: TypedRecords<Value>) {
    this.records = records;
    this.#components = components;
    this.#range = { prefix: records.prefix };
    this.#state = new LiveState(records);
    this.#confirmed = new Notifier(components.calls.components.clock);
    // This handler prevents an unhandled rejection if `ready` fails while no call waits for it.
    this.#ready.promise.catch(() => {});
    void this.#follow();
  }

  /** Resolves when the state is complete for the first time. */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  get values(): LiveState<Value>['values'] {
    return this.#state.values;
  }

  /** The state has all changes up to this revision. */
  get revision(): number {
    return this.#revision;
  }

  /** Time since the cluster has confirmed the state, in milliseconds. */
  get ageMs(): number {
    return this.#components.calls.components.clock.now() - this.#confirmedAt;
  }

  get hasEnded(): boolean {
    return this.#ending.signal.aborted;
  }

  /** Adds a reader, and returns a function that removes it. The watch ends with the last reader. */
  add(reader: Reader<Value>): () => void {
    this.#readers.add(reader);
    for (const unreadable of this.#state.unreadable.values()) reader.failed(unreadable);
    return () => {
      this.#readers.delete(reader);
      if (this.#readers.size === 0) this.#end(endedError());
    };
  }

  /** Resolves when the state has all changes up to `revision`, by default up to now. */
  async seen(revision: number | undefined, options: CallOptions | undefined): Promise<void> {
    const { calls, keepAlive } = this.#components;
    const { timeoutMs, signal } = calls.limits(options);
    if (this.hasEnded) throw endedError();
    const stop = new AbortController();
    const cancel = calls.components.clock.setTimer(
      () =>
        stop.abort(calls.components.pool.lateError('the live map has not caught up', timeoutMs)),
      timeoutMs,
    );
    // `AbortSignal.any` is avoided, because it leaks a little memory on a long-lived signal.
    const end = (): void => stop.abort(endedByApplication(endedError()));
    const abort = (): void => stop.abort(closedError(false, signal));
    onAbort(this.#ending.signal, end);
    onAbort(signal, abort);
    if (signal?.aborted === true) abort();
    try {
      await calls.run('seen', this.records.prefix, () =>
        keepAlive.hold(untilAborted(stop.signal, this.#catchUp(revision, stop.signal))),
      );
    } finally {
      cancel();
      offAbort(this.#ending.signal, end);
      offAbort(signal, abort);
      stop.abort();
    }
  }

  async #catchUp(revision: number | undefined, signal: AbortSignal): Promise<void> {
    const { calls } = this.#components;
    // The leader has every write that was acknowledged before this call.
    const wanted = revision ?? (await readRevision(calls, 'read', { signal }));
    if (this.#revision >= wanted) return;
    const last = await this.#lastChange(wanted, signal);
    while (this.#revision < last) {
      // Without this check, an ended wait would repeat forever.
      if (signal.aborted) return;
      const before = this.#revision;
      await this.#confirmed.wait(PATIENCE_MS, signal);
      if (this.#revision === before) this.#restart();
    }
    this.#confirm(wanted);
  }

  /**
   * Returns the revision of the last change up to `until`. It uses a separate watch, because the
   * map's own watch would not report the absence of changes until the next change.
   */
  async #lastChange(until: number, signal: AbortSignal): Promise<number> {
    const client = this.#components;
    let last = this.#revision;
    const missing = client.watch(this.#range, { after: last, until, signal });
    try {
      for await (const { revision, changes } of missing) if (changes.length > 0) last = revision;
      return last;
    } catch (thrown) {
      // If the history is gone, the map is about to read the whole state anyway.
      if (isDleError(thrown, 'DLE_HISTORY_GONE')) return until;
      throw thrown;
    }
  }

  /** Restarts the watch. A new watch reports its progress soon, even without changes. */
  #restart(): void {
    const watch = this.#watch;
    this.#watch = undefined;
    void watch?.return();
  }

  /**
   * Reads all keys, and then follows the changes after the revision at which they were read. If the
   * cluster has forgotten changes in between, reads all keys again.
   */
  async #follow(): Promise<void> {
    const client = this.#components;
    const { signal } = this.#ending;
    let after: number | undefined;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        if (failures > 0) await backOff(client.calls.components, BACKOFFS.state, failures, signal);
        after ??= await this.#read();
        const watch = client.watch(this.#range, { after, signal });
        this.#watch = watch;
        for await (const event of watch) {
          this.#apply(event);
          after = event.revision;
          failures = 0;
        }
        // The loop has ended for good, unless `#restart` has ended the watch to start another.
        if (this.#watch === watch) this.#end(endedError());
      } catch (thrown) {
        if (isDleError(thrown, 'DLE_HISTORY_GONE')) after = undefined;
        this.#interrupted(DleError.from(thrown));
      }
    }
  }

  /** Reads all keys, and returns their revision. Readers see the old state until then. */
  async #read(): Promise<number> {
    const client = this.#components;
    const { signal } = this.#ending;
    const state = new LiveState(this.records);
    let revision: number | undefined;
    for await (const entry of client.range(this.#range, { signal })) {
      state.take(entry);
      revision = entry.asOf;
    }
    if (revision === undefined) {
      // An empty range does not name its revision, but the first event of a watch always does.
      const events = client.watch(this.#range, { initial: true, signal });
      const { value: event } = await events.next();
      await events.return();
      if (event === undefined) throw endedError();
      for (const change of event.changes) state.take(change);
      revision = event.revision;
    }
    this.#replace(state, revision);
    return revision;
  }

  /** Applies all changes of one revision, and only then calls readers. */
  #apply({ revision, changes }: WatchEvent): void {
    const unreadable: Unreadable[] = [];
    const visible = changes.flatMap((change) => this.#state.take(change, unreadable) ?? []);
    this.#confirm(revision);
    this.#tell(visible, unreadable);
  }

  #replace(state: LiveState<Value>, revision: number): void {
    const changes = this.#isReady ? state.changesSince(this.#state, revision) : [];
    this.#state = state;
    this.#confirm(revision);
    this.#tell(changes, state.unreadable.values());
    this.#isReady = true;
    this.#ready.resolve();
  }

  #confirm(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#confirmedAt = this.#components.calls.components.clock.now();
    this.#confirmed.notify();
  }

  #tell(changes: readonly SpaceChange<Value>[], failures: Iterable<Unreadable>): void {
    for (const failure of failures) {
      for (const reader of this.#readers) reader.failed(failure);
    }
    if (changes.length === 0) return;
    for (const reader of this.#readers) reader.changed(changes);
  }

  /** Decides whether to continue after an error. */
  #interrupted(error: DleError): void {
    if (this.hasEnded || hasCode(error, 'DLE_HISTORY_GONE', 'DLE_CURSOR_LOST')) return;
    if (!this.#isReady || error.code === 'DLE_CLOSED') this.#end(error);
    else if (error.code !== 'DLE_TIMEOUT') this.#tell([], [{ key: undefined, error }]);
  }

  #end(error: DleError): void {
    this.#ending.abort(error);
    this.#ready.reject(error);
  }
}

function endedError(): DleError {
  return new DleError('DLE_CLOSED', 'the live map is closed');
}
