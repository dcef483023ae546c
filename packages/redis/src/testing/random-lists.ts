import type { Dice } from '@dle/common/testing';
import {
  integer,
  key,
  keys,
  member,
  type RandomCommands,
  several,
  some,
  timeout,
  type Words,
} from './random-commands.js';

/**
 * Returns an element of a list. It is often one of a few values, so that searches find something.
 */
function element(dice: Dice): string | Uint8Array {
  return dice.chance(0.5) ? dice.pick(['x', 'x', 'y', '7']) : member(dice);
}

function index(dice: Dice): string {
  return dice.chance(0.3) ? `${dice.between(-200, 200)}` : integer(dice);
}

function side(dice: Dice): string {
  return dice.chance(0.97) ? dice.pick(['LEFT', 'right']) : 'up';
}

function count(dice: Dice): string {
  return dice.chance(0.8) ? `${dice.magnitude(200)}` : integer(dice);
}

function multiPop(dice: Dice): Words {
  const names = keys(dice);
  const length = dice.chance(0.9) ? `${names.length}` : dice.pick(['0', '-1', '2', '9', 'x']);
  const counts = some(dice, ['COUNT', count(dice)], ['COUNT', count(dice)]);
  return [length, ...names, side(dice), ...counts];
}

function search(dice: Dice): Words {
  const rank = ['RANK', `${dice.between(-4, 4)}`];
  return some(dice, rank, rank, ['COUNT', integer(dice)], ['COUNT', '0'], ['MAXLEN', index(dice)]);
}

function elements(dice: Dice): Words {
  return several(dice, () => [element(dice)]);
}

export const LIST_COMMANDS: RandomCommands = [
  [24, (dice) => [dice.pick(['LPUSH', 'RPUSH']), key(dice), ...elements(dice)]],
  [4, (dice) => [dice.pick(['LPUSHX', 'RPUSHX']), key(dice), ...elements(dice)]],
  [10, (dice) => [dice.pick(['LPOP', 'RPOP']), key(dice), ...some(dice, [count(dice)])]],
  [4, (dice) => ['LMPOP', ...multiPop(dice)]],
  [5, (dice) => ['LMOVE', key(dice), key(dice), side(dice), side(dice)]],
  [2, (dice) => ['RPOPLPUSH', key(dice), key(dice)]],
  [2, (dice) => [dice.pick(['BLPOP', 'BRPOP']), ...keys(dice), timeout(dice)]],
  [2, (dice) => ['BLMPOP', timeout(dice), ...multiPop(dice)]],
  [2, (dice) => ['BLMOVE', key(dice), key(dice), side(dice), side(dice), timeout(dice)]],
  [1, (dice) => ['BRPOPLPUSH', key(dice), key(dice), timeout(dice)]],
  [3, (dice) => ['LLEN', key(dice)]],
  [4, (dice) => ['LINDEX', key(dice), index(dice)]],
  [5, (dice) => ['LRANGE', key(dice), index(dice), index(dice)]],
  [6, (dice) => ['LRANGE', key(dice), '0', '-1']],
  [7, (dice) => ['LPOS', key(dice), element(dice), ...search(dice)]],
  // The index is shortened, because Redis 7.2 truncates it to 32 bits in a small list.
  [4, (dice) => ['LSET', key(dice), index(dice).slice(0, 9), element(dice)]],
  [
    5,
    (dice) => [
      'LINSERT',
      key(dice),
      dice.pick(['BEFORE', 'after', 'AFTER', 'at']),
      element(dice),
      element(dice),
    ],
  ],
  [4, (dice) => ['LTRIM', key(dice), index(dice), index(dice)]],
  [6, (dice) => ['LREM', key(dice), dice.chance(0.3) ? '0' : integer(dice), element(dice)]],
];
