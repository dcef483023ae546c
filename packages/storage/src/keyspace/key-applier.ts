import { assert } from '@dle/common/internal';
import type { ClearList } from '../files/clear-list.js';
import type { LiveBytes } from '../files/live-bytes.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { SegmentReader } from '../files/segment-reader.js';
import {
  BLOCK_HEADER_BYTES,
  ENTRY_BYTES,
  ENTRY_KEY_LENGTH,
  ENTRY_KIND,
  entryBytes,
  type KeyBlock,
} from '../hint-files/key-block.js';
import { type HintFileMerge, TypescriptMerge } from '../hint-files/key-merge.js';
import type { HashSeed } from '../key-index/half-sip-hash.js';
import type { KeyIndex } from '../key-index/key-index.js';
import {
  NO_POSITION,
  type Position,
  positionOf,
  type SegmentSlots,
  slotOf,
} from '../key-index/position.js';
import { type Clear, clearIn } from '../log/clears.js';
import type { EntryBatch } from '../log/entry-batch.js';
import { isWhole } from '../log/key-span.js';
import type { LogEntries } from '../log/log-entries.js';
import { RecordKind, RecordView } from '../log/record.js';
import { SPLIT } from '../native/lookup.js';

/**
 * Called for each delete that removes a key, with the log index of its entry. `isCertain` is false
 * if the old record cannot be read, so that the key may not have existed.
 */
export type OnFound = (index: number, isCertain: boolean) => void;

/**
 * Called for each record that adds or removes a key. It must not throw, use the store, or keep the
 * bytes of the record.
 */
export type OnCounted = (record: RecordView, by: 1 | -1) => void;

/** Counts the keys of a replicated store while it opens, which saves a pass over them. */
export interface KeyCounter {
  /** Counting begins, or begins again. */
  reset(): void;
  /** The key in `bytes` from `start` to `end` was added or removed. */
  add(bytes: Uint8Array, start: number, end: number, by: 1 | -1): void;
  /**
   * Returns the counts as a JSON value. The owner must have counted all entries that it applied.
   */
  save(): unknown;
  /** Takes over the result of `save`. Returns false, without any effect, for anything else. */
  load(saved: unknown): boolean;
}

interface ApplyContext {
  readonly slot: number;
  readonly shift: number;
  readonly onFound: OnFound | undefined;
  readonly onCounted: OnCounted | undefined;
}

/** The end of the last applied record. `segment` is 0 if there is none. */
export interface AppliedEnd {
  readonly segment: number;
  readonly offset: number;
  /** Log index of that record. */
  readonly index: number;
}

export interface KeyApplierComponents {
  readonly index: KeyIndex;
  readonly slots: SegmentSlots;
  readonly live: LiveBytes;
  /** Reads the records to which the index refers. */
  readonly segments: SegmentReader;
  readonly native: NativeIndex | undefined;
  readonly clears: ClearList;
}

/**
 * `prepare` skips smaller batches, which are not worth a call of the addon. It stops at the upper
 * limit, because the processor's cache would not hold more.
 */
const LEAST_PREPARED_BYTES = 2 * 1024;
const MAX_PREPARED_BYTES = 1024 * 1024;

/** Applies log entries to the key index, in log order. */
export class KeyApplier {
  /** If false, the key index stays empty, and only range scans find keys. */
  hasIndex = true;
  /** A key index from the index file already reflects the entries up to this one. */
  loadedIndex = 0;
  /** The size of the entries that were applied since the key index was loaded or rebuilt. */
  appliedBytes = 0;
  readonly clears: ClearList;
  readonly #index: KeyIndex;
  readonly #slots: SegmentSlots;
  readonly #live: LiveBytes;
  readonly #segments: SegmentReader;
  readonly #native: NativeIndex | undefined;
  /** Offsets of the records for which the addon has added or removed a key. */
  readonly #counted = new Uint32Array(4_096);
  appliedIndex = 0;
  /** The calls of `apply` that have not returned, because they run or have thrown. */
  #unfinished = 0;
  #end: AppliedEnd = { segment: 0, offset: 0, index: 0 };
  #finished: AppliedEnd[] = [];

  constructor({ index, slots, live, segments, native, clears }: KeyApplierComponents) {
    this.clears = clears;
    this.#index = index;
    this.#slots = slots;
    this.#live = live;
    this.#segments = segments;
    this.#native = native;
  }

  /**
   * Whether the key index holds just the keys of the applied entries. A key whose old record was
   * unreadable may be there twice.
   */
  get isExact(): boolean {
    const isComplete = this.hasIndex && this.#unfinished === 0;
    return isComplete && this.#segments.unreadable === 0 && !this.clears.isPending;
  }

