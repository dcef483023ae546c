import { StoredBytes } from '@dle/common';
import { EMPTY_BYTES, latin1, PackedReader, untransferable } from '@dle/common/internal';
import type { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, FieldReader } from './field-reader.js';
import { withLabel } from './labels.js';
import { MAX_CURSOR_LENGTH } from './limits.js';
import type { Envelope } from './message.js';
import { checkKeyLength, readKey } from './payload.js';
import type { ReadLevel } from './reads.js';

/** The keys from `gte` up to but not including `lt`. Without `lt`, the range has no upper bound. */
export interface KeyBounds {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array | undefined;
}

/** Makes each entry of a range lead to another key, whose value takes the place of its own. */
interface Links {
  /** That key is this prefix, followed by the value of the entry. */
  readonly prefix: string;
  /** The range fails with `DLE_CONFLICT` unless this key has `revision`. */
  readonly guard: string;
  readonly revision: number;
}

/**
 * Requests one page of a range, read at one revision. The node that receives the request answers
 * it.
 */
export interface RangeRequest {
  /**
   * A dump is a range of all keys. Its pages contain pairs. The pages of a count
   * contain only the number and the size of their entries.
   */
  readonly op: 'range' | 'dump' | 'count';
  readonly range: KeyBounds;
  /** The cursor of the previous page. Undefined for the first page, which fixes the revision. */
  readonly cursor: string | undefined;
  /** Maximum size of the entries, 1 to MAX_DUMP_PAGE_BYTES. A larger entry is sent alone. */
  readonly maxBytes: number;
  /** Maximum number of entries in all pages. */
  readonly limit: number | undefined;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  /** Leaves out Redis collections, whose key holds only a label as its value, as a dump does. */
  readonly omitsLabels?: boolean | undefined;
  /** Reads only the keys of `range` with these prefixes, one prefix after the other. */
  readonly prefixes?: readonly string[] | undefined;
  readonly links?: Links | undefined;
  /** Only used for the first page. */
  readonly level: ReadLevel;
}

/** An entry of a range. */
export interface KeyEntry {
  readonly key: StoredBytes;
  /** Undefined if only keys were requested. Reading it throws if the entry has a `label`. */
  readonly value: StoredBytes | undefined;
  /** Set if only a Redis client can read the key. It names the type, as in `(Redis list)`. */
  readonly label?: string;
  /** The revision of the write that stored the entry. */
  readonly revision: number;
  /** The revision at which the range was read. Later writes are not visible. */
  readonly asOf: number;
}

export interface RangePage {
  /** Requests the next page. Undefined after the last page. */
  readonly cursor?: string | undefined;
  /** The revision at which all pages were read. */
  readonly index: number;
  /** `PackedEntries` encodes the entries, and `RangeEntries` decodes them. */
  readonly entries: Uint8Array;
  /** How many keys `omitsLabels` has left out so far. */
  readonly collections?: number | undefined;
  /** The places of the entries whose value is a label, counted from 0, in order. */
  readonly labels?: readonly number[] | undefined;
}

/** Approximate size of the memory blocks that small entries share at the client, in bytes. */
const PIECE_BYTES: number = 16 * 1024;

export function rangeRequest(request: Omit<RangeRequest, 'op'>): Envelope {
  const { range, cursor, ...options } = request;
  const writer = new ByteWriter(5 + range.gte.length + (range.lt?.length ?? 0));
  if (cursor === undefined) writeBounds(writer, range);
  return { control: { op: 'range', cursor, ...options }, raw: [writer.finish()] };
}

/**
 * Decodes the entries of a page. Copies them into blocks of `PIECE_BYTES`, so that an entry which
 * the application keeps does not keep the whole page in memory.
 */
export class RangeEntries {
  readonly #asOf: number;
  readonly #page: Uint8Array;
  readonly #reader: PackedReader;
  /** A copy of the page from `#from` up to `#to`. */
  #piece: ArrayBufferLike = EMPTY_BYTES.buffer;
  #from = 0;
  #to = 0;
  readonly #labels: ReadonlySet<number> | undefined;
  #place = 0;

  constructor({ index, entries, labels }: RangePage) {
    this.#labels = labels && new Set(labels);
    this.#asOf = index;
    this.#page = entries;
    this.#reader = new PackedReader(entries);
    if (entries.buffer.byteLength > PIECE_BYTES) return;
    // A small page is its own block.
    this.#piece = untransferable(entries).buffer;
    this.#from = -entries.byteOffset;
    this.#to = entries.length;
  }

  /** Returns `undefined` after the last entry. @throws DleError `DLE_FORMAT` */
  next(): KeyEntry | undefined {
    const reader = this.#reader;
    if (!reader.next()) return undefined;
    const { start, keyStart, valueStart, end, hasValue, index } = reader;
    if (end > this.#to) {
      this.#from = start;
      this.#to = Math.max(end, Math.min(start + PIECE_BYTES, this.#page.length));
      this.#piece = copyOf(this.#page, start, this.#to).buffer;
    }
    const key = new StoredBytes(this.#piece, keyStart - this.#from, valueStart - keyStart);
    const value = hasValue
      ? new StoredBytes(this.#piece, valueStart - this.#from, end - valueStart)
      : undefined;
    const asOf = this.#asOf;
    if (this.#labels?.has(this.#place++) !== true) return { key, value, revision: index, asOf };
    return withLabel({ key, revision: index, asOf }, latin1(value ?? EMPTY_BYTES));
  }
}

/** Returns all entries of a page. @throws DleError `DLE_FORMAT` */
export function readRangeEntries(page: RangePage): KeyEntry[] {
  const reader = new RangeEntries(page);
  const entries: KeyEntry[] = [];
  for (let entry = reader.next(); entry !== undefined; entry = reader.next()) entries.push(entry);
  return entries;
}

/** A block above `PIECE_BYTES` holds a single entry, so it may be transferred to another thread. */
function copyOf(page: Uint8Array, from: number, to: number): Uint8Array {
  const piece = Buffer.allocUnsafeSlow(to - from);
  piece.set(page.subarray(from, to));
  return piece.length > PIECE_BYTES ? piece : untransferable(piece);
}

/** `entries`: packed entries, in several parts. */
export function rangeResult(
  { cursor, index, collections, labels }: Omit<RangePage, 'entries'>,
  entries: readonly Uint8Array[],
): Envelope {
  const control = collections ? { cursor, index, collections } : { cursor, index };
  return { control: labels?.length ? { ...control, labels } : control, raw: entries };
}

/** @throws DleError `DLE_FORMAT` */
export function parseRangePage(control: unknown, raw: Uint8Array): RangePage {
  const fields = new FieldReader(control, badAnswer);
  const cursor = fields.optionalText('cursor', MAX_CURSOR_LENGTH);
  const page = { cursor, index: fields.integer('index'), entries: raw };
  if (fields.has('labels')) {
    return { ...page, labels: fields.list('labels', raw.length) as readonly number[] };
  }
  return fields.has('collections') ? { ...page, collections: fields.integer('collections') } : page;
}

/** @throws DleError `DLE_KEY_TOO_LARGE` */
export function writeBounds(writer: ByteWriter, { gte, lt }: KeyBounds): void {
  checkKeyLength(gte.length);
  checkKeyLength(lt?.length ?? 0);
  writer.key(gte);
  writer.uint8(lt === undefined ? 0 : 1);
  if (lt !== undefined) writer.key(lt);
}

export function readBounds(reader: ByteReader): KeyBounds {
  const gte = readKey(reader);
  return { gte, lt: reader.uint8() === 0 ? undefined : readKey(reader) };
}
