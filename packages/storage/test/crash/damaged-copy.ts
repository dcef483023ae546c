import { basename, dirname } from 'node:path';
import { RESERVE_NAME } from '../../src/files/disk-reserve.js';
import { allocate } from '../../src/shared/bytes.js';
import { DIRECTORY, type World } from './world.js';

const MAX_ZEROS = 1_500;

/**
 * Copies the files of a closed store into another directory and damages one or two of them: flips a
 * bit, sets bytes to zero, truncates the file, or deletes it.
 */
export async function copyDamaged(world: World, directory: string): Promise<void> {
  const { vfs, dice, history } = world;
  const paths = vfs.paths
    .filter((path) => dirname(path) === DIRECTORY && basename(path) !== RESERVE_NAME)
    .sort();
  // Leave at least one file for the repair.
  const count = Math.min(dice.between(1, 2), paths.length - 1);
  const damaged = new Set(Array.from({ length: count }, () => dice.pick(paths)));
  for (const path of paths) {
    const copy = `${directory}/${basename(path)}`;
    const whole = vfs.contentOf(path);
    const bytes = damaged.has(path) ? harm(world, whole) : whole;
    if (damaged.has(path)) history.add(`${copy} is damaged, ${bytes?.length} bytes are left`);
    if (bytes === undefined) continue;
    const file = vfs.createSync(copy);
    file.writeSync([bytes], 0);
    await file.datasync();
    await file.close();
  }
  await vfs.syncDirectory(directory);
}

const WAYS = ['flip', 'flip', 'zeros', 'tail', 'cut', 'gone', 'blank'] as const;

/** Returns the damaged content. Undefined if the file is deleted. */
function harm({ dice }: World, whole: Uint8Array): Uint8Array | undefined {
  const bytes = allocate(whole.length);
  const how = dice.pick(WAYS);
  const at = dice.below(Math.max(1, bytes.length));
  if (how === 'gone') return undefined;
  if (how === 'blank') return new Uint8Array(dice.pick([0, whole.length]));
  bytes.set(whole);
  if (how === 'cut') return bytes.subarray(0, at);
  if (how === 'zeros') bytes.fill(0, at, at + dice.magnitude(MAX_ZEROS));
  else if (how === 'tail') bytes.fill(0, at);
  else if (bytes.length > 0) bytes[at]! ^= 1 << dice.below(8);
  return bytes;
}
