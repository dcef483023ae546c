import type { MemVfs } from '@dle/storage/testing';

/** The magic and the version of a compressed sorted table. */
const HEADER = Buffer.from('DLESORT\n\x02');
const HEADER_BYTES = 64;
/** The tag of a short record, without its width and the size of its index. */
const FORM_BITS = 0xd8;
const DICTIONARY = 0x80;

export function isCompressed(vfs: MemVfs, path: string): boolean {
  return HEADER.equals(vfs.contentOf(path).subarray(0, HEADER.length));
}

/** Whether a compressed segment begins with a dictionary. */
export function hasDictionary(vfs: MemVfs, path: string): boolean {
  return ((vfs.contentOf(path)[HEADER_BYTES] ?? 0) & FORM_BITS) === DICTIONARY;
}

export function compressedFiles(vfs: MemVfs): string[] {
  return vfs.paths.filter((path) => isCompressed(vfs, path));
}
