import { readUint64, writeUint64 } from '@dle/common/internal';
import {
  encodeFileHeader,
  FILE_HEADER_BYTES,
  type FileHeaderFormat,
  readFileHeader,
} from '../log/header.js';
import type { Origin } from '../shared/errors.js';
import type { Checkpoint, HintFileHeader } from './hint-file-format.js';

/*
 *  0               8         9       10             12         16
 *  ├─ "DLESORT\n" ─┼ version ┼ flags ┼ headerLength ┼ reserved ┤
 *  16 id   24 run   28 records   32 firstIndex   40 store   56 reserved   60 headerChecksum   64
 *  64 ├─ record ─┼─ record ─┼ … ┤ end of the file
 *
 * Version 1 has records of the log. Version 2 is compressed: it has short records, and the first
 * two may be the copies of its dictionary.
 */
export const SORTED_HEADER_BYTES: number = FILE_HEADER_BYTES;
const FORMAT: FileHeaderFormat = {
  name: 'sorted table',
  magic: 'DLESORT\n',
  version: 2,
  reserved: [12, 56],
};
const NAME = /^([0-9a-f]{16})\.sorted$/;

/**
 * The header of a sorted table, which compaction writes. The segment contains records with
 * their log indexes, sorted by key, one for each key.
 */
export interface SortedHeader {
  readonly id: number;
  readonly run: number;
  readonly isCompressed: boolean;
  /** The number of puts and deletes. */
  readonly records: number;
  /** No record has a lower log index. */
  readonly firstIndex: number;
  /** 32 hexadecimal digits. */
  readonly storeId: string;
}

export function sortedName(id: number): string {
  return `${id.toString(16).padStart(16, '0')}.sorted`;
}

/** Returns the id in a file name, or `undefined` if it is not the name of a sorted table. */
export function parseSortedName(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

export function encodeSortedHeader(header: SortedHeader): Uint8Array {
  const version = header.isCompressed ? 2 : 1;
  return encodeFileHeader({ ...FORMAT, version }, header.storeId, (view) => {
    writeUint64(view, 16, header.id);
    view.setUint32(24, header.run, true);
    view.setUint32(28, header.records, true);
    writeUint64(view, 32, header.firstIndex);
  });
}

/**
 * Reads the header of the sorted table `id`. Returns `undefined` if it is damaged or has another
 * id. Throws `DLE_FORMAT` if an intact header has an unknown version.
 */
export function readSortedHeader(
  bytes: Uint8Array,
  id: number,
  origin: Origin,
): SortedHeader | undefined {
  const found = readFileHeader(FORMAT, bytes, origin);
  if (found === undefined) return undefined;
  const { view, version, storeId } = found;
  const header: SortedHeader = {
    id: readUint64(view, 16),
    run: view.getUint32(24, true),
    isCompressed: version === 2,
    records: view.getUint32(28, true),
    firstIndex: readUint64(view, 32),
    storeId,
  };
  return header.id === id ? header : undefined;
}

/** Returns the checkpoint for the hint file of a sorted table. The fields of the log are 0. */
export function sortedCheckpoint(
  id: number,
  storeId: string,
  bytes: number,
  lastIndex: number,
): Checkpoint {
  return {
    segment: id,
    storeId,
    lastSequence: 0,
    lastChecksum: 0,
    lastIndex,
    lastTerm: 0,
    commit: 0,
    end: bytes,
    segmentBytes: bytes,
    tailChecksum: 0,
  };
}

/**
 * Returns the size of the puts and deletes of a sealed file. For a log segment, with its frames.
 */
export function recordBytesOf({ end, sorted, compressed }: HintFileHeader): number {
  return end - (sorted ? SORTED_HEADER_BYTES : 0) - (compressed?.dictionaryBytes ?? 0);
}
