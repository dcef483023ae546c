import type { Dice } from '@dle/common/testing';
import {
  float,
  integer,
  key,
  keys,
  member,
  type RandomCommands,
  several,
  some,
  timeout,
  type Words,
  wholeScan,
} from './random-commands.js';

const RARE_SCORES = [
  'inf',
  '+inf',
  '-Infinity',
  '1e308',
  '-1e308',
  '5e-324',
  '1e17',
  '0.00001',
  '9007199254740993',
  '1700000000000000.25',
  '0x1.8p1',
  '+3.',
  '007',
];
const NO_SCORES = ['', 'x', 'nan', '1e999', '1e-999', ' 1', '1 ', '1\0', '(', '0x', '1e', '.'];

/** Ranges by member are defined only for equal scores, so they have keys of their own. */
function lexKey(dice: Dice): string {
  return dice.pick(['lex:1', 'lex:2']);
}

/** Returns a score. It is never -0, which Redis keeps only in large sorted sets. */
function score(dice: Dice): string {
  const text = dice.weighted<() => string>([
    [12, () => `${dice.between(-10, 10)}`],
    [4, () => float(dice)],
    [2, () => `${1_700_000_000_000 + dice.below(50)}`],
    [1, () => dice.pick(RARE_SCORES)],
  ])();
  return Number.isNaN(Number(text.replace(/inf/, 'Infinity'))) || Number(text) === 0 ? '0' : text;
}

function anyScore(dice: Dice): string {
  return dice.chance(0.95) ? score(dice) : dice.pick(NO_SCORES);
}

function scoreRange(dice: Dice): Words {
  return ['-inf', '+inf'].map(
    (end) => `${dice.chance(0.3) ? '(' : ''}${dice.chance(0.3) ? end : anyScore(dice)}`,
  );
}

function lexRange(dice: Dice): Words {
  return ['-', '+'].map((end) => {
    if (dice.chance(0.3)) return dice.chance(0.8) ? end : dice.pick(['-', '+', '', 'a', '+a', '[']);
    return Buffer.concat([Buffer.from(dice.pick(['(', '['])), Buffer.from(member(dice))]);
  });
}

function rankRange(dice: Dice): Words {
  return dice.chance(0.2) ? ['0', '-1'] : [integer(dice), integer(dice)];
}

function limit(dice: Dice): Words {
  return ['LIMIT', dice.chance(0.7) ? `${dice.below(5)}` : integer(dice), integer(dice)];
}

function rangeOptions(dice: Dice): Words {
  const wrong = dice.chance(0.05) ? [dice.pick(['REV', 'BYSCORE', 'LIMIT'])] : [];
  return [...some(dice, ['WITHSCORES'], limit(dice)), ...wrong];
}

/** The arguments of `ZRANGE`. */
function query(dice: Dice): Words {
  const [name, range, ...by] = dice.pick<[string, Words, ...string[]]>([
    [key(dice), rankRange(dice)],
    [key(dice), scoreRange(dice), 'BYSCORE'],
    [lexKey(dice), lexRange(dice), 'BYLEX'],
  ]);
  const ends = dice.chance(0.4) ? [...(by.length > 0 ? range.toReversed() : range), 'REV'] : range;
  return [name, ...ends, ...by, ...rangeOptions(dice)];
}

function countedKeys(dice: Dice, names: readonly string[] = keys(dice)): Words {
  return [dice.chance(0.95) ? `${names.length}` : dice.pick(['0', '-1', '9', 'x']), ...names];
}

/** The inputs of a union or an intersection. */
function weighted(dice: Dice, weights: readonly string[]): Words {
  const names = keys(dice);
  return [
    ...countedKeys(dice, names),
    ...some(
      dice,
      ['WEIGHTS', ...names.map(() => (dice.chance(0.98) ? dice.pick(weights) : 'x'))],
      ['AGGREGATE', dice.pick(['SUM', 'MIN', 'max', 'MIN', 'MAX', 'x'])],
    ),
  ];
}

/** The weights for commands that store their result. None of them can produce -0. */
const STORED_WEIGHTS = ['1', '2', '1.1', 'inf'];
const WEIGHTS = [...STORED_WEIGHTS, '0', '-1', '-0.3'];

function count(dice: Dice): string {
  return dice.chance(0.7) ? `${dice.below(6)}` : integer(dice);
}

function multiPop(dice: Dice): Words {
  const side = dice.pick(['MIN', 'max', 'MIN', 'MAX', 'LEFT']);
  return [...countedKeys(dice), side, ...some(dice, ['COUNT', count(dice)])];
}

