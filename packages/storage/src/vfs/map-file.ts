import { nativeBinding } from '../native/native.js';
import { MAX_SEGMENTS } from '../shared/limits.js';
import type { VfsFile } from './vfs.js';

/**
 * Returns a memory map of the first `size` bytes of a file, which shows later writes to it. The
 * garbage collector unmaps it. Returns undefined without the addon, or if the file is shorter.
 */
export function mapFile(file: VfsFile, size: number): ArrayBuffer | undefined {
  if (file.descriptor === undefined || file.size() < size) return undefined;
  // Only a lookup can map files. This one finds no keys, and never touches its arrays.
  const [results, live] = [new Uint32Array(5), new Float64Array(2 * MAX_SEGMENTS)];
  const lookup = nativeBinding()?.createLookup(0, 0, results, live);
  const bytes = lookup?.map(0, file.descriptor, size) === 0 ? lookup.show(0, 0, size) : undefined;
  lookup?.release();
  return bytes;
}
