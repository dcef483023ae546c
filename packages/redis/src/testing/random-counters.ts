import type { Dice } from '@dle/common/testing';
import { key, keys, type RandomCommands, value, type Words } from './random-commands.js';

/**
 * Damaged HyperLogLogs: an unknown encoding, a dense one of the wrong length, and a sparse one
 * without registers.
 */
const DAMAGED = ['HYLL\x02', 'HYLL\0', 'HYLL\x01'].map((start) =>
  Buffer.from(`${start.padEnd(15, '\0')}\x80`, 'latin1'),
);

/**
 * Returns elements for `PFADD`, sometimes many, because a HyperLogLog becomes dense at about 1,700
 * elements.
 */
function elements(dice: Dice): Words {
  const length = dice.chance(0.15) ? dice.between(100, 900) : dice.below(4);
  const element = (): string => `${dice.below(50_000)}`.padEnd(dice.magnitude(12), 'é');
  return Array.from({ length }, () => (dice.chance(0.9) ? element() : value(dice)));
}

/** The commands of HyperLogLog. `GET` compares the registers byte for byte. */
export const COUNTER_COMMANDS: RandomCommands = [
  [40, (dice) => ['PFADD', key(dice), ...elements(dice)]],
  [15, (dice) => ['PFCOUNT', key(dice)]],
  [10, (dice) => ['PFCOUNT', ...keys(dice)]],
  [10, (dice) => ['PFMERGE', ...keys(dice)]],
  [20, (dice) => ['GET', key(dice)]],
  [0.5, (dice) => ['SET', key(dice), dice.pick(DAMAGED)]],
  [0.5, (dice) => ['SADD', key(dice), 'a']],
  [3, (dice) => ['DEL', key(dice)]],
];
