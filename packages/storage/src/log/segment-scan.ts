import { isDleError } from '@dle/common';
import { isZero } from '@dle/common/internal';
import type { Origin } from '../shared/errors.js';
import { STORE_LIMITS } from '../shared/limits.js';
import type { ChunkReader } from './chunk-reader.js';
import { EntryBatch } from './entry-batch.js';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, type ReadFrameHeader, readFrameHeader } from './frame.js';
import { holdsLocalState, LocalState } from './local-state.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';

/** The last frame of a chain of frames. */
export interface ChainEnd {
  readonly sequence: number;
  readonly checksum: number;
}

/** A valid frame with its content. */
export interface ScannedFrame {
  readonly header: ReadFrameHeader;
  readonly entries: EntryBatch | undefined;
  readonly localState: LocalState | undefined;
  /** Position of the records. */
  readonly origin: Origin;
}

/**
 * Where a scan stopped. `damage` is the error of the records there, if the frame header was valid.
 */
export interface ScanEnd {
  readonly chain: ChainEnd;
  readonly offset: number;
  readonly damage: unknown;
}

/**
 * Reads the frames of one segment that follow `chain`, up to the frame `lastSequence` or the first
 * invalid one. `from` is the offset of the next frame; default: the first one.
 *
 * `takes` may verify and process the records of a frame, and then returns true. Otherwise the frame
 * is decoded and passed to `visit`. Throws `DLE_FORMAT` for a valid frame of an unknown version.
 */
export async function scanSegment(
  reader: ChunkReader,
  segment: { readonly id: number; readonly path: string; readonly from?: number },
  chain: ChainEnd,
  lastSequence: number,
  visit: (frame: ScannedFrame) => void,
  takes: (header: ReadFrameHeader, records: Uint8Array, origin: Origin) => boolean = () => false,
): Promise<ScanEnd> {
  let { sequence, checksum } = chain;
  let offset = segment.from ?? SEGMENT_HEADER_BYTES;
  let damage: unknown;
  while (sequence < lastSequence) {
    const bytes = await reader.read(offset, FRAME_HEADER_BYTES);
    const place = { segment: segment.id, origin: { name: segment.path, offset } };
    const header = readFrameHeader(bytes, 0, place);
    if (header === undefined || !continues(header, sequence, checksum)) break;
    const end = offset + FRAME_HEADER_BYTES + header.length;
    if (header.length > STORE_LIMITS.batchBytes || end > reader.size) break;
    const origin = { name: segment.path, offset: offset + FRAME_HEADER_BYTES };
    const records = await reader.read(origin.offset, header.length);
    if (records.length < header.length) break;
    try {
      if (!takes(header, records, origin)) visit(readFrame(header, records, origin));
    } catch (thrown) {
      if (!(thrown instanceof TornRecords)) throw thrown;
      damage = thrown.cause;
      break;
    }
    ({ sequence, checksum } = header);
    offset = end;
  }
  return { chain: { sequence, checksum }, offset, damage };
}

/** Wraps the error of a damaged record, to tell it from an error that `visit` throws. */
class TornRecords extends Error {}

export function continues(header: ReadFrameHeader, sequence: number, checksum: number): boolean {
  return header.sequence === sequence + 1 && header.previousChecksum === checksum;
}

function readFrame(header: ReadFrameHeader, records: Uint8Array, origin: Origin): ScannedFrame {
  try {
    if (records.length === 0) return { header, entries: undefined, localState: undefined, origin };
    if (!holdsLocalState(records)) {
      const entries = EntryBatch.decode(records, origin, STORE_LIMITS);
      return { header, entries, localState: undefined, origin };
    }
    const localState = new LocalState();
    localState.recover(records, origin);
    return { header, entries: undefined, localState, origin };
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_CORRUPT')) throw new TornRecords('', { cause: thrown });
    throw thrown;
  }
}

const STEP_BYTES = 256 * 1024;

/** The bytes after the end of a chain of frames. */
export interface Remains {
  /** Whether they are all zero, which means that they were only allocated. */
  readonly empty: boolean;
  /** The highest `flushed` field of the frames found there; 0 if there is none. */
  readonly flushed: number;
}

/**
 * Searches a segment from `from` on for frames at any position. Stops at the first frame which says
 * that a frame after `sequence` was flushed.
 */
export async function searchFrames(
  reader: ChunkReader,
  segment: { readonly id: number; readonly path: string },
  from: number,
  sequence: number,
): Promise<Remains> {
  let empty = true;
  let flushed = 0;
  for (let start = from; start < reader.size; start += STEP_BYTES) {
    // A header can begin in this step and end in the next one.
    const bytes = await reader.read(start, STEP_BYTES + FRAME_HEADER_BYTES);
    if (isZero(bytes)) continue;
    empty = false;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const origin = { name: segment.path, offset: start };
    const end = Math.min(STEP_BYTES, bytes.length - 3);
    for (let at = 0; at < end; at += 8) {
      if (view.getUint32(at, true) !== FRAME_MAGIC) continue;
      const header = readFrameHeader(bytes, at, { segment: segment.id, origin });
      if (header !== undefined) flushed = Math.max(flushed, header.flushed);
      if (flushed > sequence) return { empty, flushed };
    }
  }
  return { empty, flushed };
}
