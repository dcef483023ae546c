import { concatBytes, crc32, isDleError } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { FILE_HEADER_BYTES } from '../log/header.js';
import { allocate, copyOf } from '../shared/bytes.js';
import type { VfsFile } from '../vfs/vfs.js';
import { MAX_DICTIONARY_BYTES } from './lz4-format.js';
import { Form, formOf, isShort, MAX_SHORT_HEADER_BYTES, writeShortRecord } from './short-record.js';
import { NO_DICTIONARY, StoredRecord } from './stored-record.js';

/*
 * The dictionary of a compressed sorted table is a sample of its own values. Every compressed
 * record needs it, so the file begins with two copies, each in a short record.
 */

/** A disk loses no less than a sector. */
const SECTOR_BYTES = 512;

const COPY_BYTES = MAX_DICTIONARY_BYTES + 16;
/** The start of a file up to the end of the first copy, and of the second one, at most. */
export const FIRST_COPY_END: number = FILE_HEADER_BYTES + COPY_BYTES;
export const SECOND_COPY_END: number = FIRST_COPY_END + COPY_BYTES;

/** Returns the records of both copies. An empty dictionary has none. */
export function encodeDictionary(dictionary: Uint8Array): Uint8Array {
  const valueLength = dictionary.length;
  if (valueLength === 0) return EMPTY_BYTES;
  const bytes = allocate(MAX_SHORT_HEADER_BYTES + valueLength);
  const fields = { key: EMPTY_BYTES, valueLength, payloadChecksum: crc32(dictionary), index: 0 };
  const copy = bytes.subarray(0, writeShortRecord(bytes, 0, Form.dictionary, fields, dictionary));
  return concatBytes([copy, copy]);
}

/**
 * Returns the dictionary in the start of a file, if its copies make an intact one. Otherwise
 * returns whatever may be a copy: the checksum of each record shows whether one serves it.
 */
export function dictionariesIn(start: Uint8Array): readonly Uint8Array[] {
  const sure = firstCopyIn(start);
  if (sure !== undefined) return sure;
  const record = new StoredRecord(start);
  for (let at = FILE_HEADER_BYTES; at < start.length; at += 8) {
    const isCandidate = isShort(start[at]) && formOf(start[at]!) === Form.dictionary;
    if (!isCandidate || !succeeds(() => record.readHeader(at))) continue;
    // One header is enough to find both copies.
    const [bytes, head] = [record.end - at, record.keyStart - at];
    if (at !== FILE_HEADER_BYTES && at !== FILE_HEADER_BYTES + bytes) continue;
    const offsets = [FILE_HEADER_BYTES + head, FILE_HEADER_BYTES + bytes + head];
    const copies = offsets.map((from) => copyOf(start.subarray(from, from + record.valueLength)));
    const whole = splice(copies, offsets[0]!, record.payloadChecksum);
    return whole === undefined ? [...NO_DICTIONARY, ...copies] : [whole];
  }
  return NO_DICTIONARY;
}

/**
 * Joins the start of the first copy, which begins at `offset`, with the end of the second one. The
 * copies are adjacent, so one bad block may have hit both.
 */
function splice(
  [first, second]: readonly Uint8Array[],
  offset: number,
  checksum: number,
): Uint8Array | undefined {
  for (let sector = 0; sector < offset + first!.length; sector += SECTOR_BYTES) {
    const at = Math.max(0, sector - offset);
    const whole = concatBytes([first!.subarray(0, at), second!.subarray(at)]);
    if (crc32(whole) === checksum) return whole;
  }
  return undefined;
}

function firstCopyIn(start: Uint8Array): readonly Uint8Array[] | undefined {
  const record = new StoredRecord(start);
  if (!succeeds(() => record.readHeader(FILE_HEADER_BYTES))) return undefined;
  if (!record.isDictionary) return NO_DICTIONARY;
  return succeeds(() => record.verifyPayload()) ? [copyOf(record.value)] : undefined;
}

function succeeds(read: () => void): boolean {
  try {
    read();
    return true;
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) return false;
    throw thrown;
  }
}

/** Keeps the dictionaries of the files that were read last. Reads throw `DLE_IO`. */
export class Dictionaries {
  readonly #limit: number;
  readonly #byPath = new Map<string, readonly Uint8Array[]>();

  /** `limit` is the number of files. */
  constructor(limit: number) {
    this.#limit = limit;
  }

  has(file: VfsFile): boolean {
    return this.#byPath.has(file.path);
  }

  of(file: VfsFile): readonly Uint8Array[] {
    const read = (length: number): Uint8Array => {
      const bytes = allocate(length);
      return bytes.subarray(0, file.readSync(bytes, 0));
    };
    return (
      this.#byPath.get(file.path) ??
      this.#keep(
        file.path,
        firstCopyIn(read(FIRST_COPY_END)) ?? dictionariesIn(read(SECOND_COPY_END)),
      )
    );
  }

  /** Does the same in the thread pool. */
  async load(file: VfsFile): Promise<readonly Uint8Array[]> {
    const known = this.#byPath.get(file.path);
    if (known !== undefined) return known;
    const bytes = allocate(SECOND_COPY_END);
    return this.#keep(file.path, dictionariesIn(bytes.subarray(0, await file.read(bytes, 0))));
  }

  #keep(path: string, copies: readonly Uint8Array[]): readonly Uint8Array[] {
    if (this.#byPath.size >= this.#limit) this.#byPath.delete(this.#byPath.keys().next().value!);
    this.#byPath.set(path, copies);
    return copies;
  }
}
