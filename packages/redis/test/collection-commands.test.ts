// @module-tag long

import { Dice } from '@dle/common/testing';
import { describe, expect, test, vi } from 'vitest';
import { Page } from '../src/collections/page.js';
import { type Reply, Store } from './command-store.js';

/* What a comparison with redis-server cannot show: costs, chance, cursors and order. */

/** Returns how many pages a command reads or writes, whichever is more. */
function pagesOf(store: Store, line: string): number {
  const spies = [vi.spyOn(Page, 'read'), vi.spyOn(Page.prototype, 'write')];
  try {
    expect(store.run(line), line).not.toEqual(expect.stringMatching(/^(ERR|WRONGTYPE)/));
    return Math.max(...spies.map(({ mock }) => mock.calls.length));
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

function checkCosts(size: number): void {
  const store = new Store().fill('RPUSH list', size).fill('SADD set', size).fill('SADD few', 2);
  store.fill('HSET hash', size, (at) => [`m${at}`, '1']);
  const lines = `LPUSH list a|RPUSH list z|LPOP list|RPOP list 3|LMOVE list list LEFT RIGHT|
    BRPOP list 0|LMPOP 1 list LEFT|LINDEX list 7777|LSET list 7777 x|LRANGE list 7777 7780|
    LTRIM list 1 -2|LREM list 1 m9|LINSERT list AFTER m8 x|LPOS list m8|HGET hash m7777|HLEN hash|
    HSET hash m7777x 1|HINCRBY hash m7777 1|HDEL hash m7777|HSCAN hash 0|SADD set m7777x|SCARD set|
    SISMEMBER set m7777|SREM set m7777|SMOVE set few m7778|SSCAN set 0|SINTER set few|SDIFF few set|
    SINTERCARD 2 set set LIMIT 3|OBJECT ENCODING set|OBJECT ENCODING hash|LLEN list|
    SORT list BY nosort LIMIT 7777 3`;
  for (const line of lines.split('|')) expect(pagesOf(store, line.trim()), line).toBeLessThan(14);
  for (const line of ['SPOP set', 'SRANDMEMBER set 2', 'HRANDFIELD hash -2']) {
    expect(pagesOf(store, line), line).toBeLessThan(60);
  }
}

test('commands on a few members touch a few pages', () => checkCosts(12_000));
test('they do at a million members too', { tags: 'release' }, () => checkCosts(1_000_000));

test('a trim that leaves little of a list reads little, and keeps the expiry', () => {
  const store = new Store(64).fill('RPUSH list', 200_000);
  store.run('PEXPIREAT list 5000');
  expect(pagesOf(store, 'LTRIM list 7000 7002')).toBeLessThan(10_000);
  expect(store.run('LRANGE list 0 -1')).toEqual(['m7000', 'm7001', 'm7002']);
  expect(store.run('PEXPIRETIME list')).toBe('5000');
});

test.each(['LTRIM list 0 999', 'XTRIM stream MAXLEN 1000'])(
  '%s does not copy what stays',
  (line) => {
    const store = new Store().fill('RPUSH list', 20_000, () => ['x'.repeat(500)]);
    store.run(
      Array(20_000)
        .fill(`XADD stream * f ${'x'.repeat(480)}`)
        .join('|'),
    );
    const writes = vi.spyOn(Page.prototype, 'write');
    store.run(line);
    expect(writes.mock.calls.length).toBeLessThan(10);
    writes.mockRestore();
  },
);

describe('commands on many members agree with a plain model', () => {
  const SIZE = 6_000;
  const memberOf = (at: number): string => (at % 3 === 0 ? `${at - 99}` : `member:of:a:set:${at}`);
  const scoreOf = (at: number): number => (((at * 7_919) % 1_001) - 500) / 4;
  const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b));
  const ranked = (pairs: [string, number][]): string[] =>
    pairs.sort((a, b) => a[1] - b[1] || compare(a[0], b[0])).flatMap(([m, s]) => [m, `${s}`]);
  const all = Array.from({ length: SIZE }, (_, at): [string, number] => [
    memberOf(at),
    scoreOf(at),
  ]);
  const filled = (): Store =>
    new Store(64)
      .fill('ZADD z', SIZE, (at) => [`${scoreOf(at)}`, memberOf(at)])
      .fill('SADD s', SIZE / 2, (at) => [memberOf(2 * at)]);

  function expectSortedSet(store: Store, key: string, expected: string[]): void {
    expect(store.run(`ZRANGE ${key} 0 -1 WITHSCORES`)).toEqual(expected);
    const members = expected.filter((_, at) => at % 2 === 0);
    expect(store.run(`ZMSCORE ${key}`, members)).toEqual(expected.filter((_, at) => at % 2 === 1));
    // This reads the other tree.
    expect(store.run(`ZINTERCARD 1 ${key}`)).toBe(`${members.length}`);
  }

  test('stores', () => {
    const store = filled();
    store.run('ZUNIONSTORE u 2 z s|ZINTERSTORE i 2 s z|ZDIFFSTORE d 2 z s|ZRANGESTORE r z 9 -9');
    const sums = all.map(([member, score], at): [string, number] => [member, score + 1 - (at % 2)]);
    expectSortedSet(store, 'i', ranked(sums.filter((_, at) => at % 2 === 0)));
    expectSortedSet(store, 'd', ranked(all.filter((_, at) => at % 2 === 1)));
    expectSortedSet(store, 'u', ranked(sums));
    expectSortedSet(store, 'r', ranked([...all]).slice(18, -16));
  });

  test.each([100, 300, 3_000, 5_900])('the removal of %i members of a sorted set', (count) => {
    const store = filled();
    store.run(`ZREMRANGEBYRANK z 40 ${39 + count}`);
    expectSortedSet(store, 'z', ranked([...all]).toSpliced(80, 2 * count));
  });

  test.each([
    ['ZADD k', 'ZREM k', 'ZRANGE k 0 -1 WITHSCORES|ZINTER 1 k|ZCOUNT k 3 40'],
    ['ZADD k GT CH', 'ZREM k', 'ZRANGE k 0 -1 WITHSCORES|ZINTER 1 k|ZCOUNT k 3 40'],
    ['HSET k', 'HDEL k', 'HGETALL k|HLEN k'],
    ['SADD k', 'SREM k', 'SMEMBERS k|SCARD k'],
  ])('%s and %s do the same as for one member at a time', (add, remove, reads) => {
    const dice = new Dice(1);
    const [bulk, single] = [new Store(64), new Store(64)];
    const pair = (): string[] => {
      const [member, number] = [memberOf(dice.below(2_000)), `${dice.magnitude(1e6)}`];
      return { Z: [number, member], H: [member, number], S: [member] }[add[0]!]!;
    };
    for (let round = 0; round < 6; round++) {
      const line = round % 3 === 2 ? remove : add;
      const wordsOf = line === add ? pair : () => [memberOf(dice.below(2_000))];
      const groups = Array.from({ length: 1_500 }, wordsOf);
      const each = single.run(groups.map((words) => `${line} ${words.join(' ')}`).join('|'));
      const sum = (each as string[]).reduce((total, reply) => total + Number(reply), 0);
      expect(bulk.run(line, groups.flat())).toBe(`${sum}`);
      expect(bulk.run(reads)).toEqual(single.run(reads));
    }
  });

  test('SORT', () => {
    const store = filled().fill('RPUSH l', SIZE, (at) => [`${scoreOf(at)}${at % 2 ? 'e0' : ''}`]);
    expect(store.run('SORT z ALPHA DESC')).toEqual(
      all
        .map(([m]) => m)
        .sort()
        .reverse(),
    );
    const elements = store.run('LRANGE l 0 -1') as string[];
    elements.sort((a, b) => Number(a) - Number(b) || compare(a, b));
    expect(store.run('SORT l STORE l|LRANGE l 0 -1')).toEqual([`${SIZE}`, elements]);
  });
});

