import { equalBytes, type Logger } from '@dle/common';
import type { Watch } from '@dle/redis';
import { RecordKind, RecordView } from '@dle/storage/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import { hashOf } from '../redis-calls/key-hash.js';
import { inTurns, type TurnComponents } from '../waiting/in-turns.js';
import { endOfRead } from './log-reads.js';

/** Interval at which this node looks whether its store was replaced, in milliseconds. */
const REVIEW_MS = 100;

type Store = Consensus['replica']['store'];

export interface ObservedKeysComponents extends TurnComponents {
  readonly logger: Logger;
  readonly consensus: () => Consensus | undefined;
}

interface Observer {
  readonly key: Uint8Array;
  readonly changed: (mayExist: boolean) => void;
}

/**
 * Tells blocked Redis clients when this node applies a change of their keys. One scan of the new
 * entries serves all of them, and without new entries they cost nothing. No leader is needed.
 */
export class ObservedKeys {
  readonly #components: ObservedKeysComponents;
  /** By the hash of the key. */
  readonly #observers = new Map<number, Set<Observer>>();
  /** The observers know of the changes in this store, up to the revision `#position`. */
  #store: Store | undefined;
  #position = 0;
  #isScanning = false;
  #hasTimer = false;

  constructor(components: ObservedKeysComponents) {
    this.#components = components;
  }

  /** `key`: as it is stored. */
  observe(key: Uint8Array, changed: Observer['changed']): Watch {
    if (this.#observers.size === 0) this.#begin();
    const observer = { key: Uint8Array.from(key), changed };
    const hash = smallHashOf(key, 0, key.length);
    const observers = this.#observers.get(hash) ?? new Set();
    this.#observers.set(hash, observers.add(observer));
    const close = (): void => {
      if (observers.delete(observer) && observers.size === 0) this.#observers.delete(hash);
    };
    return { close };
  }

  #begin(): void {
    const serving = this.#serving;
    this.#store = serving?.replica.store;
    this.#position = this.#store?.appliedIndex ?? 0;
    serving?.watches.awaitEntries(this.#review);
    if (!this.#hasTimer) this.#reviewLater();
  }

  #reviewLater(): void {
    this.#hasTimer = true;
    this.#components.clock.setTimer(() => {
      this.#hasTimer = false;
      if (this.#observers.size === 0) return;
      this.#reviewLater();
      this.#review();
    }, REVIEW_MS);
  }

  readonly #review = (): void => {
    if (this.#isScanning) return;
    this.#isScanning = true;
    inTurns(this.#components, this.#scan());
  };

  *#scan(): Generator<void> {
    for (
      let serving = this.#serving;
      serving && this.#observers.size > 0;
      serving = this.#serving
    ) {
      const { store } = serving.replica;
      if (store === this.#store && this.#position >= store.appliedIndex) {
        serving.watches.awaitEntries(this.#review);
        break;
      }
      if (!this.#readSome(store)) {
        // Any key may have changed.
        [this.#store, this.#position] = [store, store.appliedIndex];
        for (const observers of [...this.#observers.values()]) {
          for (const { changed } of observers) changed(true);
          yield;
        }
      }
      yield;
    }
    this.#isScanning = false;
  }

  /** Returns false if a snapshot has replaced the next entries, or if they cannot be read. */
  #readSome(store: Store): boolean {
    const { log } = store;
    const from = this.#position + 1;
    if (store !== this.#store || from < log.firstIndex) return false;
    try {
      this.#position = endOfRead(log, from, store.appliedIndex);
      log.entries.visit(from, this.#position, (batch, first, last) => {
        this.#report(batch.slice(first, last).bytes);
      });
      return true;
    } catch (err) {
      this.#components.logger.warn({ err }, 'cannot read the log for blocked Redis clients');
      return false;
    }
  }

  #report(bytes: Uint8Array): void {
    for (const record = new RecordView(bytes); record.end < bytes.length; ) {
      record.moveTo(record.end);
      const { kind, keyStart, keyLength } = record;
      if (kind !== RecordKind.put && kind !== RecordKind.delete) continue;
      const observers = this.#observers.get(smallHashOf(bytes, keyStart, keyStart + keyLength));
      if (observers === undefined) continue;
      for (const { key, changed } of observers) {
        if (equalBytes(key, record.key)) changed(kind === RecordKind.put);
      }
    }
  }

  /** Undefined while the node has no open store. */
  get #serving(): Consensus | undefined {
    const consensus = this.#components.consensus();
    return consensus?.replica.isClosed === false ? consensus : undefined;
  }
}

/** Numbers of 30 bits need no allocation. */
function smallHashOf(bytes: Uint8Array, start: number, end: number): number {
  return hashOf(bytes, start, end) >>> 2;
}
