import { Collection } from '@dle/redis';
import type { LogStore } from '@dle/storage';
import { type Batch, EntryDraft, evaluated, type Write } from '../state/batch.js';
import type { KeyCounts } from '../state/key-counts.js';
import { successor } from '../state/latest-state.js';
import { DROPPED, pageKey, pagesOfDropped } from '../state/system-keys.js';
import {
  decodeSubtrees,
  encodeSubtrees,
  idInAbandoned,
  isAbandonedKey,
} from './abandoned-pages.js';

/** One entry deletes at most so many records. */
const RECORDS_PER_ENTRY = 1_000;

export interface PageSweeperComponents {
  readonly store: LogStore;
  readonly counts: Pick<KeyCounts, 'dropped'>;
  readonly push: (write: Write) => void;
}

/**
 * Deletes the pages of deleted collections, and those that trims have cut off, one entry at a time.
 * Runs on the leader. The record that names them is deleted last, so the next leader goes on with it.
 */
export class PageSweeper {
  readonly #components: PageSweeperComponents;
  #isSweeping = false;

  constructor(components: PageSweeperComponents) {
    this.#components = components;
  }

  /** After a failure, the next call tries again. */
  async review(signal: AbortSignal): Promise<void> {
    const { store, counts } = this.#components;
    if (this.#isSweeping || counts.dropped <= 0) return;
    this.#isSweeping = true;
    try {
      const keys: Uint8Array[] = [];
      // No iterator stays open during a write: it would keep compacted files on a full disk.
      for (let gte = DROPPED.gte; ; ) {
        const range = { gte, lt: DROPPED.lt, limit: RECORDS_PER_ENTRY, signal };
        const dropped = await store.keys(range).all();
        if (dropped.length === 0) break;
        for (const record of dropped) {
          if (isAbandonedKey(record)) await this.#sweepSubtrees(record, signal);
          else await this.#sweep(record, keys, signal);
        }
        gte = successor(dropped.at(-1)!);
      }
      if (keys.length > 0) await this.#delete(keys, signal);
    } finally {
      this.#isSweeping = false;
    }
  }

  /** Adds the pages and then the record to `keys`, which are deleted whenever they fill an entry. */
  async #sweep(record: Uint8Array, keys: Uint8Array[], signal: AbortSignal): Promise<void> {
    const { store } = this.#components;
    const range = { ...pagesOfDropped(record), signal };
    for (let isDone = false; !isDone; ) {
      const limit = RECORDS_PER_ENTRY - keys.length;
      const pages = await store.keys({ ...range, limit }).all();
      keys.push(...pages);
      isDone = pages.length < limit;
      if (isDone) keys.push(record);
      else range.gte = successor(pages.at(-1)!);
      if (keys.length === RECORDS_PER_ENTRY) await this.#delete(keys.splice(0), signal);
    }
  }

  async #sweepSubtrees(record: Uint8Array, signal: AbortSignal): Promise<void> {
    for (let isDone = false; !isDone; ) {
      signal.throwIfAborted();
      await evaluated(this.#components.push, (batch: Batch) => {
        isDone = deleteSomeSubtrees(batch, record);
      });
    }
  }

  #delete(keys: readonly Uint8Array[], signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return evaluated(this.#components.push, (batch: Batch) => {
      const draft = new EntryDraft();
      for (const key of keys) draft.delete(key);
      batch.add(draft);
    });
  }
}

/** Adds an entry that deletes pages and notes which subtrees are left. Returns whether none is. */
function deleteSomeSubtrees(batch: Batch, record: Uint8Array): boolean {
  const value = batch.state.view(record);
  if (value === undefined) return true;
  const id = idInAbandoned(record);
  const left = decodeSubtrees(value);
  const draft = new EntryDraft();
  for (let pages = 1; pages < RECORDS_PER_ENTRY && left.length > 0; pages++) {
    const { number, height } = left.pop()!;
    const key = pageKey(id, number);
    // The whole collection may have been deleted meanwhile.
    if (!batch.state.has(key)) continue;
    if (height > 0) left.push(...Collection.subtreesOf(batch.state.view(key)!, height));
    draft.delete(key);
  }
  if (left.length === 0) draft.delete(record);
  else draft.putFreeing(record, encodeSubtrees(left));
  batch.add(draft);
  return left.length === 0;
}
