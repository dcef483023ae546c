import type { LogStore } from '@dle/storage';
import { type Batch, EntryDraft, evaluated, type Write } from '../state/batch.js';
import type { KeyCounts } from '../state/key-counts.js';
import { successor } from '../state/latest-state.js';
import { DROPPED, pagesOfDropped } from '../state/system-keys.js';

/** One entry deletes at most so many records. */
const RECORDS_PER_ENTRY = 1_000;

export interface PageSweeperComponents {
  readonly store: LogStore;
  readonly counts: Pick<KeyCounts, 'dropped'>;
  readonly push: (write: Write) => void;
}

/**
 * Deletes the pages of deleted collections, one entry at a time. Runs on the leader. The record
 * that names a collection is deleted after its last page, so the next leader goes on with it.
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
        for (const record of dropped) await this.#sweep(record, keys, signal);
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

  #delete(keys: readonly Uint8Array[], signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    return evaluated(this.#components.push, (batch: Batch) => {
      const draft = new EntryDraft();
      for (const key of keys) draft.delete(key);
      batch.add(draft);
    });
  }
}
