import { crc32 } from '@dle/common';
import { readUint64, writeUint64 } from '@dle/common/internal';
import { allocate } from '../shared/bytes.js';
import {
  encodeFileHeader,
  FILE_HEADER_BYTES,
  type FileHeaderFormat,
  readFileHeader,
} from './header.js';
import type { LogEntries } from './log-entries.js';
import type { SegmentEnd } from './log-options.js';
import { parseSegmentName, segmentName } from './segment-header.js';

/* The format is described in FORMAT.md, section Entry file. */
const FORMAT: FileHeaderFormat = {
  name: 'entry file',
  magic: 'DLEENTR\n',
  version: 1,
  reserved: [],
};
const AT = { lastChecksum: 12, lastSequence: 16, firstIndex: 24, lastIndex: 32, content: 56 };
const ROW_BYTES = 8;
/** Offsets of entries are multiples of 8, so their low bits are free for these flags. */
const IS_OPAQUE = 1;
const HAS_TERM = 2;
/** Encoding this many entries takes less than a millisecond. */
const PART_ENTRIES = 8_192;

export function entryFileName(segment: number): string {
  return segmentName(segment).replace('.segment', '.entries');
}

/** Returns the id in a file name, or undefined if it is not the name of an entry file. */
export function parseEntryFileName(name: string): number | undefined {
  if (!name.endsWith('.entries')) return undefined;
  return parseSegmentName(name.replace('.entries', '.segment'));
}

/** Returns the parts of the entry file of a segment. Undefined if its entries were released. */
export async function encodeEntryFile(
  entries: LogEntries,
  end: SegmentEnd & { readonly firstIndex: number },
  pause: () => Promise<void>,
): Promise<Uint8Array[] | undefined> {
  const { firstIndex, lastIndex } = end;
  const parts: Uint8Array[] = [];
  let checksum = 0;
  for (let from = firstIndex; from <= lastIndex; from += PART_ENTRIES) {
    await pause();
    if (from < entries.firstIndex) return undefined;
    const part = encodeRows(entries, from, Math.min(lastIndex, from + PART_ENTRIES - 1));
    checksum = crc32(part, checksum);
    parts.push(part);
  }
  const header = encodeFileHeader(FORMAT, end.storeId, (view) => {
    view.setUint32(AT.lastChecksum, end.lastChecksum, true);
    writeUint64(view, AT.lastSequence, end.lastSequence);
    writeUint64(view, AT.firstIndex, firstIndex);
    writeUint64(view, AT.lastIndex, lastIndex);
    view.setUint32(AT.content, checksum, true);
  });
  return [header, ...parts];
}

function encodeRows(entries: LogEntries, from: number, to: number): Uint8Array {
  const opaque = entries.opaqueIndexes.filter((index) => index >= from && index <= to).reverse();
  const lastTerm = entries.termAt(to);
  const bytes = allocate(2 * ROW_BYTES * (to - from + 1));
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  let [at, term] = [0, -1];
  for (let index = from; index <= to; index++) {
    const isOpaque = opaque.length > 0 && opaque.at(-1) === index;
    if (isOpaque) opaque.pop();
    const hasTerm = term !== lastTerm && term !== entries.termAt(index);
    const flags = (isOpaque ? IS_OPAQUE : 0) | (hasTerm ? HAS_TERM : 0);
    view.setUint32(at, entries.offsetAt(index) + flags, true);
    view.setUint32(at + 4, entries.bytesAt(index), true);
    at += ROW_BYTES;
    if (!hasTerm) continue;
    term = entries.termAt(index);
    writeUint64(view, at, term);
    at += ROW_BYTES;
  }
  return bytes.subarray(0, at);
}

/**
 * Adds the entries that an entry file lists. Returns false, without any effect, unless the file is
 * intact, belongs to the checkpoint `end`, and continues `entries`. Throws `DLE_FORMAT`.
 */
export function replayEntryFile(
  bytes: Uint8Array,
  path: string,
  end: SegmentEnd,
  entries: LogEntries,
): boolean {
  const header = readFileHeader(FORMAT, bytes, { name: path, offset: 0 });
  if (header?.storeId !== end.storeId) return false;
  const { view } = header;
  const isRight =
    view.getUint32(AT.lastChecksum, true) === end.lastChecksum &&
    readUint64(view, AT.lastSequence) === end.lastSequence &&
    readUint64(view, AT.firstIndex) === entries.lastIndex + 1 &&
    readUint64(view, AT.lastIndex) === end.lastIndex &&
    view.getUint32(AT.content, true) === crc32(bytes.subarray(FILE_HEADER_BYTES));
  if (!isRight) return false;
  for (let at = FILE_HEADER_BYTES, term = 0; at < bytes.length; at += ROW_BYTES) {
    const word = view.getUint32(at, true);
    const size = view.getUint32(at + 4, true);
    if (word & HAS_TERM) {
      at += ROW_BYTES;
      term = readUint64(view, at);
    }
    entries.placeUnread(end.segment, word - (word & 7), size, term, (word & IS_OPAQUE) !== 0);
  }
  entries.setCommit(end.commit);
  return true;
}
