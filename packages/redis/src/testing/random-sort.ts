import type { Dice } from '@dle/common/testing';
import { integer, type RandomCommands, several, some, type Words } from './random-commands.js';

/* These commands have keys of their own, because the patterns need values that fit the elements. */

function source(dice: Dice): string {
  return dice.pick(['list', 'list', 'set', 'set', 'zset', 'zset', 'sorted', 'none', 'w:1', 'h:1']);
}

function element(dice: Dice): string {
  return dice.chance(0.002) ? 'text' : `${dice.between(-5, 30) / (dice.chance(0.1) ? 2 : 1)}`;
}

function elements(dice: Dice): Words {
  return several(dice, () => [element(dice)]);
}

function weight(dice: Dice): string {
  return dice.chance(0.9) ? `${dice.between(-9, 9)}` : dice.pick(['', ' 2', '1e1', 'inf', 'x']);
}

function lookup(dice: Dice): string {
  return dice.pick(['w:*', 'w:*', 'h:*->f', 'h:*->f', 'h:*->g', 'h:*', 'h:*->', 'w:*->f', '*:*']);
}

/**
 * Returns a `SORT` command. It avoids cases with an unspecified order: ties with `BY` and `ALPHA`,
 * and a set that is not sorted.
 */
function sort(dice: Dice, name: string): Words {
  const key = source(dice);
  const store = some(dice, ['STORE', dice.pick(['sorted', 'sorted', 'w:2'])]);
  const unsorted = key === 'set' && store.length === 0 ? [] : ['BY', 'nosort'];
  const order = dice.pick([[], ['ALPHA'], ['BY', lookup(dice)], unsorted]);
  const get = (): Words => ['GET', dice.chance(0.3) ? dice.pick(['#', 'w:1']) : lookup(dice)];
  const limit = ['LIMIT', integer(dice), integer(dice)];
  return [name, key, ...order, ...some(dice, ['DESC'], ['ASC'], limit, get(), get()), ...store];
}

export const SORT_COMMANDS: RandomCommands = [
  [35, (dice) => sort(dice, 'SORT')],
  [10, (dice) => sort(dice, 'SORT_RO')],
  [6, (dice) => ['RPUSH', 'list', ...elements(dice)]],
  [6, (dice) => ['SADD', 'set', ...elements(dice)]],
  [6, (dice) => ['ZADD', 'zset', ...several(dice, () => [`${dice.below(9)}`, element(dice)])]],
  [10, (dice) => ['MSET', ...several(dice, () => [`w:${element(dice)}`, weight(dice)])]],
  [18, (dice) => ['HSET', `h:${element(dice)}`, 'f', weight(dice)]],
  [5, () => ['LRANGE', 'sorted', '0', '-1']],
  [4, (dice) => ['DEL', source(dice)]],
];
