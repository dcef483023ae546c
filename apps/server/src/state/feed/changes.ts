import { equalBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { type EntryBatch, RecordKind, type RecordView } from '@dle/storage/internal';
import { kindOfLifetime } from '../records/lifetime-records.js';
import {
  databaseOf,
  EVENTS_KEY,
  FLUSH_KEY,
  isSystemKey,
  KINDS,
  kindOf,
  TAG_BYTES,
} from '../records/system-keys.js';

export const ChangeKind = {
  put: 0,
  delete: 1,
  /** A Redis collection has changed. The value is its label. */
  collection: 2,
  /** A paged string has changed. The value is its lifetime record. */
  string: 3,
  /** The value names the key-space events of the entry. */
  events: 4,
  /** The entry belongs to an atomic entry group, and is not its last entry. */
  piece: 5,
  /** The entry is a `FLUSHDB` or `FLUSHALL`, or a part of one. */
  flush: 6,
  /** A key has only got a later deadline. Its value and its revision are the same. */
  touched: 7,
} as const;

/** The numbers in a row: revision, size of the entry, kind, key start, key length, value length. */
const ROW = 6;

interface Part {
  readonly bytes: Uint8Array;
  readonly rows: number[];
}

/**
 * What the entries after `after`, up to `through`, have changed in the keys of clients, in all
 * Redis databases. It points into the bytes of the entries, so a change costs no object.
 */
export class Changes {
  readonly after: number;
  through: number;
  readonly #parts: Part[] = [];

  constructor(after: number) {
    this.after = after;
    this.through = after;
  }

  /** Decodes the next entries. */
  add(batch: EntryBatch): void {
    const rows: number[] = [];
    batch.forEachRecord((record) => addRow(rows, batch, record));
    if (rows.length > 0) this.#parts.push({ bytes: batch.bytes, rows });
    this.through = batch.lastIndex;
  }

  /** Returns a cursor before the first change after the revision `after`. */
  from(after: number): ChangeCursor {
    return new ChangeCursor(this.#parts, after, this.through);
  }
}

function addRow(rows: number[], batch: EntryBatch, record: RecordView): void {
  const { bytes, index, keyStart, keyLength, valueLength } = record;
  const kind = changeKindOf(record);
  if (kind === undefined) return;
  const last = rows.length - ROW;
  if (kind === ChangeKind.collection) {
    // The head of a collection follows the put of its label.
    if (rows[last] === index && rows[last + 2] === ChangeKind.put) rows[last + 2] = kind;
    return;
  }
  const skipped = kind === ChangeKind.string || kind === ChangeKind.touched ? TAG_BYTES : 0;
  if (kind === ChangeKind.string && rows[last] === index) {
    // The put of the label just before the head is dropped: it is not the value of the string.
    const before = bytes.subarray(rows[last + 3], rows[last + 3]! + rows[last + 4]!);
    if (equalBytes(before, record.key.subarray(skipped))) rows.length = last;
  }
  rows.push(
    index,
    batch.bytesAt(index),
    kind,
    keyStart + skipped,
    keyLength - skipped,
    valueLength,
  );
}

function changeKindOf(record: RecordView): number | undefined {
  const { bytes, keyStart, kind } = record;
  if (kind === RecordKind.opaque) return ChangeKind.piece;
  const isPut = kind === RecordKind.put;
  if (!isPut && kind !== RecordKind.delete) return undefined;
  const isShort = record.keyLength < TAG_BYTES - 1;
  if (isShort || databaseOf(bytes, keyStart) !== undefined) {
    return isPut ? ChangeKind.put : ChangeKind.delete;
  }
  if (!isPut) return record.hasKey(FLUSH_KEY) ? ChangeKind.flush : undefined;
  if (record.hasKey(EVENTS_KEY)) return ChangeKind.events;
  if (kindOf(bytes, keyStart) !== KINDS.lifetime) return undefined;
  const holds = kindOfLifetime(record.value);
  const isChange = holds === 'string' || holds === 'collection' || holds === 'touched';
  return isChange ? ChangeKind[holds] : undefined;
}

/** Iterates over changes. Keys are in their stored form: see `databaseKey`. */
export class ChangeCursor {
  /** The last revision that the cursor reaches. */
  readonly through: number;
  revision = 0;
  entryBytes = 0;
  kind = 0;
  bytes: Uint8Array = EMPTY_BYTES;
  keyStart = 0;
  keyLength = 0;
  #valueLength = 0;
  readonly #parts: readonly Part[];
  readonly #after: number;
  #part = 0;
  #at = 0;

  constructor(parts: readonly Part[], after: number, through: number) {
    this.#parts = parts;
    this.#after = after;
    this.through = through;
  }

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyStart, this.keyStart + this.keyLength);
  }

  get value(): Uint8Array {
    const start = this.keyStart + this.keyLength;
    return this.bytes.subarray(start, start + this.#valueLength);
  }

  /** Whether this is a change of a value, and not `touched` or a marker such as `events`. */
  get isOfKey(): boolean {
    return this.kind <= ChangeKind.string;
  }

  /** Whether native clients see the key, which is so for Redis database 0. */
  get isNative(): boolean {
    return this.keyLength < TAG_BYTES - 1 || !isSystemKey(this.bytes, this.keyStart);
  }

  /** Returns false after the last change. */
  next(): boolean {
    for (; this.#part < this.#parts.length; this.#part++, this.#at = 0) {
      const { bytes, rows } = this.#parts[this.#part]!;
      while (this.#at < rows.length) {
        const at = this.#at;
        this.#at += ROW;
        if (rows[at]! <= this.#after) continue;
        this.bytes = bytes;
        this.revision = rows[at]!;
        this.entryBytes = rows[at + 1]!;
        this.kind = rows[at + 2]!;
        this.keyStart = rows[at + 3]!;
        this.keyLength = rows[at + 4]!;
        this.#valueLength = rows[at + 5]!;
        return true;
      }
    }
    return false;
  }
}
