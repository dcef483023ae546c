import { dirname, join } from 'node:path';
import type { Dice } from '@dle/common/testing';
import { decodeFlushMark, FLUSH_MARK_NAME } from '@dle/storage/internal';
import type { Machine } from '../cluster/machine.js';
import { type FaultContext, pickReplaceable } from './fault-context.js';

/** A disk writes whole blocks. The last ones may be lost or have their old content. */
const BLOCK_BYTES = 512;
/** Most blocks that are lost at once. */
const MOST_BLOCKS = 40;
/** Latest start of a machine that is away for long, in milliseconds. */
const LONG_MS = 180_000;

/**
 * Damages the end of one log while its machine and most others are off. They start in any order,
 * some of them minutes later. The first ones may be the damaged machine and one that was behind.
 */
export function loseEnd(context: FaultContext): boolean {
  const { cluster, dice, running } = context;
  const machine = pickReplaceable(context);
  const log = machine?.store?.log;
  if (machine === undefined || log === undefined) return false;
  const { flushed } = log;
  const share = dice.pick([0, 0.7, 1]);
  for (const each of running.filter((one) => one === machine || dice.chance(share))) {
    if (dice.chance(0.5)) each.kill();
    else each.crash();
    cluster.startLater(each, dice.chance(0.2) ? dice.between(0, LONG_MS) : undefined);
  }
  const path = lastSegment(machine);
  // The flush mark was not on the disk yet, so nothing would show that flushed data is lost.
  if (path === undefined || !isMarked(machine, dirname(path), flushed)) return true;
  cluster.markDamaged(machine, path);
  machine.vfs.damage(path, spoilt(machine.vfs.contentOf(path), dice));
  cluster.say(machine.name, `has lost the end of ${path}`);
  cluster.coverage.count('end of a log lost');
  const mark = join(dirname(path), FLUSH_MARK_NAME);
  const whole = machine.vfs.contentOf(mark);
  // The flush mark is written to the disk, as the kernel soon would, so a power failure keeps it.
  machine.vfs.damage(mark, whole);
  if (dice.chance(0.5)) return true;
  cluster.markDamaged(machine, mark);
  machine.vfs.damage(mark, spoiltMark(whole, dice));
  cluster.say(machine.name, 'has a damaged flush mark');
  cluster.coverage.count('end of a log and its flush mark lost');
  return true;
}

function lastSegment({ vfs }: Machine): string | undefined {
  const segments = vfs.paths.filter((each) => /\/node-\d+\/[^/]*\.segment$/.test(each));
  return segments.sort().at(-1);
}

function isMarked({ vfs }: Machine, directory: string, flushed: number): boolean {
  const path = join(directory, FLUSH_MARK_NAME);
  if (!vfs.paths.includes(path)) return false;
  const mark = decodeFlushMark(vfs.contentOf(path), path);
  return mark !== 'damaged' && mark.lastSequence >= flushed;
}

/** Returns the damaged content. Undefined if the file is deleted. */
function spoilt(content: Uint8Array, dice: Dice): Uint8Array | undefined {
  const written = 1 + content.findLastIndex((byte) => byte !== 0);
  const how = dice.pick(['cut', 'zeros', 'blocks', 'blocks', 'gone'] as const);
  if (how === 'gone') return undefined;
  const lost = dice.magnitude(MOST_BLOCKS) * BLOCK_BYTES;
  const at =
    how === 'blocks'
      ? Math.max(0, Math.ceil(written / BLOCK_BYTES) * BLOCK_BYTES - lost)
      : dice.between(0, Math.max(0, written - 1));
  if (how === 'cut') return content.slice(0, at);
  return content.slice().fill(0, at);
}

/** Damages one or both copies of a flush mark. */
function spoiltMark(content: Uint8Array, dice: Dice): Uint8Array | undefined {
  const how = dice.pick(['gone', 'zeros', 'cut', 'both'] as const);
  if (how === 'gone') return undefined;
  if (how === 'zeros') return new Uint8Array(content.length);
  if (how === 'cut') return content.slice(0, dice.between(0, 63));
  const flipped = content.slice();
  for (const offset of [0, content.length - 64]) flipped[offset + dice.between(0, 63)]! ^= 4;
  return flipped;
}
