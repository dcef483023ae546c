/** The file that holds the state of an application. FORMAT.md describes it. */

import { crc32, DleError } from '@dle/common';
import { bytesOf, isBytes } from '@dle/common/internal';
import type { Floor } from '@dle/storage';
import type { Vfs, VfsFile } from '@dle/storage/internal';
import type { SnapshotData } from './options.js';

const MAGIC = 'dlesnap';
const VERSION = 1;
const HEADER_BYTES = 28;
const CHECKSUM_BYTES = 4;
/** A snapshot must fit into one buffer. A larger one is not saved, so that the log stays. */
const MAX_STATE_BYTES = 2 ** 31;
/** Snapshots are written, read and sent in chunks of this size, so that heartbeats can pass. */
export const CHUNK_BYTES: number = 1024 * 1024;

export interface Snapshot {
  readonly floor: Floor;
  readonly state: Buffer;
}

/**
 * Writes a snapshot into an empty file, and does not flush it. It awaits `pause` after each chunk
 * and each part of `data`, and calls `onProgress` after each part and at their end. If either
 * throws, it ends.
 */
export async function writeSnapshot(
  file: VfsFile,
  floor: Floor,
  data: SnapshotData,
  pause: () => Promise<void> | undefined,
  onProgress: () => void = () => {},
): Promise<void> {
  let position = 0;
  let checksum = 0;
  const write = (bytes: Uint8Array): void => {
    file.writeSync([bytes], position);
    checksum = crc32(bytes, checksum);
    position += bytes.length;
  };
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(MAGIC);
  header.writeUInt8(VERSION, 7);
  header.writeBigUInt64LE(BigInt(floor.index), 8);
  header.writeBigUInt64LE(BigInt(floor.term), 16);
  header.writeUInt32LE(floor.state.length, 24);
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  let filled = Buffer.concat([header, floor.state]).copy(chunk);
  let stateBytes = 0;
  // A text that is cut into parts may be cut between the two halves of a surrogate pair.
  let half = '';
  for await (let part of partsOf(data)) {
    onProgress();
    if (typeof part === 'string') {
      const text = half + part;
      half = (text.charCodeAt(text.length - 1) & 0xfc00) === 0xd800 ? text.slice(-1) : '';
      part = text.slice(0, text.length - half.length);
    } else if (half !== '') break;
    let rest = bytesOf(part, 'the result of snapshot');
    stateBytes += rest.length;
    if (stateBytes > MAX_STATE_BYTES) {
      throw new DleError('DLE_VALUE_TOO_LARGE', `a snapshot has at most ${MAX_STATE_BYTES} bytes`);
    }
    while (filled + rest.length > CHUNK_BYTES) {
      chunk.set(rest.subarray(0, CHUNK_BYTES - filled), filled);
      rest = rest.subarray(CHUNK_BYTES - filled);
      filled = 0;
      write(chunk);
      await pause();
    }
    chunk.set(rest, filled);
    filled += rest.length;
    await pause();
  }
  onProgress();
  if (half !== '') {
    throw new DleError('DLE_INVALID_ARGUMENT', 'the result of snapshot has half a surrogate pair');
  }
  if (filled > 0) write(chunk.subarray(0, filled));
  write(chunk.subarray(0, chunk.writeUInt32LE(checksum)));
}

/** Reads and verifies a snapshot. Rejects with `DLE_CORRUPT`, `DLE_FORMAT` or `DLE_IO`. */
export async function readSnapshot(vfs: Vfs, path: string): Promise<Snapshot> {
  const file = vfs.openSync(path, { readOnly: true });
  try {
    const bytes = Buffer.alloc(file.size());
    const end = bytes.length - CHECKSUM_BYTES;
    let checksum = 0;
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      await file.read(bytes.subarray(at, at + CHUNK_BYTES), at);
      if (at < end) checksum = crc32(bytes.subarray(at, Math.min(end, at + CHUNK_BYTES)), checksum);
    }
    if (end < HEADER_BYTES || checksum !== bytes.readUInt32LE(end)) {
      throw new DleError('DLE_CORRUPT', `${path} is damaged`);
    }
    if (bytes.toString('latin1', 0, 7) !== MAGIC || bytes[7] !== VERSION) {
      throw new DleError('DLE_FORMAT', `${path} is no snapshot of version ${VERSION}: upgrade dle`);
    }
    const start = HEADER_BYTES + bytes.readUInt32LE(24);
    const floor = {
      index: Number(bytes.readBigUInt64LE(8)),
      term: Number(bytes.readBigUInt64LE(16)),
      state: new Uint8Array(bytes.subarray(HEADER_BYTES, start)),
    };
    // The state moves to the start of its memory, so that typed arrays can view it.
    return { floor, state: bytes.copyWithin(0, start, end).subarray(0, end - start) };
  } finally {
    await file.close();
  }
}

function partsOf(data: SnapshotData): Exclude<SnapshotData, Uint8Array | string> {
  if (typeof data === 'string' || isBytes(data)) return [data];
  if (Symbol.iterator in Object(data) || Symbol.asyncIterator in Object(data)) return data;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'snapshot must return bytes, a string, or an iterable of these',
  );
}
