// @module-tag long

import { latin1 } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Page } from '../src/collections/page.js';
import { parseScore } from '../src/commands/sorted-sets/scores.js';
import { printDouble } from '../src/protocol/doubles.js';
import { hasRedis, startRedis } from '../src/test-support/redis-server.js';
import { is70 } from '../src/testing/comparison.js';
import { MemoryKeyspace } from '../src/testing/memory-keyspace.js';
import { SORTED_SET_COMMANDS } from '../src/testing/random-sorted-sets.js';
import { RawClient } from '../src/testing/raw-client.js';
import { words } from './support.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('sorted sets', SORTED_SET_COMMANDS);

test.skipIf(!hasRedis())(
  'scores are read and printed as by Redis (needs redis-server)',
  async () => {
    const redis = await startRedis();
    onTestFinished(redis.stop);
    const client = await RawClient.connect(redis);
    onTestFinished(() => client.close());
    const dice = new Dice(1);
    const digits = (radix: number): string =>
      Array.from({ length: dice.magnitude(40) }, () => dice.below(radix).toString(radix)).join('');
    const texts = Array.from({ length: rounds(500) }, () => [
      `${dice.pick(['', '-', '+'])}${digits(10)}.${digits(10)}e${dice.between(-380, 330)}`,
      `${digits(10)}e${dice.between(-30, 5)}`,
      `0x${digits(16)}.${digits(16)}p${dice.between(-900, 1_100)}`,
      // Often a tie at the 17th digit.
      `${(2 ** 40 + dice.below(1e9)) / 2 ** dice.below(12)}`,
    ]).flat();
    texts.push('-0', '0e999', '0x0p9999', '0x1p-1074', '0x1p-1080', 'INFINITY', 'infinit', '1e5.');
    const replies = await client.send(texts.map((text, at) => words(`ZINCRBY z${at} ${text} m`)));
    const expected = replies.map((reply) => latin1(reply).split('\r\n')[1] || 'NaN');
    const scores = texts.map((text) => parseScore(Buffer.from(text)));
    const printed = scores.map((score) => (Number.isNaN(score) ? 'NaN' : printDouble(score)));
    const numberOf = (text: string): number => Number(text.replace('inf', 'Infinity'));
    expect(printed.map(numberOf)).toEqual(expected.map(numberOf));
    if (await is70(redis)) return;
    expect(printed).toEqual(expected);
  },
);

test.skipIf(!hasRedis())(
  'a score exactly between two decimals is rounded as by Redis (needs redis-server)',
  async () => {
    const redis = await startRedis();
    onTestFinished(redis.stop);
    if (await is70(redis)) return;
    const client = await RawClient.connect(redis);
    onTestFinished(() => client.close());
    const dice = new Dice(1);
    const scores = Array.from({ length: rounds(10_000) }, () => {
      const places = dice.between(2, 17);
      const whole = Math.floor(dice.between(1e8, 1e9) * 10 ** (9 - places)) + dice.below(9);
      return whole + (2 * dice.below(2 ** (places - 1)) + 1) / 2 ** places;
    }).filter((score) => score.toFixed(20).replace(/0+$/, '').length === `${score}`.length + 1);
    expect(scores.length).toBeGreaterThan(1_000);
    const replies = await client.send(scores.map((score, at) => words(`ZINCRBY z ${score} ${at}`)));
    expect(scores.map(printDouble)).toEqual(replies.map((reply) => latin1(reply).split('\r\n')[1]));
  },
);

test.skipIf(!hasRedis())(
  'a score has the digits of Redis also where fewer would do (needs redis-server)',
  async () => {
    const redis = await startRedis();
    onTestFinished(redis.stop);
    if (await is70(redis)) return;
    const client = await RawClient.connect(redis);
    onTestFinished(() => client.close());
    const dice = new Dice(1);
    const share = (): number => (dice.below(2 ** 26) * 2 ** 26 + dice.below(2 ** 26)) / 2 ** 52;
    const scores = Array.from({ length: rounds(5_000) }, () => [
      share() * 10 ** dice.between(-8, 17),
      Number((share() * 10 ** dice.between(-3, 10)).toPrecision(dice.between(1, 16))),
      1.7e9 + dice.below(1e9) / 1e6,
      (1 + share()) * 2 ** dice.between(-1_074, 1_022),
    ]).flat();
    scores.push(7768.599999999999, 0.6749, 8.07e-23, 1e23, Number.MIN_VALUE, Number.MAX_VALUE);
    for (let power = -1_074; power < 1_024; power++) scores.push(2 ** power);
    const replies = await client.send(scores.map((score, at) => words(`ZINCRBY z ${score} ${at}`)));
    const expected = replies.map((reply) => latin1(reply).split('\r\n')[1]);
    expect(scores.filter((score, at) => printDouble(score) !== expected[at])).toEqual([]);
  },
);

/** Returns a function that runs a command, on a set `z` whose member `m7` has the score 7. */
function withMembers(size: number, scoreOf = (at: number) => at): (line: string) => string {
  const keyspace = new MemoryKeyspace(
    () => 0,
    () => {},
    512,
  );
  const run = (line: string): string =>
    latin1(keyspace.run({ commands: [words(line)], isTransaction: false, watches: [] }, 2))
      .replace(/[$*]\d+\r\n/g, '')
      .replaceAll('\r\n', ' ')
      .trim();
  run(`ZADD z ${Array.from({ length: size }, (_, at) => `${scoreOf(at)} m${at}`).join(' ')}`);
  return run;
}

