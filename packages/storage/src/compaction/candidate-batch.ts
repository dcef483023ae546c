import type { KeyBlock } from '../hint-files/key-block.js';
import { type HintFileMerge, type KeyMerge, TypescriptMerge } from '../hint-files/key-merge.js';
import { type HashSeed, halfSipHash } from '../key-index/half-sip-hash.js';
import { offsetOf, positionOf } from '../key-index/position.js';
import { RecordKind, recordBytes } from '../log/record.js';
import { nativeBinding } from '../native/native.js';
import { BATCH_FULL, type CandidateMerge, type RecordReader } from '../native/native-binding.js';
import { allocate, copyInto, copyRange } from '../shared/bytes.js';
import { MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import type { Candidates } from './compaction-order.js';

const FIRST_CAPACITY = 4_096;
const FIRST_KEY_BYTES = 64 * 1024;

/** A record as its hint file describes it. */
export interface ExpectedRecord {
  readonly key: Uint8Array;
  readonly index: number;
  /** Offset in the segment. */
  readonly offset: number;
  /** Size in the segment. */
  readonly bytes: number;
  /** Size in the format of the log. */
  readonly plainBytes: number;
}

/**
 * A batch of records of the input files, ordered by key. It keeps them in parallel arrays, so that
 * it needs no object for each record. A "place" is an index into these arrays.
 */
export class CandidateBatch {
  count = 0;
  #indexes = new Float64Array(FIRST_CAPACITY);
  #lengths = new Uint32Array(FIRST_CAPACITY);
  #storedBytes = new Uint32Array(FIRST_CAPACITY);
  #kinds = new Uint8Array(FIRST_CAPACITY);
  #keyEnds = new Uint32Array(FIRST_CAPACITY);
  #keys: Uint8Array = allocate(FIRST_KEY_BYTES);
  #hashes = new Uint32Array(FIRST_CAPACITY);
  #positions = new Float64Array(FIRST_CAPACITY);
  #live = new Uint8Array(FIRST_CAPACITY);
  #places = new Uint32Array(FIRST_CAPACITY);

  /** Adds the record that a merge of hint files has found. */
  add({ entry, block, index }: KeyMerge, seed: HashSeed): void {
    const at = this.count++;
    if (at === this.#indexes.length) this.#grow();
    const { bytes, keyStart, keyEnd } = entry;
    const start = this.#keyStart(at);
    const end = start + keyEnd - keyStart;
    if (end > this.#keys.length) this.#growKeys(end);
    copyRange(bytes, keyStart, keyEnd, this.#keys, start);
    this.#keyEnds[at] = end;
    this.#indexes[at] = index;
    this.#lengths[at] = recordBytes(end - start, entry.valueLength);
    this.#storedBytes[at] = entry.storedBytes;
    this.#kinds[at] = entry.kind;
    this.#hashes[at] = halfSipHash(this.#keys, seed, start, end);
    this.#positions[at] = positionOf(block.slot, entry.recordOffset);
  }

  /**
   * Adds the records that `merge` finds. Returns the number of the source whose next block the
   * merge needs, or `DONE`.
   */
  collect(merge: CandidateMerge): number {
    for (;;) {
      this.count = merge.collect(
        this.count,
        this.#positions,
        this.#lengths,
        this.#indexes,
        this.#keyEnds,
        this.#hashes,
        this.#kinds,
        this.#storedBytes,
        this.#keys,
      );
      const stop = merge.stop();
      if (stop !== BATCH_FULL) return stop;
      if (this.count === this.#indexes.length) this.#grow();
      else this.#growKeys(this.#keyStart(this.count) + MAX_STORE_KEY_BYTES);
    }
  }

  clear(): void {
    this.count = 0;
  }

  /** Returns the question for the host. The batch must not change until `takeAnswer`. */
  candidates(): Candidates {
    return { count: this.count, hashes: this.#hashes, positions: this.#positions };
  }

  takeAnswer(live: Uint8Array): void {
    this.#live.set(live);
  }

  /** Lets the addon copy the records at `places`: see `RecordReader.read`. */
  readWith(reader: RecordReader, places: Uint32Array, from: number, target: Uint8Array): number {
    return reader.read(
      this.#positions,
      this.#lengths,
      this.#indexes,
      this.#keys,
      this.#keyEnds,
      this.#storedBytes,
      places,
      from,
      target,
    );
  }

  /** Returns the place of the next delete from `from` on; `count` if there is none. */
  nextDelete(from: number): number {
    let at = from;
    while (at < this.count && !this.isDelete(at)) at++;
    return at;
  }

  /** Marks a delete as live. The host decides only about puts. */
  setLive(at: number): void {
    this.#live[at] = 1;
  }

  /** Returns the places of all live records, valid until the next call. */
  livePlaces(): Uint32Array {
    const live = this.#live;
    let count = 0;
    for (let at = 0; at < this.count; at++) {
      if (live[at] === 1) this.#places[count++] = at;
    }
    return this.#places.subarray(0, count);
  }

  /** Returns the places of all puts from `from` on, valid until the next call. */
  putPlaces(from: number): Uint32Array {
    let count = 0;
    for (let at = from; at < this.count; at++) {
      if (!this.isDelete(at)) this.#places[count++] = at;
    }
    return this.#places.subarray(0, count);
  }

  /**
   * Returns the longest prefix of `places` whose records fit into `room` bytes. It has at least one
   * record.
   */
  fitting(places: Uint32Array, room: number): Uint32Array {
    let rest = room - this.bytesAt(places[0]!);
    let count = 1;
    while (count < places.length && this.bytesAt(places[count]!) <= rest) {
      rest -= this.bytesAt(places[count++]!);
    }
    return places.subarray(0, count);
  }

  /** Returns the total size of the records at `places`. */
  bytesOf(places: Uint32Array): number {
    let bytes = 0;
    for (let place = 0; place < places.length; place++) bytes += this.bytesAt(places[place]!);
    return bytes;
  }

  /** Total size of all records in their files. */
  get bytes(): number {
    let bytes = 0;
    for (let at = 0; at < this.count; at++) bytes += this.storedBytesAt(at);
    return bytes;
  }

  isDelete(at: number): boolean {
    return this.#kinds[at] === RecordKind.delete;
  }

  keyAt(at: number): Uint8Array {
    return this.#keys.subarray(this.#keyStart(at), this.#keyEnds[at]!);
  }

  expectedAt(at: number): ExpectedRecord {
    return {
      key: this.keyAt(at),
      index: this.#indexes[at]!,
      offset: offsetOf(this.positionAt(at)),
      bytes: this.#storedBytes[at]!,
      plainBytes: this.#lengths[at]!,
    };
  }

  storedBytesAt(at: number): number {
    return this.#storedBytes[at]!;
  }

  /** Returns the size of the record in the format of the log. */
  bytesAt(at: number): number {
    return this.#lengths[at]!;
  }

  indexAt(at: number): number {
    return this.#indexes[at]!;
  }

  hashAt(at: number): number {
    return this.#hashes[at]!;
  }

  positionAt(at: number): number {
    return this.#positions[at]!;
  }

  #keyStart(at: number): number {
    return at === 0 ? 0 : this.#keyEnds[at - 1]!;
  }

  #grow(): void {
    const capacity = this.#indexes.length * 2;
    this.#indexes = copyInto(new Float64Array(capacity), this.#indexes);
    this.#lengths = copyInto(new Uint32Array(capacity), this.#lengths);
    this.#storedBytes = copyInto(new Uint32Array(capacity), this.#storedBytes);
    this.#kinds = copyInto(new Uint8Array(capacity), this.#kinds);
    this.#keyEnds = copyInto(new Uint32Array(capacity), this.#keyEnds);
    this.#places = new Uint32Array(capacity);
    this.#hashes = copyInto(new Uint32Array(capacity), this.#hashes);
    this.#positions = copyInto(new Float64Array(capacity), this.#positions);
    this.#live = new Uint8Array(capacity);
  }

  #growKeys(needed: number): void {
    this.#keys = copyInto(allocate(Math.max(needed, this.#keys.length * 2)), this.#keys);
  }
}

/** Creates a merge of `sources` hint files that adds each record to the current batch. */
export function candidateMerge(
  sources: number,
  seed: HashSeed,
  batch: () => CandidateBatch,
): HintFileMerge {
  const native = nativeBinding()?.createCandidateMerge(sources, seed.low, seed.high);
  if (native !== undefined) return new NativeCandidateMerge(native, sources, batch);
  return new TypescriptMerge((found) => batch().add(found, seed));
}

/**
 * The merge in the addon. It is faster, and needs no JIT compilation: V8 compiles the TypeScript
 * merge in other threads, which delays the main thread.
 */
class NativeCandidateMerge implements HintFileMerge {
  readonly #native: CandidateMerge;
  readonly #batch: () => CandidateBatch;
  /** Keeps the memory of the blocks alive while the addon reads it. */
  readonly #blocks: (KeyBlock | undefined)[];

  constructor(native: CandidateMerge, sources: number, batch: () => CandidateBatch) {
    this.#native = native;
    this.#batch = batch;
    this.#blocks = new Array<KeyBlock | undefined>(sources).fill(undefined);
  }

  fill(source: number, block: KeyBlock): void {
    this.#blocks[source] = block;
    const { bytes, count, slot, firstIndex } = block;
    this.#native.fill(source, bytes, count, slot, firstIndex);
  }

  run(): number {
    return this.#batch().collect(this.#native);
  }

  close(): void {
    this.#blocks.length = 0;
  }
}
