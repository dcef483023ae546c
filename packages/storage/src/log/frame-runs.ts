import { concatBytes } from '@dle/common';
import { STORE_LIMITS } from '../shared/limits.js';
import type { ChunkReader } from './chunk-reader.js';
import { EntryBatch } from './entry-batch.js';
import { FRAME_HEADER_BYTES, type ReadFrameHeader, readFrameHeader } from './frame.js';
import { holdsLocalState, LocalState } from './local-state.js';
import { RECEIVED } from './record.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';
import {
  type ChainEnd,
  continues,
  type ScanEnd,
  type ScannedFrame,
  scanSegment,
} from './segment-scan.js';

/** The frames of one run take at most this many bytes. */
const RUN_BYTES = 64 * 1024;

/** Consecutive valid frames that replace no entry. */
export interface FrameRun {
  readonly headers: readonly ReadFrameHeader[];
  /** The entries of all frames. */
  readonly entries: EntryBatch;
  /** The last index of the log after each frame. */
  readonly lastIndexes: readonly number[];
  /** What its frames of local state have set. */
  readonly localState: LocalState;
}

export interface RunVisitor {
  visit(frame: ScannedFrame): void;
  /** Returns false, without any effect, to get the frames of the run one by one. */
  readonly visitRun?: ((run: FrameRun) => boolean) | undefined;
}

interface Segment {
  readonly id: number;
  readonly path: string;
}

/**
 * Does the same as `scanSegment`, but verifies small frames in runs. A light load leaves a frame
 * for each write, and decoding each by itself takes far longer than verifying its bytes. Whatever
 * is unusual or damaged is left to `scanSegment`.
 */
export async function scanInRuns(
  reader: ChunkReader,
  { id, path }: Segment,
  start: ChainEnd,
  lastSequence: number,
  { visit, visitRun }: RunVisitor,
): Promise<ScanEnd> {
  if (visitRun === undefined) return scanSegment(reader, { id, path }, start, lastSequence, visit);
  let scan: ScanEnd = { chain: start, offset: SEGMENT_HEADER_BYTES, damage: undefined };
  while (scan.chain.sequence < lastSequence) {
    const { chain, offset } = scan;
    const bytes = await reader.read(offset, RUN_BYTES);
    const { headers, records } = framesIn(bytes, { id, path }, scan, lastSequence);
    const run = headers.length > 1 ? runOf(headers, records) : undefined;
    if (run !== undefined && visitRun(run)) {
      const { sequence, checksum, offset: last, length } = headers.at(-1)!;
      const end = last + FRAME_HEADER_BYTES + length;
      scan = { chain: { sequence, checksum }, offset: end, damage: undefined };
      continue;
    }
    const until = chain.sequence + Math.max(1, headers.length);
    scan = await scanSegment(reader, { id, path, from: offset }, chain, until, visit);
    if (scan.chain.sequence < until) break;
  }
  return scan;
}

/** Returns the first frames in `bytes` that replace no entry. Their records are unverified. */
function framesIn(
  bytes: Uint8Array,
  { id, path }: Segment,
  { chain, offset }: ScanEnd,
  lastSequence: number,
): { headers: ReadFrameHeader[]; records: Uint8Array[] } {
  const place = { segment: id, origin: { name: path, offset } };
  const headers: ReadFrameHeader[] = [];
  const records: Uint8Array[] = [];
  for (let at = 0, last = chain; last.sequence < lastSequence;) {
    const header = readFrameHeader(bytes, at, place);
    if (header === undefined || !continues(header, last.sequence, last.checksum)) break;
    at += FRAME_HEADER_BYTES + header.length;
    if (at > bytes.length || header.replacesFrom !== 0) break;
    const own = new Uint8Array(bytes.buffer, bytes.byteOffset + at - header.length, header.length);
    headers.push(header);
    records.push(own);
    last = header;
  }
  return { headers, records };
}

/** Returns undefined unless each frame consists of whole, valid entries, or of local state. */
function runOf(
  headers: readonly ReadFrameHeader[],
  records: readonly Uint8Array[],
): FrameRun | undefined {
  let entries: EntryBatch;
  const localState = new LocalState();
  const isLocal = records.map((own) => own.length > 0 && holdsLocalState(own));
  try {
    for (const own of records.filter((_, at) => isLocal[at])) localState.recover(own, RECEIVED);
    const appended = records.filter((_, at) => !isLocal[at]);
    entries = EntryBatch.decode(concatBytes(appended), RECEIVED, STORE_LIMITS);
  } catch {
    // `scanSegment` finds the same fault, and knows its position.
    return undefined;
  }
  const lastIndexes: number[] = [];
  let [next, end] = [entries.firstIndex, 0];
  for (let at = 0; at < headers.length; at++) {
    if (!isLocal[at]) end += headers[at]!.length;
    while (entries.offsetAt(next) < end) next++;
    if (entries.offsetAt(next) !== end) return undefined;
    lastIndexes.push(next - 1);
  }
  return { headers, entries, lastIndexes, localState };
}
