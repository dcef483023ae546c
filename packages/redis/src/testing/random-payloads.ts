import type { Dice } from '@dle/common/testing';
import {
  key,
  member,
  type RandomCommands,
  several,
  some,
  value,
  type Words,
} from './random-commands.js';

/** Payloads of Redis: the string `123`, a string of `ABC`, and that one with a wrong checksum. */
const PAYLOADS = [
  '00c07b0600de0f3b61f52f5b2a',
  '0003414243090091112d06b45ef3b7',
  '00034142430900ff',
].map((hex) => Buffer.from(hex, 'hex'));

/**
 * A script that dumps a key and restores it under another name. The servers write different
 * payloads, so each must restore its own.
 */
const COPY = `local payload = redis.call('DUMP', KEYS[1])
return payload and redis.call('RESTORE', KEYS[2], 0, payload, 'REPLACE')`;

function options(dice: Dice): Words {
  const number = dice.pick(['0', '7', '255', '256', '-1', 'x']);
  const time = dice.weighted([
    [4, ['0']],
    [2, ['100000000']],
    [2, ['4000000000000', 'ABSTTL']],
    [2, ['1000', 'absttl']],
    [1, [dice.pick(['-1', 'x'])]],
  ]);
  const others = some(dice, ['REPLACE'], ['replace'], ['IDLETIME', number], ['FREQ', number]);
  return [time[0]!, dice.pick(PAYLOADS), ...time.slice(1), ...others];
}

function members(dice: Dice): Words {
  return several(dice, () => [member(dice)]);
}

/** `DUMP` and `RESTORE`, with commands that make and read values. */
export const PAYLOAD_COMMANDS: RandomCommands = [
  [10, (dice) => ['RESTORE', key(dice), ...options(dice)]],
  [3, (dice) => ['DUMP', key(dice)]],
  [20, (dice) => ['EVAL', COPY, '2', key(dice), key(dice)]],
  [8, (dice) => ['DEL', key(dice)]],
  [6, (dice) => [dice.pick(['RPUSH', 'SADD']), key(dice), ...members(dice)]],
  [6, (dice) => ['HSET', key(dice), ...several(dice, () => [member(dice), value(dice)])]],
  [
    6,
    (dice) => ['ZADD', key(dice), ...several(dice, () => [`${dice.below(9) / 4}`, member(dice)])],
  ],
  [6, (dice) => ['XADD', key(dice), `${dice.magnitude(1e9)}-*`, member(dice), value(dice)]],
  [15, (dice) => [dice.pick(['GET', 'SMEMBERS', 'HGETALL', 'PTTL']), key(dice)]],
  [5, (dice) => ['LRANGE', key(dice), '0', '-1']],
  [5, (dice) => ['ZRANGE', key(dice), '0', '-1', 'WITHSCORES']],
  [5, (dice) => ['XRANGE', key(dice), '-', '+']],
];