test('a huge number of picks ends with the time budget, or is refused at once', () => {
  const store = new Store().fill('SADD set', 2);
  store.keyspace.budget = 1_000_000;
  expect(() => store.run('SRANDMEMBER set -9223372036854775807')).toThrow(/at most \d+ random/);
  expect(() => store.run('SRANDMEMBER set -8000000')).toThrow('out of time');
});

test('a set returns integers in numeric order', () => {
  const integers = [
    '-9223372036854775808',
    '-100',
    '-19',
    '-12',
    '-1',
    '0',
    '2',
    '10',
    '9223372036854775807',
  ];
  const store = new Store();
  store.run('SADD a', integers.toSorted());
  store.run('SADD b 10 -1 2');
  for (const line of ['SMEMBERS a', 'SUNION b a', 'SDIFF a none', 'SORT a BY nosort']) {
    expect(store.run(line), line).toEqual(integers);
  }
  expect(store.run('SINTER a b')).toEqual(['-1', '2', '10']);
  expect(store.run('SSCAN a 0 COUNT 1')).toEqual(['0', integers]);
});

describe('random members', () => {
  // Members that are added in order leave a short last leaf, which a random path would favour.
  const SIZE = 250;
  const filled = (): Store => new Store().fill('SADD set', SIZE, (at) => [`${1_000 + at}`]);

  test.each([
    'SRANDMEMBER set',
    'SRANDMEMBER set 5',
    'SRANDMEMBER set 100',
    'SRANDMEMBER set -100',
  ])('%s gives each member the same chance', (line) => {
    const store = filled();
    const counts = new Map<Reply, number>();
    for (let picks = 0; picks < SIZE * 20;) {
      for (const member of [store.run(line)].flat()) {
        counts.set(member, (counts.get(member) ?? 0) + 1);
        picks++;
      }
    }
    expect(counts.size).toBe(SIZE);
    const chiSquare = [...counts.values()].reduce((sum, count) => sum + (count - 20) ** 2 / 20, 0);
    expect(chiSquare).toBeLessThan(SIZE * 1.3);
  });

  test('SPOP returns each member once, and then deletes the key', () => {
    const store = filled();
    const members = store.run('SMEMBERS set');
    const popped = ['', ' 5', ' 200', ' 43', ''].flatMap((count) => store.run(`SPOP set${count}`));
    expect(popped.sort()).toEqual(members);
    expect(store.run('EXISTS set')).toBe('0');
  });

  test('HRANDFIELD returns different fields with their own values', () => {
    const store = new Store().fill('HSET hash', SIZE, (at) => [`f${at}`, `v${at}`]);
    for (const count of [7, 200]) {
      const reply = store.run(`HRANDFIELD hash ${count} WITHVALUES`) as string[];
      const fields = reply.filter((_, at) => at % 2 === 0);
      expect(new Set(fields).size).toBe(count);
      expect(reply).toEqual(fields.flatMap((field) => [field, field.replace('f', 'v')]));
    }
  });
});