  get hasMetDamage(): boolean {
    return this.#segments.hasMetDamage;
  }

  get end(): AppliedEnd {
    return this.#end;
  }

  /** Returns the ends of the segments that were completely applied since the last call. */
  takeFinished(): readonly AppliedEnd[] {
    const finished = this.#finished;
    if (finished.length > 0) this.#finished = [];
    return finished;
  }

  get size(): number {
    return this.#index.size;
  }

  /** Memory of the key index. */
  get indexBytes(): number {
    return this.#index.bytes;
  }

  /** Applies all entries of the log up to `index`. */
  applyUpTo(entries: LogEntries, index: number, onFound?: OnFound, onCounted?: OnCounted): void {
    if (index <= this.appliedIndex) return;
    // No batch may have entries on both sides of `loadedIndex`.
    if (index > this.loadedIndex && this.loadedIndex > this.appliedIndex)
      this.applyUpTo(entries, this.loadedIndex);
    entries.lend(this.appliedIndex + 1, index, (batch, from, to) => {
      this.apply(entries, batch.slice(from, to), onFound, onCounted);
    });
  }

  /**
   * Loads what `apply` will read for `batch` into the cache of the processor: buckets and old
   * records. Waiting for them takes most of the time of `apply`.
   */
  prepare({ bytes }: EntryBatch): void {
    if (bytes.length < LEAST_PREPARED_BYTES) return;
    this.#native?.lookup.touchRecords(bytes, Math.min(bytes.length, MAX_PREPARED_BYTES));
  }

