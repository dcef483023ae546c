import { crc32 } from '@dle/common';
import type { HashSeed } from '../key-index/half-sip-hash.js';
import type { IndexShape } from '../key-index/key-index.js';
import {
  encodeFileHeader,
  FILE_HEADER_BYTES,
  type FileHeaderFormat,
  readFileHeader,
} from '../log/header.js';
import { allocate } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import type { VfsFile } from '../vfs/vfs.js';

/* The format is described in FORMAT.md, section Index file. */
export const INDEX_FILE_NAME = 'key-index';

/** A change of the pages or of the hash function needs another magic number. */
const FORMAT: FileHeaderFormat = {
  name: 'index file',
  magic: 'DLEINDX\n',
  version: 1,
  reserved: [32, 36, 56],
};
const AT = { seedLow: 12, seedHigh: 16, summaryBytes: 20, summaryChecksum: 24, pagesChecksum: 28 };
/** Writing this much takes about a millisecond. */
const STEP_BYTES = 1024 * 1024;

/** A file from which a rebuild of the index would take keys. */
export interface IndexSource {
  readonly id: number;
  /** The length of the covered part of the segment. If it is absent, the hint file is meant. */
  readonly bytes?: number;
}

/** Everything in an index file but the pages. */
export interface IndexSummary {
  /** The key index reflects the log entries up to this one. */
  readonly applied: number;
  /** See `ClearList.lowestIndex`. */
  readonly lowestIndex: number;
  /** See `layoutOf`. */
  readonly layout: string;
  readonly sources: readonly (IndexSource & {
    readonly digest: string;
    readonly slot: number;
    readonly live: number;
    readonly tombstones: number;
  })[];
  readonly shape: IndexShape;
  /** The result of `KeyCounter.save`. */
  readonly counts?: unknown;
}

interface IndexHeader {
  readonly seed: HashSeed;
  readonly summaryBytes: number;
  readonly summaryChecksum: number;
  readonly pagesChecksum: number;
}

interface IndexContent {
  readonly storeId: string;
  readonly seed: HashSeed;
  readonly summary: IndexSummary;
  readonly pages: readonly Uint8Array[];
}

/** Writes the header last, so that an unfinished file is refused without reading it. */
export async function writeIndexFile(
  file: VfsFile,
  { storeId, seed, summary, pages }: IndexContent,
  pause: () => Promise<void>,
): Promise<void> {
  const text = Buffer.from(JSON.stringify(summary));
  file.writeSync([text], FILE_HEADER_BYTES);
  let [offset, checksum] = [FILE_HEADER_BYTES + text.length, 0];
  for (const slab of pages) {
    for (let at = 0; at < slab.length; at += STEP_BYTES) {
      await pause();
      const part = slab.subarray(at, at + STEP_BYTES);
      checksum = crc32(part, checksum);
      file.writeSync([part], offset);
      offset += part.length;
    }
  }
  const header = encodeFileHeader(FORMAT, storeId, (view) => {
    view.setUint32(AT.seedLow, seed.low, true);
    view.setUint32(AT.seedHigh, seed.high, true);
    view.setUint32(AT.summaryBytes, text.length, true);
    view.setUint32(AT.summaryChecksum, crc32(text), true);
    view.setUint32(AT.pagesChecksum, checksum, true);
  });
  file.writeSync([header], 0);
}

/** This function and the next two reject with `DLE_CORRUPT`, `DLE_FORMAT` or `DLE_IO`. */
export async function readIndexHeader(file: VfsFile): Promise<IndexHeader> {
  const bytes = new Uint8Array(FILE_HEADER_BYTES);
  await file.read(bytes, 0);
  const view = readFileHeader(FORMAT, bytes, { name: file.path, offset: 0 })?.view;
  if (view === undefined) throw damaged(file, 0);
  return {
    seed: { low: view.getUint32(AT.seedLow, true), high: view.getUint32(AT.seedHigh, true) },
    summaryBytes: view.getUint32(AT.summaryBytes, true),
    summaryChecksum: view.getUint32(AT.summaryChecksum, true),
    pagesChecksum: view.getUint32(AT.pagesChecksum, true),
  };
}

export async function readIndexSummary(file: VfsFile, header: IndexHeader): Promise<IndexSummary> {
  const text = allocate(Math.min(header.summaryBytes, file.size()));
  await readVerified(file, [text], FILE_HEADER_BYTES, header.summaryChecksum);
  return JSON.parse(Buffer.from(text).toString()) as IndexSummary;
}

/** Reads the pages straight into the memory of the index. */
export function readIndexPages(
  file: VfsFile,
  { summaryBytes, pagesChecksum }: IndexHeader,
  pages: readonly Uint8Array[],
): Promise<void> {
  return readVerified(file, pages, FILE_HEADER_BYTES + summaryBytes, pagesChecksum);
}

async function readVerified(
  file: VfsFile,
  targets: readonly Uint8Array[],
  start: number,
  expected: number,
): Promise<void> {
  let [offset, checksum] = [start, 0];
  for (const target of targets) {
    if ((await file.read(target, offset)) < target.length) throw damaged(file, offset);
    checksum = crc32(target, checksum);
    offset += target.length;
  }
  if (checksum !== expected) throw damaged(file, start);
}

function damaged({ path }: VfsFile, offset: number): Error {
  return corrupt({ name: path, offset }, 0, 'the index file is damaged');
}
