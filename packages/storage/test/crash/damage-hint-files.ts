import { join } from 'node:path';
import {
  blockOffset,
  HINT_FILE_HEADER_BYTES,
  hintFileName,
} from '../../src/hint-files/hint-file-format.js';
import { undefinedIfDamaged } from '../../src/hint-files/intact-records.js';
import { DiskFiles } from './disk-files.js';
import { DIRECTORY, type World } from './world.js';

/**
 * Damages or deletes hint files between two lives of a store. No data may be lost, because segments
 * contain everything that hint files do.
 */
export function damageHintFiles({ dice, vfs, history, coverage }: World): void {
  const files = new DiskFiles(vfs);
  const { hintFiles, sorted } = files;
  if (hintFiles.length === 0) return;
  // A start reads only the headers of files whose keys were all cleared.
  const hasClears = files.hasClear || (files.manifest?.clears?.length ?? 0) > 0;
  for (let left = dice.magnitude(4); left > 0; left--) {
    const id = dice.pick(hintFiles);
    const path = join(DIRECTORY, hintFileName(id));
    if (!vfs.paths.includes(path) || vfs.sizeOf(path) === 0) continue;
    const kind = sorted.includes(id) ? 'a sorted table' : 'the log';
    if (dice.chance(0.3)) {
      vfs.unlinkSync(path);
      history.add(`${path} is removed`);
      coverage.count(`hint file of ${kind} removed`);
      continue;
    }
    // The beginning is read first, and the first block is the fullest one.
    const wholeSize = readAtStart(files, id) ?? vfs.sizeOf(path);
    const size = hasClears ? Math.min(HINT_FILE_HEADER_BYTES, wholeSize) : wholeSize;
    const position = dice.pick([
      dice.below(128),
      dice.below(Math.min(size, 800)),
      dice.below(size),
    ]);
    vfs.flipBit(path, Math.min(position, size - 1), dice.below(8));
    history.add(`${path}: a bit of byte ${position} of ${size} is flipped`);
    coverage.count(`hint file of ${kind} damaged`);
  }
}

/**
 * Returns the offset of the fences, or undefined if the header is damaged. Damage in the fences is
 * repaired only when they are read, so a verification may find it earlier.
 */
function readAtStart(files: DiskFiles, id: number): number | undefined {
  const header = undefinedIfDamaged(() => files.headerOf(id));
  return header && blockOffset(header.blocks, header.blockBytes);
}