describe('scans', () => {
  function pagesOfScan(store: Store, line: (cursor: string) => string): string[][] {
    const pages: string[][] = [];
    for (let cursor = '0'; cursor !== '0' || pages.length === 0;) {
      const [next, members] = store.run(line(cursor)) as [string, string[]];
      pages.push(members);
      cursor = next;
    }
    return pages;
  }

  test('SSCAN returns the matching members, a leaf at a time', () => {
    const store = new Store().fill('SADD set', 1_000, (at) => [`${at}`]);
    const pages = pagesOfScan(store, (cursor) => `SSCAN set ${cursor} MATCH *7`);
    expect(pages.length).toBeGreaterThan(10);
    expect(pages.flat()).toEqual(Array.from({ length: 100 }, (_, at) => `${at * 10 + 7}`));
  });

  test('HSCAN ignores COUNT only for a hash with few and short members, as Redis does', () => {
    const pagesWith = (length: number): number[] => {
      const store = new Store().fill('HSET hash', 72, (at) => [`${at}`.padEnd(length, '.'), 'v']);
      const pages = pagesOfScan(store, (cursor) => `HSCAN hash ${cursor} COUNT 50`);
      return pages.map((page) => page.length / 2);
    };
    expect(pagesWith(64)).toEqual([72]);
    const [first, second] = pagesWith(65);
    expect(first).toBeGreaterThanOrEqual(50);
    expect(second).toBe(72 - first!);
  });

  test('HSCAN divides a few huge values among several replies', () => {
    const store = new Store().fill('HSET hash', 4, (at) => [`f${at}`, 'x'.repeat(600_000)]);
    const pages = pagesOfScan(store, (cursor) => `HSCAN hash ${cursor} COUNT 1000`);
    expect(pages.map(({ length }) => length)).toEqual([4, 4]);
  });

  test('the time budget ends a match in the middle of a huge member', () => {
    const store = new Store().fill('SADD set', 1, () => ['a'.repeat(900_000)]);
    store.keyspace.budget = 20_000_000;
    expect(() => store.run(`SSCAN set 0 MATCH *${'?'.repeat(8_000)}b`)).toThrow('out of time');
    expect(store.keyspace.budget).toBeGreaterThan(-5_000_000);
  });
});

test('RANDOMKEY returns different keys at the same time, as a script sees it', () => {
  const store = new Store().fill('MSET', 3, (at) => [`k${at}`, '']);
  const keys = new Set(Array.from({ length: 50 }, () => store.run('RANDOMKEY')));
  expect(keys).toEqual(new Set(['k0', 'k1', 'k2']));
});

test('OBJECT names the encodings that Redis would use', () => {
  const store = new Store().fill('SADD large', 513, (at) => [`${at}`]);
  const lines = [
    'MSET int 12 text ab',
    `SET raw ${'x'.repeat(45)}`,
    'SADD ints 1 -2',
    'SADD mixed 1 a',
    'HSET hash a b',
    `HSET wide a ${'x'.repeat(65)}`,
    'RPUSH list a',
  ];
  for (const line of lines) store.run(line);
  const keys = 'int text raw ints mixed large hash wide list none'.split(' ');
  expect(keys.map((key) => store.run(`OBJECT ENCODING ${key}`)).join(' ')).toBe(
    'int embstr raw intset listpack hashtable listpack hashtable listpack -1',
  );
  expect(['REFCOUNT', 'IDLETIME'].map((name) => store.run(`OBJECT ${name} list`))).toEqual([
    '1',
    '0',
  ]);
  expect(store.run('OBJECT ENCODING')).toMatch(/wrong number .* 'object\|encoding'/);
});
