import type { Clock } from '@dle/common';
import type { LogProposal, RaftNode } from '@dle/raft';
import { Collection } from '@dle/redis';
import type { Subtree } from '@dle/redis/internal';
import type { LogStore } from '@dle/storage';
import type { DiskWaits } from '../../base/shared/disk-waits.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { UpkeepPace } from '../../base/shared/upkeep-pace.js';
import { type Batch, EntryDraft, evaluated, type Write } from '../records/batch.js';
import type { KeyCounts } from '../records/key-counts.js';
import { successor } from '../records/latest-state.js';
import {
  DROPPED,
  pageKey,
  pagesOfDropped,
  pagesOfEnded,
  stringsEndedBefore,
} from '../records/system-keys.js';
import {
  decodeSubtrees,
  encodeSubtrees,
  idInAbandoned,
  isAbandonedKey,
} from './abandoned-pages.js';

/** Interval at which the leader looks for deleted strings that no watch needs, in milliseconds. */
const STRINGS_MS = 5_000;
/** Watches can read the last revisions of a deleted string for one to two times this many ms. */
const HISTORY_MS = 300_000;
/** This many abandoned pages are prefetched at once. */
const LOADED_PAGES = 256;

type Range = { gte: Uint8Array; lt: Uint8Array };

export interface PageSweeperComponents {
  readonly clock: Clock;
  readonly raft: Pick<RaftNode<LogProposal>, 'refusal' | 'core'>;
  readonly store: LogStore;
  readonly disk: DiskWaits;
  readonly counts: Pick<KeyCounts, 'dropped' | 'endedStrings' | 'pages'>;
  readonly push: (write: Write) => void;
}

/**
 * Deletes the pages of deleted collections and strings, and those that trims have cut off, one
 * entry at a time. Runs on the leader. The record that lists the pages is deleted last, so the next
 * leader can continue the work.
 */
export class PageSweeper {
  readonly #components: PageSweeperComponents;
  #isSweeping = false;
  #stringsAt = 0;
  readonly #pace: UpkeepPace;
  /**
   * The revisions below `old` are older than `HISTORY_MS`. Those below `next` will be so at `at`.
   */
  #ages = { old: 0, next: 0, at: 0 };

  constructor(components: PageSweeperComponents) {
    this.#components = components;
    this.#pace = new UpkeepPace(() => components.counts.pages);
  }

