import type { Dice } from '@dle/common/testing';
import {
  integer,
  key,
  keys,
  member,
  pickCount,
  type RandomCommands,
  several,
  some,
  type Words,
  wholeScan,
} from './random-commands.js';

function members(dice: Dice): Words {
  return several(dice, () => [
    dice.chance(0.02) ? dice.pick(['\0', '\0A1', '\0\xff']) : member(dice),
  ]);
}

function countedKeys(dice: Dice): Words {
  const names = keys(dice);
  return [dice.chance(0.9) ? `${names.length}` : dice.pick(['0', '2', '9', 'x']), ...names];
}

export const SET_COMMANDS: RandomCommands = [
  [28, (dice) => ['SADD', key(dice), ...members(dice)]],
  [10, (dice) => ['SREM', key(dice), ...members(dice)]],
  [7, (dice) => ['SMOVE', key(dice), key(dice), member(dice)]],
  // The two servers would choose different members, so `SPOP` takes all or none.
  [3, (dice) => ['SPOP', key(dice), dice.pick(['9999', '9999', '0', '-1', 'x'])]],
  [8, (dice) => [dice.pick(['SCARD', 'SMEMBERS']), key(dice)]],
  [4, (dice) => ['SISMEMBER', key(dice), member(dice)]],
  [4, (dice) => ['SMISMEMBER', key(dice), ...members(dice)]],
  [2, (dice) => ['SRANDMEMBER', key(dice)]],
  [4, (dice) => ['SRANDMEMBER', key(dice), pickCount(dice)]],
  [4, (dice) => ['SSCAN', key(dice), ...wholeScan(dice)]],
  [12, (dice) => [dice.pick(['SINTER', 'SUNION', 'SDIFF']), ...keys(dice)]],
  [
    9,
    (dice) => [dice.pick(['SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE']), key(dice), ...keys(dice)],
  ],
  [5, (dice) => ['SINTERCARD', ...countedKeys(dice), ...some(dice, ['LIMIT', integer(dice)])]],
];
