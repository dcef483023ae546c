import { Dice } from '@dle/common/testing';
import type { Command, Protocol } from '../backend.js';

/** Commands that one of several connections sends at once. */
export interface Batch {
  readonly connection: number;
  readonly commands: readonly Command[];
}

/** What clients do, one batch after the other. */
export interface Scenario {
  /** Whether all collections are so small that the order of their members must be equal. */
  readonly comparesOrder?: boolean;
  readonly protocol: Protocol;
  readonly connections: number;
  readonly batches: readonly Batch[];
  /** Whether the key-space events must be equal too. */
  readonly comparesEvents?: boolean;
}

export type Words = readonly (string | Uint8Array)[];
/** Generators of commands, each with its weight. */
export type RandomCommands = readonly (readonly [weight: number, make: (dice: Dice) => Words])[];

const KEYS = ['a', 'b', 'c', 'k:1', 'k:2', 'k*?[x]', 'ü\n\0'];
const INTEGERS = [
  '0',
  '1',
  '-1',
  '7',
  '-12',
  '999999999999999',
  '-1000000000000000',
  '9007199254740993',
  '9223372036854775807',
  '-9223372036854775808',
  '9223372036854775808',
];
const NO_INTEGERS = ['01', '+1', '-0', ' 1', '1 ', '', '1.5', 'abc', '1e3', '--1'];
const FLOATS = ['0.1', '0.2', '-1.5', '1e3', '1234.1', '.5', '3.', 'inf', '-1e-20', '1e30', 'nan'];
/** A long text, so that replies are unlikely to be equal by chance. */
const LONG = 'x'.repeat(300);

/** Returns a random scenario. The same seed always gives the same one. */
export function randomScenario(
  seed: number,
  commandCount: number,
  table: RandomCommands = STRING_COMMANDS,
): Scenario {
  const dice = new Dice(seed);
  const connections = dice.chance(0.5) ? 1 : dice.between(2, 4);
  const batches: Batch[] = [];
  for (let count = 0; count < commandCount;) {
    const commands = Array.from({ length: dice.magnitude(16) }, () => randomCommand(dice, table));
    batches.push({ connection: dice.below(connections), commands });
    count += commands.length;
  }
  return { protocol: dice.pick([2, 3] as const), connections, batches };
}

function randomCommand(dice: Dice, table: RandomCommands): Command {
  const words = [...dice.weighted(table)(dice)];
  if (dice.chance(0.02)) words.push(dice.pick(['x', '1', 'NX', '']));
  // Without its count, `SPOP` would take different members at two servers.
  if (dice.chance(0.01) && words[0] !== 'SPOP') words.pop();
  const [name, ...others] = words;
  const called = dice.chance(0.2) ? String(name).toLowerCase() : String(name);
  return [called === '' ? 'GET' : called, ...others].map((word) => Buffer.from(word));
}

export function key(dice: Dice): string {
  return dice.pick(KEYS);
}

export function keys(dice: Dice): string[] {
  return Array.from({ length: dice.between(1, 4) }, () => key(dice));
}

export function integer(dice: Dice): string {
  if (dice.chance(0.5)) return `${dice.between(-20, 20)}`;
  return dice.chance(0.9) ? dice.pick(INTEGERS) : dice.pick(NO_INTEGERS);
}

export function float(dice: Dice): string {
  if (dice.chance(0.3)) return dice.pick(FLOATS);
  return `${(dice.between(-1_000_000, 1_000_000) / 10 ** dice.below(7)).toFixed(dice.below(8))}`;
}

export function value(dice: Dice): string | Uint8Array {
  return dice.weighted<() => string | Uint8Array>([
    [4, () => integer(dice)],
    [2, () => float(dice)],
    [2, () => `value ${dice.below(100)}`],
    [1, () => ''],
    [1, () => LONG],
    [1, () => Buffer.from([13, 10, dice.below(256), 0, 255])],
  ])();
}

/**
 * An option for the expiry of a key. The relative times are so far apart that the time which a test
 * takes makes no difference.
 */
