import type { Dice } from '@dle/common/testing';
import { integer, key, type RandomCommands, some, value, type Words } from './random-commands.js';

/*
 * Nearly all ids have the millisecond 5, so that commands find the entries of other commands. The
 * id `*` depends on the clock, and a trim with `~` on the internal layout of the server, so other
 * tests cover those.
 */

const MAX = '18446744073709551615';
const ODD_IDS = [
  ...['0', '0-0', '0-1', '4', '5', '6', '005-01', '+5', '-', '+', '$', '>', '(', '(-', '(0-0'],
  ...['', 'x', '5-', '-5', '5-1-1', '5-x', '5.0', '18446744073709551616', `5-${MAX}0`],
];
/**
 * The largest id of millisecond 5 is left out, because Redis then gives varying errors for the next
 * `5-*`.
 */
const HUGE_IDS = [`6-${MAX}`, '5-255', '5-9007199254740993', '4294967296-*', `${MAX}-${MAX}`];

type Pick = (dice: Dice) => string;

function id(dice: Dice): string {
  if (dice.chance(0.9)) return `5-${dice.magnitude(80) - 1}`;
  return dice.pick(dice.chance(0.95) ? ODD_IDS : HUGE_IDS);
}

function ids(dice: Dice): Words {
  return Array.from({ length: dice.magnitude(12) }, () => id(dice));
}

function bound(dice: Dice, end: string): string {
  return dice.chance(0.4) ? end : `${dice.chance(0.3) ? '(' : ''}${id(dice)}`;
}

function count(dice: Dice): string {
  return dice.chance(0.9) ? `${dice.magnitude(20)}` : dice.pick(['0', '-1', 'x', '1000']);
}

function group(dice: Dice): string {
  return dice.chance(0.7) ? 'g' : dice.pick(['gg', '', 'ü \0']);
}

function consumer(dice: Dice): string {
  return dice.pick(['ann', 'ann', 'an', 'b 1', '', 'c'.repeat(130)]);
}

/**
 * Returns a minimum idle time. Entries are idle for a few milliseconds or for a multiple of a
 * million, so the duration of the test does not matter.
 */
function idle(dice: Dice): string {
  return dice.pick(['0', '0', '0', '-1', '500000', '1500000', 'x']);
}

function trim(dice: Dice): Words {
  const length = dice.chance(0.9) ? `${dice.between(0, 120)}` : integer(dice);
  const [name, threshold] = dice.chance(0.6) ? ['MAXLEN', length] : ['minid', id(dice)];
  const wrong = dice.chance(0.1) ? some(dice, ['LIMIT', count(dice)], ['MAXLEN', '9']) : [];
  return [name, ...some(dice, ['=']), threshold, ...wrong];
}

function add(dice: Dice, stream: Pick): Words {
  const options = dice.chance(0.3) ? some(dice, ['NOMKSTREAM'], trim(dice), ['LIMIT', '0']) : [];
  const fields = Array.from({ length: dice.between(1, 3) }, () => ['f', value(dice)]).flat();
  const next = dice.chance(0.95) ? '5-*' : dice.pick([id(dice), '0-*', '-*', '5-1-*', 'x*']);
  return ['XADD', stream(dice), ...options, next, ...fields];
}

function read(dice: Dice, stream: Pick, usual: Pick): Words {
  const names = Array.from({ length: dice.magnitude(3) }, () => stream(dice));
  const block = ['BLOCK', dice.pick(['1', '1', '-1', '0.5', '9223372036854775808'])];
  return [
    ...(dice.chance(0.7) ? ['COUNT', count(dice)] : []),
    ...(dice.chance(0.02) ? block : []),
    ...(dice.chance(0.1) ? some(dice, ['NOACK'], ['NOACK'], ['GROUP', 'g', 'ann']) : []),
    'STREAMS',
    ...names,
    ...names.map(() => (dice.chance(0.7) ? usual(dice) : id(dice))),
  ];
}

function groupOptions(dice: Dice): Words {
  const start = dice.pick(['0', '0', '$', id(dice)]);
  const read = ['ENTRIESREAD', dice.pick(['0', '3', '-1', '-2', 'x'])];
  return [start, ...some(dice, ['MKSTREAM'], read), ...(dice.chance(0.05) ? read : [])];
}

function claimOptions(dice: Dice): Words {
  const time = dice.pick([
    ['IDLE', dice.pick(['1000000', '2000000', '-5', 'x'])],
    ['TIME', dice.pick(['1000', '-5', '9000000000000', 'x'])],
  ]);
  const last = dice.chance(0.3) ? [['LASTID', id(dice)]] : [];
  return some(dice, time, time, ['FORCE'], ['JUSTID'], ['RETRYCOUNT', count(dice)], ...last);
}

