import type { Dice } from '@dle/common/testing';
import {
  integer,
  key,
  keys,
  type RandomCommands,
  some,
  value,
  type Words,
} from './random-commands.js';

const TYPES = ['u1', 'i1', 'u4', 'i5', 'u8', 'i8', 'u16', 'i32', 'u32', 'u53', 'u63', 'i63', 'i64'];
const NO_TYPES = ['u64', 'i65', 'u0', 'i', '', 'x8', 'U8', 'I8', 'u08'];
const NO_OFFSETS = ['-1', 'x', '', '#', '#-1', '4294967296', '01'];

function offset(dice: Dice): string {
  return dice.chance(0.95) ? `${dice.magnitude(400) - 1}` : dice.pick(NO_OFFSETS);
}

function bit(dice: Dice): string {
  return dice.chance(0.95) ? dice.pick(['0', '1']) : dice.pick(['2', '-1', 'x', '']);
}

function range(dice: Dice): Words {
  const unit = dice.pick(['BIT', 'bit', 'BYTE', 'BIT', 'x']);
  return [integer(dice), integer(dice), unit].slice(0, dice.pick([0, 1, 2, 2, 3, 3, 3]));
}

function field(dice: Dice): Words {
  const type = dice.chance(0.97) ? dice.pick(TYPES) : dice.pick(NO_TYPES);
  return [type, dice.chance(0.3) ? `#${dice.below(4)}` : offset(dice)];
}

/** Returns an integer other than -2^63, for which the overflow check of Redis itself overflows. */
function operand(dice: Dice): string {
  return integer(dice).replace('-9223372036854775808', '-4611686018427387904');
}

function operations(dice: Dice): Words {
  return Array.from({ length: dice.below(5) }, () =>
    dice.pick([
      ['GET', ...field(dice)],
      ['SET', ...field(dice), operand(dice)],
      ['INCRBY', ...field(dice), operand(dice)],
      ['OVERFLOW', dice.pick(['WRAP', 'SAT', 'sat', 'FAIL', 'FAIL', 'SAT', 'x'])],
    ]),
  ).flat();
}

/** Runs of equal bits, or letters with many common subsequences. */
function bytes(dice: Dice): Uint8Array {
  const choices = dice.pick([[0], [255], [0, 0, 0, 16], [255, 255, 255, 247], [97, 98, 99]]);
  return Uint8Array.from({ length: dice.magnitude(30) }, () => dice.pick(choices));
}

function lcsOptions(dice: Dice): Words {
  const least = ['MINMATCHLEN', dice.chance(0.8) ? `${dice.below(4)}` : integer(dice)];
  return some(dice, ['LEN'], ['IDX'], ['idx'], ['WITHMATCHLEN'], least);
}

/** The commands on bits, and `LCS`. */
export const BIT_COMMANDS: RandomCommands = [
  [12, (dice) => ['SET', key(dice), dice.chance(0.8) ? bytes(dice) : value(dice), 'KEEPTTL']],
  [1, (dice) => ['ZADD', key(dice), '1', 'a']],
  [8, (dice) => ['GET', key(dice)]],
  [4, (dice) => ['SETRANGE', key(dice), `${dice.magnitude(300) - 1}`, bytes(dice)]],
  [3, (dice) => ['APPEND', key(dice), bytes(dice)]],
  [3, (dice) => ['GETRANGE', key(dice), `${dice.below(60) - 20}`, `${dice.below(60) - 20}`]],
  [1, (dice) => ['STRLEN', key(dice)]],
  [1, (dice) => ['GETEX', key(dice), 'PERSIST']],
  [1, (dice) => ['INCR', key(dice)]],
  [10, (dice) => ['SETBIT', key(dice), offset(dice), bit(dice)]],
  [5, (dice) => ['GETBIT', key(dice), dice.chance(0.9) ? offset(dice) : '4294967295']],
  [12, (dice) => ['BITCOUNT', key(dice), ...range(dice)]],
  [14, (dice) => ['BITPOS', key(dice), bit(dice), ...range(dice)]],
  [6, (dice) => ['BITOP', dice.pick(['AND', 'or', 'XOR', 'NOT', 'x']), key(dice), ...keys(dice)]],
  [2, (dice) => ['BITOP', 'NOT', key(dice), key(dice)]],
  [20, (dice) => ['BITFIELD', key(dice), ...operations(dice)]],
  [3, (dice) => ['BITFIELD_RO', key(dice), 'GET', ...field(dice), ...some(dice, operations(dice))]],
  [8, (dice) => ['LCS', key(dice), key(dice), ...lcsOptions(dice)]],
];