function add(dice: Dice): Words {
  const flags = ['NX', 'XX', 'GT', 'lt', 'CH', 'INCR'].filter(() => dice.chance(0.25));
  const pair = (): Words => [anyScore(dice), member(dice)];
  return ['ZADD', key(dice), ...flags, ...pair(), ...some(dice, pair())];
}

function randomMembers(dice: Dice): Words {
  if (dice.chance(0.3)) return [];
  const wrong = dice.pick(['x', '-9223372036854775808', '9223372036854775807']);
  const most = dice.chance(0.9) ? `${dice.between(-20, 200)}` : wrong;
  return [most, ...some(dice, ['WITHSCORES'], ['WITHSCORES'])];
}

export const SORTED_SET_COMMANDS: RandomCommands = [
  [16, (dice) => ['ZADD', key(dice), ...several(dice, () => [score(dice), member(dice)])]],
  [4, (dice) => ['ZADD', lexKey(dice), ...several(dice, () => ['3', member(dice)])]],
  [10, add],
  [4, (dice) => ['ZINCRBY', key(dice), anyScore(dice), member(dice)]],
  [1, (dice) => ['ZINCRBY', key(dice), dice.pick(['inf', '-inf', 'nx']), 'k:1']],
  [1, (dice) => ['SADD', key(dice), ...several(dice, () => [member(dice)])]],
  [4, (dice) => ['ZREM', key(dice), ...several(dice, () => [member(dice)])]],
  [1, (dice) => ['ZCARD', key(dice)]],
  [6, (dice) => [dice.pick(['ZSCORE', 'ZRANK', 'ZREVRANK']), key(dice), member(dice)]],
  [2, (dice) => ['ZMSCORE', key(dice), ...several(dice, () => [member(dice)])]],
  [2, (dice) => ['ZCOUNT', key(dice), ...scoreRange(dice)]],
  [2, (dice) => ['ZLEXCOUNT', lexKey(dice), ...lexRange(dice)]],
  [1, (dice) => ['ZRANGEBYLEX', key(dice), '-', '+']],
  [4, (dice) => ['ZRANGE', key(dice), '0', '-1', 'WITHSCORES']],
  [8, (dice) => ['ZRANGE', ...query(dice)]],
  [3, (dice) => ['ZRANGESTORE', key(dice), ...query(dice)]],
  [2, (dice) => ['ZREVRANGE', key(dice), ...rankRange(dice), ...rangeOptions(dice)]],
  [2, (dice) => ['ZRANGEBYSCORE', key(dice), ...scoreRange(dice), ...rangeOptions(dice)]],
  [
    2,
    (dice) => [
      'ZREVRANGEBYSCORE',
      key(dice),
      ...scoreRange(dice).toReversed(),
      ...rangeOptions(dice),
    ],
  ],
  [2, (dice) => ['ZRANGEBYLEX', lexKey(dice), ...lexRange(dice), ...rangeOptions(dice)]],
  [
    2,
    (dice) => [
      'ZREVRANGEBYLEX',
      lexKey(dice),
      ...lexRange(dice).toReversed(),
      ...rangeOptions(dice),
    ],
  ],
  [2, (dice) => ['ZREMRANGEBYRANK', key(dice), ...rankRange(dice)]],
  [2, (dice) => ['ZREMRANGEBYSCORE', key(dice), ...scoreRange(dice)]],
  [1, (dice) => ['ZREMRANGEBYLEX', lexKey(dice), ...lexRange(dice)]],
  [4, (dice) => [dice.pick(['ZPOPMIN', 'ZPOPMAX']), key(dice), ...some(dice, [count(dice)])]],
  [2, (dice) => [dice.pick(['BZPOPMIN', 'BZPOPMAX']), ...keys(dice), timeout(dice)]],
  [2, (dice) => ['ZMPOP', ...multiPop(dice)]],
  [1, (dice) => ['BZMPOP', timeout(dice), ...multiPop(dice)]],
  [
    5,
    (dice) => [
      dice.pick(['ZUNION', 'ZINTER', 'ZUNION', 'ZINTER', 'ZDIFF']),
      ...weighted(dice, WEIGHTS),
      ...(dice.chance(0.7) ? ['WITHSCORES'] : []),
    ],
  ],
  [
    4,
    (dice) => [
      dice.pick(['ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE']),
      key(dice),
      ...weighted(dice, STORED_WEIGHTS),
    ],
  ],
  [2, (dice) => ['ZINTERCARD', ...countedKeys(dice), ...some(dice, ['LIMIT', count(dice)])]],
  [2, (dice) => ['ZRANDMEMBER', key(dice), ...randomMembers(dice)]],
  [2, (dice) => ['ZSCAN', key(dice), ...wholeScan(dice)]],
];