  /** Sweeps whatever is due. After a failure, the next call tries again. */
  async review(signal: AbortSignal): Promise<void> {
    const { clock, counts } = this.#components;
    const hasStrings = counts.endedStrings > 0 && clock.now() >= this.#stringsAt;
    if (this.#isSweeping || (counts.dropped <= 0 && !hasStrings)) return;
    this.#isSweeping = true;
    this.#pace.begin(thresholds.sweptRecords);
    try {
      const keys: Uint8Array[] = [];
      if (counts.dropped > 0) await this.#sweepAll(DROPPED, pagesOfDropped, keys, signal);
      if (hasStrings) {
        this.#stringsAt = clock.now() + STRINGS_MS;
        await this.#sweepAll(stringsEndedBefore(this.#firstWatched()), pagesOfEnded, keys, signal);
      }
      if (keys.length > 0) await this.#delete(keys, signal);
    } finally {
      this.#isSweeping = false;
    }
  }

  /**
   * Returns the first revision whose deleted strings are kept for watches. A full disk keeps none.
   */
  #firstWatched(): number {
    const { clock, raft, store } = this.#components;
    const [now, next] = [clock.now(), store.appliedIndex + 1];
    if (raft.refusal !== undefined || raft.core.isClusterFull) return next;
    if (now >= this.#ages.at) this.#ages = { old: this.#ages.next, next, at: now + HISTORY_MS };
    return Math.max(this.#ages.old, store.log.firstIndex, 1);
  }

  async #sweepAll(
    records: Range,
    pagesOf: (record: Uint8Array) => Range,
    keys: Uint8Array[],
    signal: AbortSignal,
  ): Promise<void> {
    // No iterator stays open during a write: it would keep compacted files on a full disk.
    for (let gte = records.gte; ;) {
      const range = { gte, lt: records.lt, limit: thresholds.sweptRecords, signal };
      const dropped = await this.#components.store.keys(range).all();
      if (dropped.length === 0) return;
      for (const record of dropped) {
        const isAbandoned = records === DROPPED && isAbandonedKey(record);
        if (isAbandoned) await this.#sweepSubtrees(record, signal);
        else await this.#sweep(record, pagesOf(record), keys, signal);
      }
      gte = successor(dropped.at(-1)!);
    }
  }

  /**
   * Adds the pages and then the record to `keys`, which are deleted whenever they fill an entry.
   */
  async #sweep(
    record: Uint8Array,
    all: Range,
    keys: Uint8Array[],
    signal: AbortSignal,
  ): Promise<void> {
    const { store } = this.#components;
    const range = { ...all, signal };
    for (let isDone = false; !isDone;) {
      const limit = Math.max(1, this.#pace.size - keys.length);
      const pages = await store.keys({ ...range, limit }).all();
      keys.push(...pages);
      isDone = pages.length < limit;
      if (isDone) keys.push(record);
      else range.gte = successor(pages.at(-1)!);
      if (keys.length >= this.#pace.size) await this.#delete(keys.splice(0), signal);
    }
  }

  async #sweepSubtrees(record: Uint8Array, signal: AbortSignal): Promise<void> {
    const id = idInAbandoned(record);
    let left: readonly Subtree[] = [];
    let deleted = 0;
    do {
      const next = left.slice(-LOADED_PAGES);
      const keys = next.flatMap(({ number }) => [pageKey(id, number), pageKey(id, -number)]);
      await this.#load(keys, true);
      signal.throwIfAborted();
      await evaluated(this.#components.push, (batch: Batch) => {
        [left, deleted] = deleteSomeSubtrees(batch, record, this.#pace.size);
      });
      this.#pace.deleted(deleted);
    } while (left.length > 0);
  }

  /**
   * Prefetches the records to delete, because applying a delete reads them and would delay all
   * reads.
   */
  #load(keys: readonly Uint8Array[], isWhole: boolean): Promise<void> | undefined {
    const { disk } = this.#components;
    for (const key of keys) disk.cold.expect(key, isWhole);
    return disk.loadMissing();
  }

  async #delete(keys: readonly Uint8Array[], signal: AbortSignal): Promise<void> {
    await this.#load(keys, false);
    signal.throwIfAborted();
    await evaluated(this.#components.push, (batch: Batch) => {
      const draft = new EntryDraft();
      for (const key of keys) draft.delete(key);
      batch.add(draft);
    });
    this.#pace.deleted(keys.length);
  }
}

/**
 * Adds an entry that deletes pages, and stops at a cold page. Returns the remaining subtrees, and
 * about how many records it deletes.
 */
function deleteSomeSubtrees(batch: Batch, record: Uint8Array, most: number): [Subtree[], number] {
  const value = batch.state.view(record);
  if (value === undefined) return [[], 0];
  const id = idInAbandoned(record);
  const left = decodeSubtrees(value);
  const draft = new EntryDraft();
  let pages = 1;
  for (; pages + 1 < most && left.length > 0; pages++) {
    const { number, height } = left.at(-1)!;
    const [key, patchKey] = [pageKey(id, number), pageKey(id, -number)];
    if (pages > 1 && (batch.state.isCold(key) || batch.state.isCold(patchKey))) break;
    left.pop();
    // The whole collection may have been deleted meanwhile.
    if (!batch.state.has(key)) continue;
    const patch = batch.state.view(patchKey);
    if (height > 0) left.push(...Collection.subtreesOf(batch.state.view(key)!, height, patch));
    draft.delete(key);
    if (patch === undefined) continue;
    draft.delete(patchKey);
    pages++;
  }
  if (left.length === 0) draft.delete(record);
  else draft.putFreeing(record, encodeSubtrees(left));
  batch.add(draft);
  return [left, pages];
}
