import { isDleError } from '@dle/common';
import { Dictionaries, FIRST_COPY_END } from '../compression/dictionary.js';
import { StoredRecord } from '../compression/stored-record.js';
import { offsetOf, type Position, type SegmentSlots, slotOf } from '../key-index/position.js';
import type { RecordView } from '../log/record.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { nativeBinding } from '../native/native.js';
import { allEnded } from '../shared/all-ended.js';
import { allocate } from '../shared/bytes.js';
import type { Origin } from '../shared/errors.js';
import { lacksBytes } from '../vfs/vfs.js';
import { listedBytes } from './listed-record.js';

/**
 * Size of the first read: a header with a key and value of up to 192 bytes. A larger read would
 * cost time for small records.
 */
const FIRST_READ_BYTES = 256;

/** Records this close to each other are read together: copying 4 KiB costs as much as a call. */
const MAX_GAP_BYTES = 4 * 1024;
const MAX_SPAN_BYTES = 256 * 1024;

/** The dictionaries in memory. The addon reads them in its memory maps, and so needs few. */
const DICTIONARIES = { native: 16, typescript: 256 };

/** Reads in the thread pool at a time, for one caller. */
const READS_AT_ONCE = 8;

/** Positions of one segment that one read covers: those number `from` to `to` (exclusive). */
interface Span {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
}

/** Receives the record at the position number `place`. It is valid during the call. */
type OnRecord = (place: number, record: RecordView) => void;

/**
 * Reads records at positions of the key index with `pread`, and verifies all checksums.
 * Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`, `DLE_CLOSED`.
 */