/** Returns the commands on entries. They abort a transaction with `WATCH` in both servers alike. */
function entryCommands(stream: Pick): RandomCommands {
  const range = (dice: Dice, name: string, from: string, to: string): Words => [
    ...[name, stream(dice), bound(dice, from), bound(dice, to)],
    ...some(dice, ['COUNT', count(dice)], ['COUNT', count(dice)]),
  ];
  return [
    [45, (dice) => add(dice, stream)],
    [1, (dice) => ['XLEN', stream(dice)]],
    [3, (dice) => range(dice, 'XRANGE', '-', '+')],
    [3, (dice) => range(dice, 'XREVRANGE', '+', '-')],
    [2, (dice) => ['XDEL', stream(dice), ...ids(dice).slice(0, 3)]],
    [2, (dice) => ['XTRIM', stream(dice), ...trim(dice)]],
    [3, (dice) => ['XREAD', ...read(dice, stream, id)]],
  ];
}

function groupCommands(stream: Pick): RandomCommands {
  const named = (dice: Dice): Words => [stream(dice), group(dice)];
  const claim = (dice: Dice): Words => [...named(dice), consumer(dice), idle(dice)];
  const member = (dice: Dice): Words => ['GROUP', group(dice), consumer(dice)];
  const facts = (dice: Dice): Words =>
    some(dice, ['ENTRIESADDED', count(dice)], ['MAXDELETEDID', id(dice)]);
  const pending = (dice: Dice): Words => [
    ...some(dice, ['IDLE', idle(dice)]),
    ...[bound(dice, '-'), bound(dice, '+'), count(dice)],
    ...some(dice, [consumer(dice)]),
  ];
  const automatic = (dice: Dice): Words =>
    some(dice, ['COUNT', '1'], ['COUNT', count(dice)], ['JUSTID']);
  return [
    [1, (dice) => ['XSETID', stream(dice), id(dice), ...facts(dice)]],
    [4, (dice) => ['XGROUP', 'CREATE', ...named(dice), ...groupOptions(dice)]],
    [1.5, (dice) => ['XGROUP', 'setid', ...named(dice), ...groupOptions(dice)]],
    [0.5, (dice) => ['XGROUP', 'DESTROY', ...named(dice)]],
    [1, (dice) => ['XGROUP', 'CREATECONSUMER', ...named(dice), consumer(dice)]],
    [1, (dice) => ['XGROUP', 'DELCONSUMER', ...named(dice), consumer(dice)]],
    [0.2, (dice) => [dice.pick(['XGROUP', 'XINFO']), 'x', stream(dice)]],
    [12, (dice) => ['XREADGROUP', ...member(dice), ...read(dice, stream, () => '>')]],
    [3, (dice) => ['XACK', ...named(dice), ...ids(dice)]],
    [2, (dice) => ['XPENDING', ...named(dice)]],
    [3, (dice) => ['XPENDING', ...named(dice), ...pending(dice)]],
    [5, (dice) => ['XCLAIM', ...claim(dice), ...ids(dice), ...claimOptions(dice)]],
    [4, (dice) => ['XAUTOCLAIM', ...claim(dice), bound(dice, '-'), ...automatic(dice)]],
    [1, (dice) => ['XINFO', 'STREAM', stream(dice), ...some(dice, ['COUNT'])]],
    [3, (dice) => ['XINFO', 'STREAM', stream(dice), 'FULL', ...some(dice, ['COUNT', count(dice)])]],
    [3, (dice) => ['XINFO', 'GROUPS', stream(dice)]],
    [1, (dice) => ['XINFO', 'CONSUMERS', ...named(dice)]],
  ];
}

function mostlyOneKey(dice: Dice): string {
  return dice.chance(0.8) ? 'a' : key(dice);
}

export const STREAM_COMMANDS: RandomCommands = [
  ...entryCommands(mostlyOneKey),
  ...groupCommands(mostlyOneKey),
];

/**
 * The stream commands for scenarios with `WATCH`. Commands on consumer groups use a separate key,
 * because `WATCH` in Redis misses their changes.
 */
export const MIXED_STREAM_COMMANDS: RandomCommands = [
  ...entryCommands((dice) => (dice.chance(0.6) ? 'stream' : key(dice))),
  ...groupCommands(() => 'stream'),
];