  /** Applies `batch`, which must contain the next entries. `entries` knows their positions. */
  apply(entries: LogEntries, batch: EntryBatch, onFound?: OnFound, onCounted?: OnCounted): void {
    const { lastIndex } = batch;
    this.#unfinished++;
    for (let index = batch.firstIndex; index <= lastIndex;) {
      const segment = entries.segmentAt(index);
      const from = batch.offsetAt(index);
      const shift = entries.offsetAt(index) - from;
      // Find the entries that are consecutive both in the batch and in the segment. The gaps
      // between entries add up, so if the last entry is at its expected offset, all entries are.
      const follows = (at: number): boolean =>
        entries.segmentAt(at) === segment && entries.offsetAt(at) - batch.offsetAt(at) === shift;
      if (index === lastIndex || follows(lastIndex)) index = lastIndex + 1;
      else while (follows(index)) index++;
      const to = batch.offsetAt(index);
      const slot = this.#slots.slotOf(segment);
      if (lastIndex > this.loadedIndex && this.hasIndex) {
        this.#applyRun(batch.bytes, from, to, { slot, shift, onFound, onCounted });
        this.appliedBytes += to - from;
      }
      if (segment !== this.#end.segment && this.#end.segment !== 0) this.#finished.push(this.#end);
      this.#end = { segment, offset: to + shift, index: index - 1 };
    }
    this.appliedIndex = lastIndex;
    entries.appliedIndex = lastIndex;
    this.#unfinished--;
  }

  /** Call it at the end of recovery. Records are read through memory maps afterwards. */
  async recovered(): Promise<void> {
    await this.#native?.maps.begin();
  }

  /** Creates a merge of `sources` hint files that fills the index. The index must be empty. */
  merge(sources: number, counter?: KeyCounter): HintFileMerge {
    assert(this.#index.size === 0, 'the index is not empty');
    if (this.#native !== undefined)
      return new NativeMerge(this.#native, this.#index, sources, counter);
    const live = this.#live;
    return new TypescriptMerge(({ entry, block: { slot } }) => {
      const bytes = entry.storedBytes;
      if (entry.kind === RecordKind.put) {
        this.#index.add(entry.key, positionOf(slot, entry.recordOffset));
        live.add(slot, bytes);
        counter?.add(entry.bytes, entry.keyStart, entry.keyEnd, 1);
      } else {
        live.addTombstone(slot, bytes);
      }
    });
  }

  slotOf(segment: number): number {
    return this.#slots.slotOf(segment);
  }

  clear(): void {
    this.#index.clear();
    this.#live.clearAll();
  }

  /** Applies the newest clear. */
  clearKeys(clear: Clear): void {
    if (isWhole(clear)) this.clear();
    this.clears.add(clear);
  }

  /** Removes the key with this hash if its newest record, of `bytes` bytes, is at `position`. */
  removeAt(hash: number, position: Position, bytes: number): void {
    if (this.#index.removeAt(hash, position)) this.#live.subtract(slotOf(position), bytes);
  }

  /** The seed of the key hashes. */
  get seed(): HashSeed {
    return this.#index.seed;
  }

  /** Call it when the keys of all entries up to `index` are in the index. */
  restored(index: number): void {
    this.appliedIndex = Math.max(this.appliedIndex, index);
  }

  /**
   * Updates the live bytes. The index must have compared a key with the record at `position` just
   * before.
   */
  #replaced(position: Position): void {
    this.#live.subtract(slotOf(position), this.#segments.heldBytes);
  }

  /**
   * Maps the segments of all candidates of `key`, so that C can read there next time. Even a new
   * key can have candidates: with 30 million keys in the index, this is so for one new key in five.
   */
  #coverCandidates(key: Uint8Array): void {
    if (this.#native === undefined) return;
    let position = this.#index.firstCandidate(key);
    for (; position !== NO_POSITION; position = this.#index.nextCandidate()) {
      this.#native.maps.cover(position);
    }
  }

  #applyRun(
    bytes: Uint8Array,
    from: number,
    to: number,
    { slot, shift, onFound, onCounted }: ApplyContext,
  ): void {
    let record: RecordView | undefined;
    for (let at = from; at < to; at = record.end) {
      if (this.#native !== undefined) {
        const { lookup, results } = this.#native;
        at = lookup.applyRecords(bytes, at, to, slot, shift, this.#counted);
        const added = results[0]!;
        const counted = results[1]!;
        this.#index.grewBy(added - (counted - added));
        const isHeard = onCounted !== undefined || (onFound !== undefined && counted > added);
        for (let place = 0; place < counted && isHeard; place++) {
          record ??= new RecordView(bytes);
          record.moveTo(this.#counted[place]!);
          const isPut = record.kind === RecordKind.put;
          if (!isPut) onFound?.(record.index, true);
          onCounted?.(record, isPut ? 1 : -1);
        }
        if (at === to) return;
      }
      record ??= new RecordView(bytes);
      record.moveTo(at);
      if (record.kind === RecordKind.put) {
        const { key } = record;
        this.#coverCandidates(key);
        const previous = this.#index.set(key, positionOf(slot, at + shift));
        this.#live.add(slot, record.end - at);
        if (previous !== NO_POSITION) this.#replaced(previous);
        else onCounted?.(record, 1);
      } else if (record.kind === RecordKind.delete) {
        const { key } = record;
        this.#coverCandidates(key);
        const { unreadable } = this.#segments;
        const previous = this.#index.delete(key);
        this.#live.addTombstone(slot, record.end - at);
        if (previous !== NO_POSITION) {
          this.#replaced(previous);
          onFound?.(record.index, true);
          onCounted?.(record, -1);
        } else if (this.#segments.unreadable > unreadable) onFound?.(record.index, false);
      } else if (record.kind === RecordKind.clear) {
        this.clearKeys(clearIn(record, this.#slots.segmentAt(slot)));
      }
    }
  }
}

/** Merges hint files in C and adds their keys to the index. TypeScript splits full pages. */
class NativeMerge implements HintFileMerge {
  readonly #native: NativeIndex;
  readonly #index: KeyIndex;
  /** The current block of each source. C reads these blocks, so they must stay in memory. */
  readonly #blocks: (KeyBlock | undefined)[];
  readonly #counter: KeyCounter | undefined;

  constructor(native: NativeIndex, index: KeyIndex, sources: number, counter?: KeyCounter) {
    this.#counter = counter;
    this.#native = native;
    this.#index = index;
    this.#blocks = new Array<KeyBlock | undefined>(sources).fill(undefined);
    native.lookup.beginMerge(sources);
  }

  fill(source: number, block: KeyBlock): void {
    this.#blocks[source] = block;
    const { bytes, count, slot, firstIndex } = block;
    this.#native.lookup.fillMerge(source, bytes, count, slot, firstIndex);
  }

  run(): number {
    const { lookup, results } = this.#native;
    for (;;) {
      const outcome = lookup.runMerge();
      this.#index.grewBy(results[0]!);
      if (outcome >= 0 && this.#counter) countMerged(this.#blocks[outcome]!, this.#counter);
      if (outcome !== SPLIT) return outcome;
      this.#index.splitFor(results[1]!);
    }
  }

  close(): void {
    this.#blocks.length = 0;
    this.#native.lookup.beginMerge(0);
  }
}

/** Counts the live keys of a block that C has merged. C has erased the kind of older records. */
function countMerged({ bytes, end }: KeyBlock, counter: KeyCounter): void {
  for (let at = BLOCK_HEADER_BYTES; at < end;) {
    const start = at + ENTRY_BYTES;
    const length = bytes[at + ENTRY_KEY_LENGTH]! | (bytes[at + ENTRY_KEY_LENGTH + 1]! << 8);
    if (bytes[at + ENTRY_KIND] === RecordKind.put) counter.add(bytes, start, start + length, 1);
    at += entryBytes(length);
  }
}