export class SegmentReader {
  readonly #files: SegmentFiles;
  readonly #slots: SegmentSlots;
  readonly #first = new StoredRecord(allocate(FIRST_READ_BYTES));
  #firstPosition: Position = 0;
  readonly #dictionaries = new Dictionaries(
    DICTIONARIES[nativeBinding() ? 'native' : 'typescript'],
  );

  constructor(files: SegmentFiles, slots: SegmentSlots) {
    this.#files = files;
    this.#slots = slots;
    this.#first.dictionaries = () => this.#dictionaries.of(this.#file(this.#firstPosition));
  }

  /** Returns the record at `position`, valid until the next call. */
  readSync(position: Position): StoredRecord {
    const first = this.#first;
    if (isWhole(first, this.#readFirst(position))) return first;
    const whole = this.#view(first.end, position);
    return verified(whole, this.#file(position).readSync(whole.bytes, offsetOf(position)));
  }

  /** Reads the record at `position` in the thread pool. The caller owns its bytes. */
  async read(position: Position): Promise<RecordView> {
    const offset = offsetOf(position);
    const copies = this.#isSorted(position) ? await this.#loadDictionary(position) : undefined;
    const first = this.#view(FIRST_READ_BYTES, position, copies);
    if (isWhole(first, await this.#file(position).read(first.bytes, offset))) return first;
    const whole = this.#view(first.end, position, copies);
    return verified(whole, await this.#file(position).read(whole.bytes, offset));
  }

  /** Reads the records at sorted `positions` in one pass over the files. */
  readAllSync(positions: readonly Position[], onRecord: OnRecord): void {
    for (const { from, to, bytes } of spansOf(positions)) {
      const first = positions[from]!;
      if (to === from + 1) {
        onRecord(from, this.readSync(first));
        continue;
      }
      const span = this.#view(bytes, first);
      span.bytes.fill(0, this.#file(first).readSync(span.bytes, offsetOf(first)));
      for (let place = from; place < to; place++) {
        const position = positions[place]!;
        const isThere = holdsWhole(span, offsetOf(position) - offsetOf(first));
        onRecord(place, isThere ? span : this.readSync(position));
      }
    }
  }

  /** Does the same in the thread pool. Settles after all its reads. */
  async readAll(positions: readonly Position[], onRecord: OnRecord): Promise<void> {
    const spans = spansOf(positions);
    const readSpans = async (): Promise<void> => {
      // All callers take from one generator. An error ends it for all.
      for (const { from, to, bytes } of spans) {
        const first = positions[from]!;
        const copies = this.#isSorted(first) ? await this.#loadDictionary(first) : undefined;
        const span = this.#view(bytes, first, copies);
        span.bytes.fill(0, await this.#file(first).read(span.bytes, offsetOf(first)));
        for (let place = from; place < to; place++) {
          const position = positions[place]!;
          const isThere = holdsWhole(span, offsetOf(position) - offsetOf(first));
          onRecord(place, isThere ? span : await this.read(position));
        }
      }
    };
    const length = Math.min(READS_AT_ONCE, positions.length);
    await allEnded(Array.from({ length }, readSpans));
  }

  /** Size of the record for which `holds` last returned true. */
  heldBytes = 0;

  /** Number of records whose key `holds` could not learn. */
  unreadable = 0;

  /** Whether `holds` has met a damaged record. */
  hasMetDamage = false;

  /**
   * Whether the record at `position` belongs to `key`. Does not read the value. For a damaged
   * record, the hint file tells. Without one, it returns false, and reading the record reports the
   * damage. Throws `DLE_IO`, `DLE_CLOSED`.
   */
  holds(position: Position, key: Uint8Array): boolean {
    try {
      return this.#holds(position, key);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
      this.hasMetDamage = true;
      const segment = this.#slots.segmentAt(slotOf(position));
      const bytes = listedBytes(this.#files, segment, offsetOf(position), key);
      if (bytes === undefined) this.unreadable++;
      else this.heldBytes = bytes;
      return bytes !== undefined;
    }
  }

  #holds(position: Position, key: Uint8Array): boolean {
    const first = this.#first;
    first.bytes.fill(0, this.#readFirst(position));
    first.readHeader(0);
    if (first.keyLength !== key.length) return false;
    this.heldBytes = first.end;
    if (first.hasKey(key)) return true;
    // The index hardly ever returns a record of another key, so this record may be damaged. Read
    // all of it, which verifies its checksum.
    return this.readSync(position).hasKey(key);
  }

  /** Returns the file and offset of a position for error messages. */
  originOf(position: Position): Origin {
    const name = this.#files.pathOf(this.#slots.segmentAt(slotOf(position)));
    return { name, offset: offsetOf(position) };
  }

  /** Whether a synchronous read at `position` may have to wait for the dictionary of its file. */
  lacksDictionary(position: Position): boolean {
    if (!this.#isSorted(position)) return false;
    const file = this.#file(position);
    const bytes = Math.min(offsetOf(position), FIRST_COPY_END);
    return !this.#dictionaries.has(file) && lacksBytes(file, 0, bytes);
  }

  #isSorted(position: Position): boolean {
    return this.#files.isSorted(this.#slots.segmentAt(slotOf(position)));
  }

  #loadDictionary(position: Position): Promise<readonly Uint8Array[]> {
    return this.#dictionaries.load(this.#file(position));
  }

  /** Returns memory for `bytes` bytes from `position` on. */
  #view(bytes: number, position: Position, copies?: readonly Uint8Array[]): StoredRecord {
    const record = new StoredRecord(allocate(bytes), this.originOf(position));
    record.dictionaries = () => copies ?? this.#dictionaries.of(this.#file(position));
    return record;
  }

  #readFirst(position: Position): number {
    const file = this.#file(position);
    const first = this.#first;
    this.#firstPosition = position;
    first.origin = { name: file.path, offset: offsetOf(position) };
    return file.readSync(first.bytes, offsetOf(position));
  }

  #file(position: Position) {
    return this.#files.get(this.#slots.segmentAt(slotOf(position)));
  }
}

/**
 * Verifies the record if the first read contains all of it. Otherwise verifies only its header and
 * returns false.
 */
function isWhole(first: RecordView, count: number): boolean {
  if (count < first.bytes.length) first.bytes.fill(0, count);
  return holdsWhole(first, 0);
}

/** As `isWhole`, for the record at `offset` of the bytes that were read. */
function holdsWhole(read: RecordView, offset: number): boolean {
  read.readHeader(offset);
  if (read.end > read.bytes.length) return false;
  read.verifyPayload();
  return true;
}

function* spansOf(positions: readonly Position[]): Generator<Span> {
  for (let from = 0, to = 1; from < positions.length; from = to++) {
    const first = positions[from]!;
    let last = offsetOf(first);
    for (; to < positions.length && slotOf(positions[to]!) === slotOf(first); to++) {
      const offset = offsetOf(positions[to]!);
      if (offset - last > MAX_GAP_BYTES || offset - offsetOf(first) > MAX_SPAN_BYTES) break;
      last = offset;
    }
    yield { from, to, bytes: last - offsetOf(first) + FIRST_READ_BYTES };
  }
}

function verified(record: StoredRecord, count: number): StoredRecord {
  record.bytes.fill(0, count);
  record.read(0);
  return record;
}