function expiry(dice: Dice): string[] {
  const hundreds = dice.between(1, 100_000);
  return dice.weighted([
    [4, ['EX', `${hundreds}00`]],
    [4, ['PX', `${hundreds}00000`]],
    [2, ['EXAT', `${4_000_000_000 + dice.below(3)}`]],
    [2, ['PXAT', `${4_000_000_000_000 + dice.below(3)}`]],
    [1, ['EXAT', '1']],
    [1, ['PXAT', '1000']],
    [1, [dice.pick(['EX', 'PX', 'EXAT', 'PXAT']), dice.pick(['0', '-1', ...NO_INTEGERS])]],
    [1, [dice.pick(['EX', 'EXAT']), '9223372036854775807']],
  ]);
}

export function some(dice: Dice, ...choices: readonly Words[]): Words {
  return choices.filter(() => dice.chance(0.25)).flat();
}

function setOptions(dice: Dice): Words {
  return some(dice, [dice.pick(['NX', 'XX'])], ['GET'], ['KEEPTTL'], expiry(dice), expiry(dice));
}

/**
 * Returns `EXPIRE` or a similar command. Its times are so far apart that the duration of the test
 * does not matter.
 */
function expire(dice: Dice): Words {
  const hundreds = dice.between(1, 100_000);
  const [name, time] = dice.weighted([
    [3, ['EXPIRE', `${hundreds}00`]],
    [3, ['PEXPIRE', `${hundreds}00000`]],
    [3, ['EXPIREAT', `${4_000_000_000 + dice.below(3)}`]],
    [3, ['PEXPIREAT', `${4_000_000_000_000 + dice.below(3)}`]],
    [2, [dice.pick(['EXPIRE', 'PEXPIRE', 'EXPIREAT', 'PEXPIREAT']), dice.pick(['0', '-1', '1x'])]],
    [1, [dice.pick(['EXPIRE', 'EXPIREAT']), '9223372036854775807']],
  ]);
  return [name!, key(dice), time!, ...some(dice, ['NX'], ['XX'], ['GT'], ['LT'], ['ZZ'])];
}

/**
 * Commands to mix with those of one type, whose weights add up to about 100. They make keys of
 * another type, set expiries, move keys and run transactions.
 */
export const COMPANION_COMMANDS: RandomCommands = [
  [0.5, (dice) => ['SET', key(dice), value(dice)]],
  [0.5, (dice) => ['GET', key(dice)]],
  [2, (dice) => ['DEL', key(dice)]],
  [1, (dice) => ['TYPE', key(dice)]],
  [1, (dice) => ['RENAME', key(dice), key(dice)]],
  [1, (dice) => ['COPY', key(dice), key(dice), 'REPLACE']],
  [2, (dice) => ['EXPIREAT', key(dice), '4000000000']],
  [3, (dice) => ['EXPIRETIME', key(dice)]],
  [1, () => ['MULTI']],
  [3, () => ['EXEC']],
];

