import type { Dice } from '@dle/common/testing';
import {
  float,
  integer,
  key,
  member,
  pickCount,
  type RandomCommands,
  several,
  some,
  value,
  type Words,
  wholeScan,
} from './random-commands.js';

function fields(dice: Dice): Words {
  return several(dice, () => [member(dice)]);
}

function pairs(dice: Dice): Words {
  return several(dice, () => [member(dice), value(dice)]);
}

export const HASH_COMMANDS: RandomCommands = [
  [22, (dice) => [dice.pick(['HSET', 'HSET', 'HMSET']), key(dice), ...pairs(dice)]],
  [5, (dice) => ['HSETNX', key(dice), member(dice), value(dice)]],
  [14, (dice) => ['HDEL', key(dice), ...fields(dice)]],
  [14, (dice) => [dice.pick(['HGET', 'HEXISTS', 'HSTRLEN']), key(dice), member(dice)]],
  [5, (dice) => ['HMGET', key(dice), ...fields(dice)]],
  [9, (dice) => ['HINCRBY', key(dice), member(dice), integer(dice)]],
  [7, (dice) => ['HINCRBYFLOAT', key(dice), member(dice), float(dice)]],
  [12, (dice) => [dice.pick(['HLEN', 'HKEYS', 'HVALS', 'HGETALL']), key(dice)]],
  [5, (dice) => ['HSCAN', key(dice), ...wholeScan(dice)]],
  [2, (dice) => ['HRANDFIELD', key(dice)]],
  [5, (dice) => ['HRANDFIELD', key(dice), pickCount(dice), ...some(dice, ['WITHVALUES'])]],
];
