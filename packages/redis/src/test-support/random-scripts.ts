import { Dice } from '@dle/common/testing';
import { sha1 } from '../scripts/sha1.js';
import type { Batch, Scenario } from '../testing/random-commands.js';
import { randomProgram, randomTokens } from './random-lua.js';
import { data, many, number, text } from './random-lua-calls.js';

const SHEBANGS = [
  ...['#!lua\n', '#!lua flags=no-writes\n', '#!lua flags=allow-oom,no-writes\n', '#!lua flags=\n'],
  ...['#!lua flags=x\n', '#!lua x=1\n', '#!js\n'],
];

function command(dice: Dice, isFor70: boolean): string {
  const key = dice.pick(['KEYS[1]', '"a"', '"b"']);
  const given = dice.pick([number, text, () => 'ARGV[1]'])(dice);
  const value = isFor70 ? `tostring(${given})` : given;
  return dice.pick([
    `"set", ${key}, ${value}`,
    `"SET", ${key}, ${value}, "nx", "get"`,
    `"get", ${key}`,
    `"incrby", ${key}, ${value}`,
    `"mget", ${key}, "c"`,
    `"del", ${key}`,
    `"type", ${key}`,
    `"echo", ${value}`,
    dice.pick(['"ping"', '"get"', '"nothing"', '"multi"', '"eval", "", 0', '"get", {}', '']),
    dice.pick(['"select", 99', '"publish", "c", "m"', '"scan", 0, "match", "a", "count", 100']),
  ]);
}

function result(dice: Dice, isFor70: boolean): string {
  return dice.pick([
    data(dice),
    `redis.call(${command(dice, isFor70)})`,
    `redis.pcall(${command(dice, isFor70)})`,
    `{pcall(redis.call, ${command(dice, isFor70)})}`,
    `{${dice.pick(['ok', 'err', 'big_number'])} = ${text(dice)}}`,
    `redis.${dice.pick(['status_reply', 'error_reply', 'sha1hex'])}(${dice.pick([text, number])(dice)})`,
    `{${dice.pick(['map', 'set'])} = {[${text(dice)}] = ${data(dice)}}}`,
    dice.pick([`{double = ${number(dice)}}`, '{verbatim_string = {format = "md", string = "x"}}']),
    dice.pick(['{1, nil, 2}', '{false, type}', 'nil', '{KEYS, ARGV}', 'absent', 'error("x y")']),
    dice.pick(['error({err = "MY own"})', 'redis.setresp(4)', 'redis.log(9, "x")', 'redis.log()']),
  ]);
}

function script(dice: Dice, isFor70: boolean): string {
  const statement = () =>
    dice.pick([
      `redis.pcall(${command(dice, isFor70)})`,
      `redis.call(${command(dice, isFor70)})`,
      'redis.setresp(3)',
    ]);
  const body = `${many(dice, 0, 2, statement, '\n')}\nreturn ${result(dice, isFor70)}`;
  return dice.chance(0.15) ? dice.pick(SHEBANGS) + body : body;
}

/**
 * Returns a scenario of script commands: random programs, scripts that call commands, and invalid
 * source. With `isFor70`, scripts pass no numbers to commands, because Redis 7.0 formats them
 * differently.
 */
export function randomScripts(seed: number, count: number, isFor70 = false): Scenario {
  const dice = new Dice(seed);
  const known: string[] = ['0'.repeat(40), 'short'];
  const kept = (source: string): string => {
    known.push(sha1(Buffer.from(source, 'latin1')));
    return source;
  };
  const inputs = () => [dice.pick(['1', '1', '1', '1', '0', '2', '3', '-1', 'x']), 'a', '5'];
  const next = () =>
    dice.weighted<() => string[]>([
      [6, () => ['EVAL', randomProgram(dice), '0']],
      [
        6,
        () => [
          'EVAL',
          `return {type(loadstring(ARGV[1])), select(2, loadstring(ARGV[1]))}`,
          '0',
          randomTokens(dice),
        ],
      ],
      [12, () => ['EVAL', kept(script(dice, isFor70)), ...inputs()]],
      // Unlike in Redis, `EVAL_RO` does not store its script, so these scripts are made to differ
      // from all others.
      [3, () => ['EVAL_RO', `${script(dice, isFor70)} -- read`, ...inputs()]],
      [
        3,
        () => [
          dice.pick(['EVALSHA', 'EVALSHA_RO']),
          dice.pick(known.slice(2)) ?? known[0]!,
          ...inputs(),
        ],
      ],
      [1, () => ['SCRIPT', 'LOAD', kept(dice.pick([script, randomTokens])(dice, isFor70))]],
      [1, () => ['SCRIPT', 'EXISTS', dice.pick(known), dice.pick(known)]],
      [1, () => ['SCRIPT', ...dice.pick([['FLUSH'], ['FLUSH', 'x'], ['KILL']])]],
      [1, () => [dice.pick(['MULTI', 'EXEC', 'EXEC'])]],
      [2, () => ['MGET', 'a', 'b']],
    ])();
  const batchOf = (words: readonly string[]): Batch => ({
    connection: 0,
    commands: [words.map((word) => Buffer.from(word, 'latin1'))],
  });
  const batches = [['SCRIPT', 'FLUSH'], ...Array.from({ length: count }, next)].map(batchOf);
  return { protocol: dice.pick([2, 3]), connections: 1, batches };
}
