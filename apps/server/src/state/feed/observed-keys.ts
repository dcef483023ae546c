import type { Random } from '@dle/common';
import { EMPTY_BYTES, inTurns, type Sliced } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import { MIN_SLICE_MS, type NodeTurns } from '../../base/shared/node-turns.js';
import type { DraftRecord } from '../records/batch.js';
import { successor } from '../records/latest-state.js';
import { type ChangeCursor, ChangeKind } from './changes.js';
import { RangeIndex } from './range-index.js';
import { Subscription, type SubscriptionComponents } from './subscription.js';

/** A scan can yield to the event loop after this many comparisons of changes with observers. */
const SLICE_WORK = 5_000;

export interface ObservedKeysComponents extends NodeTurns, SubscriptionComponents {
  readonly random: Random;
}

interface Observer {
  /** `mayExist` is false if keys were only deleted. */
  readonly changed: (mayExist: boolean) => void;
  /** Called at the leader for a put of a Redis step, before its batch is proposed. */
  readonly pending: (() => void) | undefined;
}

/**
 * Tells waiting transactions and blocked Redis clients when this node applies a change of their
 * keys. Observers cost nothing while no entries are applied, and need no leader.
 */
export class ObservedKeys {
  readonly #observers = new Set<Observer>();
  readonly #ranges: RangeIndex<Observer>;
  readonly #subscription: Subscription;

  constructor(components: ObservedKeysComponents) {
    this.#ranges = new RangeIndex(components);
    this.#subscription = new Subscription(components, {
      take: (changes) => inTurns(components, this.#scan(changes), MIN_SLICE_MS),
      lost: () => {
        const all = new Map(Array.from(this.#observers, (observer) => [observer, true]));
        return inTurns(components, this.#tell(all), MIN_SLICE_MS);
      },
    });
  }

  /**
   * Calls `changed` after changes in a range of stored keys, and when changes may have been missed.
   */
  observe(
    { gte, lt }: KeyBounds,
    changed: Observer['changed'],
    pending?: () => void,
  ): { close(): void } {
    const observer = { changed, pending };
    // The bounds are copied, because a key keeps all bytes in memory that have arrived with it.
    const node = this.#ranges.add(
      { gte: new Uint8Array(gte), lt: lt && new Uint8Array(lt) },
      observer,
    );
    this.#observers.add(observer);
    this.#subscription.start();
    const close = (): void => {
      if (this.#observers.delete(observer)) this.#ranges.remove(node);
      if (this.#observers.size === 0) this.#subscription.stop();
    };
    return { close };
  }

  /**
   * Returns a function that tells the observers of these puts that they are pending, if there are
   * any.
   */
  announcerOf(records: readonly DraftRecord[]): (() => void) | undefined {
    if (this.#observers.size === 0 || records.length > SLICE_WORK) return undefined;
    let found: Set<Observer> | undefined;
    const note = (observer: Observer): void => {
      if (observer.pending !== undefined) found = (found ?? new Set()).add(observer);
    };
    const view = { bytes: EMPTY_BYTES as Uint8Array, keyStart: 0, keyLength: 0 };
    for (const { key, value } of records) {
      view.bytes = key;
      view.keyLength = key.length;
      if (value !== undefined) this.#ranges.find(view, note);
    }
    if (found === undefined) return undefined;
    return () => {
      for (const observer of found!) if (this.#observers.has(observer)) observer.pending!();
    };
  }

  *#scan(change: ChangeCursor): Sliced {
    const found = new Map<Observer, boolean>();
    let work = 0;
    const note = (observer: Observer): void => {
      work++;
      found.set(observer, change.kind !== ChangeKind.delete || found.get(observer) === true);
    };
    while (change.next()) {
      if (change.isOfKey) this.#ranges.find(change, note);
      if (++work < SLICE_WORK) continue;
      work = 0;
      yield;
    }
    yield* this.#tell(found);
  }

  *#tell(found: ReadonlyMap<Observer, boolean>): Sliced {
    for (const [observer, mayExist] of found) {
      if (this.#observers.has(observer)) observer.changed(mayExist);
      yield;
    }
  }
}

export function onlyKey(key: Uint8Array): KeyBounds {
  return { gte: key, lt: successor(key) };
}
