import { inspect } from 'node:util';
import { DleError } from '@dle/common';
import { type KeepAlive, offAbort, onAbort } from '@dle/common/internal';
import type { CallOptions } from '../base/client-options.js';
import { inThisContext } from '../base/context.js';
import { callListener } from '../base/listener-call.js';
import type { Warn } from '../base/logging.js';
import { quietly } from '../base/quiet-end.js';
import type { SpaceChange } from '../base/space-change.js';
import type { LiveSource, Reader } from './live-source.js';

/** Options of `live`. */
export interface LiveOptions {
  /** Ends the map, as `close` does. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Is called for each value that cannot be decoded. The map leaves it out. Without a key, the map
   * cannot be brought up to date, for example because the token was revoked. It keeps its content
   * and retries. Default: a warning of the process for the first error.
   */
  readonly onError?: ((key: string | undefined, error: DleError) => unknown) | undefined;
}

/** The listener of `live.onChange`. */
export type LiveListener<Value> = (changes: readonly SpaceChange<Value>[]) => unknown;

/**
 * The keys below a prefix as a map in memory, which follows all changes in the cluster. Its keys
 * are strings without the prefix.
 *
 * All changes of one revision appear together. While the cluster cannot be reached, the map keeps
 * its content. Values are frozen. Those that JavaScript cannot freeze, such as bytes and dates, are
 * decoded anew for each read.
 */
export class Live<Value> implements ReadonlyMap<string, Value>, AsyncDisposable {
  readonly #source: LiveSource<Value>;
  // Listeners have a method type, so that a `Live<Dog>` is assignable to a `Live<Animal>`.
  readonly #listeners = new Set<Reader<Value>['changed']>();
  readonly #keepAlive: KeepAlive;
  readonly #leave: () => void;

  static {
    const value = function (this: Live<unknown>): unknown {
      return new Map(this);
    };
    Object.defineProperty(Live.prototype, inspect.custom, { value });
  }

  /** @internal */
  constructor(source: LiveSource<Value>, keepAlive: KeepAlive, warn: Warn, options: LiveOptions) {
    const { signal } = options;
    const onError = inThisContext(options.onError ?? warnOnce(warn));
    const leave = source.add({
      changed: (changes) => {
        for (const listener of this.#listeners) {
          void callListener(warn, 'listener of a live map', listener, changes);
        }
      },
      failed: ({ key, error }) => {
        void callListener(warn, 'onError of a live map', () => onError(key, error), undefined);
      },
    });
    this.#source = source;
    this.#keepAlive = keepAlive;
    this.#leave = () => {
      offAbort(signal, this.#leave);
      for (const listener of this.#listeners) this.#remove(listener);
      leave();
    };
    onAbort(signal, this.#leave);
  }

  /** The map has all changes up to this revision. */
  get revision(): number {
    return this.#source.revision;
  }

  /**
   * Time since the cluster has last confirmed the content, in milliseconds. While nothing changes,
   * the cluster confirms it every 30 seconds.
   */
  get ageMs(): number {
    return this.#source.ageMs;
  }

  /** The number of keys. */
  get size(): number {
    return this.#source.values.size;
  }

  /** Returns the value of `key`, or `undefined`. */
  get(key: string): Value | undefined {
    return this.#source.values.get(key)?.value;
  }

  /** Whether `key` exists. */
  has(key: string): boolean {
    return this.#source.values.has(key);
  }

  /** Returns the keys, without the prefix. */
  keys(): MapIterator<string> {
    return this.#source.values.keys();
  }

  /** Returns the values. */
  *values(): Generator<Value, undefined> {
    for (const { value } of this.#source.values.values()) yield value;
  }

  /** Returns the pairs of key and value. */
  *entries(): Generator<[string, Value], undefined> {
    for (const [key, { value }] of this.#source.values) yield [key, value];
  }

  [Symbol.iterator](): Generator<[string, Value], undefined> {
    return this.entries();
  }

  /** Calls `visit` with each value and key. */
  forEach(visit: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  /**
   * Resolves when the map has all changes up to `revision`. Without it, the map has all writes that
   * were acknowledged before the call.
   *
   * @throws DleError `DLE_TIMEOUT`, `DLE_ABORTED`, `DLE_CLOSED`
   */
  seen(revision?: number, options?: CallOptions): Promise<void> {
    return quietly(async () => {
      if (revision !== undefined && !Number.isSafeInteger(revision)) {
        const message = 'seen: pass the revision of a write, as in seen((await put(…)).revision)';
        throw new DleError('DLE_INVALID_ARGUMENT', message);
      }
      await this.#source.seen(revision, options);
    });
  }

  /**
   * Calls `listener` after each change, with all changes of one revision. If the client was cut off
   * for long, the changes are the difference to the content before. Returns a function that removes
   * the listener. Until then, the listener keeps the process running.
   */
  onChange(listener: LiveListener<Value>): () => void {
    checkListener(listener, 'onChange: the listener');
    // A new function for each call, so that the same listener can be added twice.
    const own = inThisContext(listener);
    this.#listeners.add(own);
    this.#keepAlive.begin();
    return () => this.#remove(own);
  }

  /**
   * Ends the map: its listeners are no longer called, and its content may be old. Other maps of the
   * same keys continue. Idempotent.
   */
  async close(): Promise<void> {
    this.#leave();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #remove(listener: LiveListener<Value>): void {
    if (this.#listeners.delete(listener)) this.#keepAlive.end();
  }
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkListener(listener: unknown, name: string): void {
  if (typeof listener === 'function') return;
  throw new DleError('DLE_INVALID_ARGUMENT', `${name} must be a function`);
}

function warnOnce(warn: Warn): NonNullable<LiveOptions['onError']> {
  let hasWarned = false;
  return (_key, { message }) => {
    if (hasWarned) return;
    hasWarned = true;
    const detail = "Pass 'onError' to receive this and all further errors.";
    warn(`a live map of a dle client is incomplete: ${message}`, detail);
  };
}
