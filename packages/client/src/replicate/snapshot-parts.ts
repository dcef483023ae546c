/** Cuts the chunks of a snapshot into parts of equal size, and joins them again. */

import { DleError, StoredBytes } from '@dle/common';
import { bytesOf } from '@dle/common/internal';
import type { Bytes } from '../base/bytes.js';
import { LENGTH_BYTES } from './layout.js';
import { changedKeysError } from './replica-errors.js';

const PART_BYTES: number = 1024 * 1024;
const MAX_CHUNK_BYTES: number = 2 ** 32 - 1;

/**
 * Packs the chunks of a snapshot into parts. Each chunk is copied before the next one is read, so
 * the machine may reuse its memory.
 */
export async function* partsOf(
  chunks: Iterable<Bytes> | AsyncIterable<Bytes>,
  { onChunk, onLastChunk }: { onChunk(): void; onLastChunk(): void },
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const length = new Uint8Array(LENGTH_BYTES);
  const lengthView = new DataView(length.buffer);
  let part = new Uint8Array(PART_BYTES);
  let used = 0;
  for await (const given of chunks) {
    onChunk();
    signal.throwIfAborted();
    const chunk = bytesOf(given, 'a chunk of a snapshot');
    if (chunk.length > MAX_CHUNK_BYTES) {
      throw new DleError('DLE_LIMIT', 'a chunk of a snapshot must be smaller than 4 GiB');
    }
    lengthView.setUint32(0, chunk.length, true);
    for (let rest of [length, chunk]) {
      while (used + rest.length > PART_BYTES) {
        part.set(rest.subarray(0, PART_BYTES - used), used);
        rest = rest.subarray(PART_BYTES - used);
        yield part;
        part = new Uint8Array(PART_BYTES);
        used = 0;
      }
      part.set(rest, used);
      used += rest.length;
    }
  }
  onLastChunk();
  signal.throwIfAborted();
  if (used > 0) yield part.subarray(0, used);
}

/**
 * Unpacks the chunks from the parts, whose total size is `bytes`.
 *
 * @throws DleError `DLE_COPY_STOPPED`
 */
export async function* chunksOf(
  parts: AsyncIterable<Uint8Array>,
  bytes: number,
): AsyncGenerator<StoredBytes, void, undefined> {
  const length = new StoredBytes(LENGTH_BYTES);
  const lengthView = new DataView(length.buffer);
  // The parts hold alternating lengths and chunks. `target` is the one that is being filled.
  let target = length;
  let filled = 0;
  let left = bytes;
  for await (const part of parts) {
    for (let at = 0; at < part.length || filled === target.length;) {
      const piece = part.subarray(at, at + target.length - filled);
      target.set(piece, filled);
      at += piece.length;
      filled += piece.length;
      left -= piece.length;
      if (filled < target.length) continue;
      filled = 0;
      if (target !== length) {
        yield target;
        target = length;
      } else if (lengthView.getUint32(0, true) > left) throw changedKeysError();
      else target = new StoredBytes(lengthView.getUint32(0, true));
    }
  }
  if (left !== 0 || filled !== 0) throw changedKeysError();
}