/** Commands on strings, and on keys of any type. */
export const STRING_COMMANDS: RandomCommands = [
  [8, (dice) => ['GET', key(dice)]],
  [5, (dice) => ['SET', key(dice), value(dice)]],
  [8, (dice) => ['SET', key(dice), value(dice), ...setOptions(dice)]],
  [3, (dice) => ['SETNX', key(dice), value(dice)]],
  [2, (dice) => ['SETEX', key(dice), expiry(dice)[1]!, value(dice)]],
  [2, (dice) => ['PSETEX', key(dice), `${dice.between(0, 9_999)}00000`, value(dice)]],
  [3, (dice) => ['GETSET', key(dice), value(dice)]],
  [3, (dice) => ['GETDEL', key(dice)]],
  [4, (dice) => ['GETEX', key(dice), ...some(dice, expiry(dice), ['PERSIST'])]],
  [3, (dice) => ['MGET', ...keys(dice)]],
  [3, (dice) => ['MSET', ...keys(dice).flatMap((one) => [one, value(dice)])]],
  [3, (dice) => ['MSETNX', ...keys(dice).flatMap((one) => [one, value(dice)])]],
  [4, (dice) => ['APPEND', key(dice), value(dice)]],
  [2, (dice) => ['STRLEN', key(dice)]],
  [4, (dice) => [dice.pick(['GETRANGE', 'SUBSTR']), key(dice), integer(dice), integer(dice)]],
  [4, (dice) => ['SETRANGE', key(dice), `${dice.between(-1, 30)}`, value(dice)]],
  [5, (dice) => [dice.pick(['INCR', 'DECR']), key(dice)]],
  [6, (dice) => [dice.pick(['INCRBY', 'DECRBY']), key(dice), integer(dice)]],
  [5, (dice) => ['INCRBYFLOAT', key(dice), float(dice)]],
  [4, (dice) => [dice.pick(['DEL', 'UNLINK']), ...keys(dice)]],
  [3, (dice) => [dice.pick(['EXISTS', 'TOUCH']), ...keys(dice)]],
  [2, (dice) => ['TYPE', key(dice)]],
  [3, (dice) => [dice.pick(['RENAME', 'RENAMENX']), key(dice), key(dice)]],
  [3, (dice) => ['COPY', key(dice), key(dice), ...some(dice, ['REPLACE'], ['DB', '0'])]],
  [10, expire],
  [3, (dice) => ['PERSIST', key(dice)]],
  [8, (dice) => [dice.pick(['TTL', 'PTTL', 'EXPIRETIME', 'PEXPIRETIME']), key(dice)]],
  [1, (dice) => [dice.pick(['FLUSHALL', 'FLUSHDB']), ...some(dice, ['ASYNC'], ['SYNC'])]],
  [3, (dice) => ['KEYS', pattern(dice)]],
  [3, (dice) => ['SCAN', '0', 'COUNT', '1000', ...some(dice, ['MATCH', pattern(dice)])]],
  [
    1,
    (dice) => [
      'SCAN',
      '0',
      'COUNT',
      '1000',
      ...some(dice, ['COUNT', '0'], ['COUNT', 'x'], ['MATCH'], ['FOO', '1']),
    ],
  ],
  [3, () => ['MULTI']],
  [4, () => ['EXEC']],
  [1, () => ['DISCARD']],
  [3, (dice) => ['WATCH', ...keys(dice)]],
  [1, () => ['UNWATCH']],
  [1, (dice) => ['PING', ...some(dice, [value(dice)])]],
  [1, (dice) => ['ECHO', value(dice)]],
  [1, (dice) => ['SELECT', dice.pick(['0', '0', '0', 'x'])]],
  [1, (dice) => [dice.pick(['FOO', 'GETX', 'S']), key(dice), value(dice)]],
];

function pattern(dice: Dice): string {
  const parts = ['*', '?', 'a', 'k', ':', '[a-k]', '[^a]', '[', ']', '\\', '1', '2', '-', '^', 'b'];
  return Array.from({ length: dice.between(1, 5) }, () => dice.pick(parts)).join('');
}

/** One of some hundred members: texts and integers, and a few that are empty, long or binary. */
export function member(dice: Dice): string | Uint8Array {
  if (dice.chance(0.1)) return value(dice);
  const number = dice.magnitude(300);
  return dice.chance(0.7) ? `k:${number}` : `${number - 20}`;
}

/** Calls `make` a few times, and now and then so often that a tree gets deep. */
export function several(dice: Dice, make: () => Words): Words {
  const length = dice.chance(0.2) ? dice.between(20, 150) : dice.between(1, 4);
  return Array.from({ length }, make).flat();
}

/** The timeout of a blocking command: very short, or invalid. */
export function timeout(dice: Dice): string {
  return dice.chance(0.85) ? '0.002' : dice.pick(['-1', 'x', '', 'inf', '1e30', ' 1', 'nan']);
}

/** The cursor and options of `HSCAN`, `SSCAN` or `ZSCAN`, such that one reply has all members. */
export function wholeScan(dice: Dice): Words {
  const wrong = dice.pick([['COUNT', '0'], ['COUNT', 'x'], ['MATCH'], ['TYPE', 'set']]);
  const match = some(dice, ['MATCH', dice.pick(['k:1*', '*2', '?', '[1-5]*', '*'])]);
  return [
    dice.chance(0.95) ? '0' : 'x',
    'COUNT',
    '9999',
    ...match,
    ...(dice.chance(0.1) ? wrong : []),
  ];
}

/**
 * The count for `SRANDMEMBER` and similar commands. It is never a huge negative number, which would
 * ask for a huge reply.
 */
export function pickCount(dice: Dice): string {
  if (dice.chance(0.1)) return dice.pick(['x', '', '9223372036854775807', '-9223372036854775808']);
  return `${dice.pick([1, -1]) * (dice.magnitude(200) - 1)}`;
}
