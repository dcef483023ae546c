/** The three formats in which abstract-level passes keys and values, and expects them back. */
import { isBytes } from '@dle/common/internal';
import type { BytesLike, StoredBytes } from '@dle/storage';

export type Format = 'utf8' | 'buffer' | 'view';

export function inFormat(bytes: StoredBytes | undefined, format: Format): BytesLike | undefined {
  if (bytes === undefined) return undefined;
  if (format === 'utf8') return bytes.toString();
  // ClassicLevel returns a Buffer for a view too, and programs call its methods.
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** LevelDB copies its arguments during a call, so programs reuse their buffers right after it. */
export function ownCopy(data: BytesLike): BytesLike {
  return isBytes(data) ? Buffer.from(data) : data;
}