test('a range by member is right if the members rise with their scores', () => {
  const run = withMembers(10);
  expect(run('ZRANGEBYLEX z (m2 [m5')).toBe('m3 m4 m5');
});

test('timestamps and large ids are found by the text that stored them', () => {
  const run = withMembers(1);
  for (const [score, printed] of [
    ['1467787123456', '1467787123456'],
    ['1318516439.85713124', '1.3185164398571312e+9'],
    ['20190509102112650', '20190509102112648'],
    ['107241582127494388', '107241582127494384'],
  ]) {
    run(`ZADD z ${score} job`);
    expect(run(`ZRANGEBYSCORE z ${score} ${score} WITHSCORES`)).toBe(`job ${printed}`);
    expect(run(`ZCOUNT z (${printed} +inf`)).toBe(':0');
  }
});

test('scores have the fewest digits, in the notation of Redis 7.2', () => {
  const texts = `0.1 3.14 -0.001234567 0.000001 1e-7 1.234567e-4 12345.678901 1.23456789012e+4
    4611686018427387904 1e+19 12345678901230000000 1.5e+300 1699999999999997.2 inf -inf`.split(
    /\s+/,
  );
  expect(texts.map((text) => printDouble(parseScore(Buffer.from(text))))).toEqual(texts);
});

test('ZRANK and ZREVRANK give the score too', () => {
  const run = withMembers(10, (at) => at / 2);
  const lines = ['ZRANK z m3', 'ZREVRANK z m3', 'ZRANK z none', 'ZRANK z m3 WITHSCORE'];
  expect(lines.map((line) => run(`${line} withscore`))).toEqual([
    ':3 1.5',
    ':6 1.5',
    '*-1',
    "-ERR wrong number of arguments for 'zrank' command",
  ]);
});

test('-0 is the same score as 0', () => {
  const run = withMembers(1);
  expect(run('ZADD z CH -0 m0 -0 n')).toBe(':1');
  expect(run('ZRANGEBYSCORE z 0 -0 WITHSCORES')).toBe('m0 0 n 0');
});

test('members may be longer than keys and pages', () => {
  const run = withMembers(100);
  const [first, second] = ['a', 'b'].map((end) => 'x'.repeat(100_000) + end);
  expect(run(`ZADD z 50 ${second} 50 ${first}`)).toBe(':2');
  expect(run('ZRANGE z 50 53')).toBe(`m50 ${first} ${second} m51`);
  expect(run(`ZREM z ${first} ${second}`)).toBe(':2');
});

describe('a large sorted set', () => {
  const SIZE = 30_000;

  /** Expects the replies, and that no command reads more than `most` pages. */
  function expectCheap(run: (line: string) => string, most: number, lines: string[][]): void {
    const reads = vi.spyOn(Page, 'read');
    onTestFinished(() => reads.mockRestore());
    for (const [line, reply] of lines) {
      reads.mockClear();
      const actual = run(line!);
      if (reply !== undefined) expect(actual, line).toBe(reply);
      expect(reads.mock.calls.length, line).toBeLessThanOrEqual(most);
    }
  }

  test('needs few pages for a member, an end, a count or an offset', () => {
    expectCheap(withMembers(SIZE), 24, [
      ['ZSCORE z m12345', '12345'],
      ['ZREVRANK z m12345', ':17654'],
      ['ZCOUNT z (10 25000', ':24990'],
      ['ZRANGE z 20000 20001', 'm20000 m20001'],
      ['ZRANGEBYSCORE z 5 +inf LIMIT 20000 2', 'm20005 m20006'],
      ['ZREVRANGEBYSCORE z +inf -inf LIMIT 20000 1', 'm9999'],
      ['ZRANDMEMBER z 3'],
      ['ZINTERCARD 2 z z LIMIT 3', ':3'],
      ['ZADD small 1 m777', ':1'],
      ['ZINTER 2 z small WITHSCORES', 'm777 778'],
      ['ZDIFF 2 small z', ''],
      ['ZINCRBY z 9000 m100', '9100'],
      ['ZADD z 15000.5 new', ':1'],
      ['ZREM z m200', ':1'],
      ['ZPOPMIN z', 'm0 0'],
      ['BZPOPMAX z 0', 'z m29999 29999'],
      ['ZREMRANGEBYSCORE z 500 502', ':3'],
    ]);
  });

  test('needs few pages for a range by member', () => {
    expectCheap(
      withMembers(SIZE, () => 0),
      24,
      [
        ['ZLEXCOUNT z [m1 (m2', ':11111'],
        ['ZRANGEBYLEX z (m20000 + LIMIT 1 1', 'm20002'],
      ],
    );
  });

  test('is trimmed without reading much of what goes, and keeps its expiry', () => {
    expectCheap(withMembers(5 * SIZE), 7_000, [
      ['EXPIRE z 100', ':1'],
      ['ZREMRANGEBYRANK z 2 -3', `:${5 * SIZE - 4}`],
      ['ZRANGE z 0 -1', 'm0 m1 m149998 m149999'],
      ['ZMSCORE z m1 m2', '1 $-1'],
      ['TTL z', ':100'],
    ]);
    expectCheap(withMembers(5_000), 24, [
      ['ZREMRANGEBYSCORE z -inf +inf', ':5000'],
      ['EXISTS z', ':0'],
    ]);
  });
});
