import { createCipheriv } from 'node:crypto';
import { join } from 'node:path';
import type { IndexSource } from '../files/index-file-format.js';
import {
  HINT_FILE_HEADER_BYTES,
  hintFileName,
  readHintFileHeader,
} from '../hint-files/hint-file-format.js';
import { PACKED_BLOCK_BYTES, verifyPackedBlock } from '../hint-files/packed-block.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { allEnded } from '../shared/all-ended.js';
import { allocate } from '../shared/bytes.js';
import type { Origin } from '../shared/errors.js';
import { type Vfs, withFile } from '../vfs/vfs.js';

const STEP_BYTES = 128 * PACKED_BLOCK_BYTES;
/** The thread pool reads some files while this thread digests another one. */
const FILES_AT_ONCE = 3;
const KEY = new Uint8Array(16);
const DIGEST_BYTES = 12;

/**
 * Returns a digest of the content of each source. Names, sizes and frame checksums do not identify
 * it: they stay equal in two copies of a store that get different keys of the same length. With
 * `verifies`, a damaged key block rejects with `DLE_CORRUPT`. Also rejects with `DLE_IO`.
 */
export async function digestSources(
  { vfs, files }: { readonly vfs: Vfs; readonly files: SegmentFiles },
  sources: readonly IndexSource[],
  { verifies }: { readonly verifies: boolean },
): Promise<string[]> {
  const digests: string[] = [];
  const queue = sources.entries();
  const work = async (): Promise<void> => {
    const buffer = allocate(STEP_BYTES);
    for (const [place, { id, bytes }] of queue) {
      const isHintFile = bytes === undefined;
      const path = isHintFile ? join(files.directory, hintFileName(id)) : files.pathOf(id);
      digests[place] = await withFile(vfs, path, async (file) => {
        const end = bytes ?? file.size();
        let digest: Buffer = Buffer.alloc(DIGEST_BYTES);
        let blockBytes = PACKED_BLOCK_BYTES;
        // After the first step, each one has whole blocks of a hint file.
        const step = (): number => STEP_BYTES - (STEP_BYTES % blockBytes);
        for (let from = 0, to = HINT_FILE_HEADER_BYTES; from < end; from = to, to += step()) {
          const count = await file.read(buffer.subarray(0, Math.min(to, end) - from), from);
          const part = buffer.subarray(0, count);
          const origin = { name: path, offset: from };
          if (isHintFile && from === 0) ({ blockBytes } = readHintFileHeader(part, id, origin));
          else if (isHintFile && verifies) verifyBlocks(part, id, blockBytes, origin);
          digest = extend(digest, part);
        }
        return digest.toString('hex');
      });
    }
  };
  await allEnded(Array.from({ length: FILES_AT_ONCE }, work));
  return digests;
}

/**
 * GMAC serves as a checksum here, so its key is no secret. It is several times as fast as SHA-256.
 * A CRC-32 would not do: it is the same for all headers that end with their own CRC-32.
 */
function extend(digest: Buffer, bytes: Uint8Array): Buffer {
  const mac = createCipheriv('aes-128-gcm', KEY, digest);
  mac.setAAD(bytes);
  mac.final();
  return mac.getAuthTag().subarray(0, DIGEST_BYTES);
}

function verifyBlocks(bytes: Uint8Array, segment: number, blockBytes: number, from: Origin): void {
  for (let at = 0; at < bytes.length; at += blockBytes) {
    const origin = { ...from, offset: from.offset + at };
    const number = (origin.offset - HINT_FILE_HEADER_BYTES) / blockBytes;
    verifyPackedBlock(bytes.subarray(at, at + blockBytes), segment, number, origin);
  }
}
