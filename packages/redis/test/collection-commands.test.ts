import { latin1 } from '@dle/common/internal';
import { describe, expect, test, vi } from 'vitest';
import { Page } from '../src/collections/page.js';
import { contentOf, splitArray } from '../src/protocol/split-array.js';
import { MemoryKeyspace } from '../src/testing/memory-keyspace.js';

/* What a comparison with redis-server cannot show: costs, chance, cursors and order. */

type Reply = string | Reply[];

function decode(reply: Uint8Array): Reply {
  const items = splitArray(reply);
  if (Array.isArray(items)) return items.map(decode);
  return /^\$\d/.test(latin1(reply.subarray(0, 2)))
    ? latin1(contentOf(reply))
    : latin1(reply).slice(1, -2);
}

class BudgetedKeyspace extends MemoryKeyspace {
  budget = Number.POSITIVE_INFINITY;

  override spend(work: number): void {
    this.budget -= work;
    if (this.budget < 0) throw new Error('out of time');
  }
}

class Store {
  readonly keyspace = new BudgetedKeyspace(
    () => 1_000,
    () => {},
    512,
  );

  run(line: string, more: readonly string[] = []): Reply {
    const words = [...line.split(' '), ...more].map((word) => Buffer.from(word, 'latin1'));
    return decode(this.keyspace.run({ commands: [words], isTransaction: false, watches: [] }, 2));
  }

  /** Sends the command with the words of `size` members. */
  fill(line: string, size: number, wordsOf: (at: number) => string[] = (at) => [`m${at}`]): this {
    for (let first = 0; first < size; first += 10_000) {
      const length = Math.min(size - first, 10_000);
      this.run(line, Array.from({ length }, (_, at) => wordsOf(first + at)).flat());
    }
    return this;
  }

  /** Returns how many pages a command reads or writes, whichever is more. */
  pagesOf(line: string): number {
    const spies = [vi.spyOn(Page, 'read'), vi.spyOn(Page.prototype, 'write')];
    try {
      expect(this.run(line), line).not.toEqual(expect.stringMatching(/^(ERR|WRONGTYPE)/));
      return Math.max(...spies.map(({ mock }) => mock.calls.length));
    } finally {
      for (const spy of spies) spy.mockRestore();
    }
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
  for (const line of lines.split('|')) expect(store.pagesOf(line.trim()), line).toBeLessThan(14);
  for (const line of ['SPOP set', 'SRANDMEMBER set 2', 'HRANDFIELD hash -2']) {
    expect(store.pagesOf(line), line).toBeLessThan(60);
  }
}

test('commands on a few members touch a few pages', () => checkCosts(12_000));
test('they do at a million members too', { tags: 'long' }, () => checkCosts(1_000_000));

test('a trim that leaves little of a list touches only the rest, and keeps the expiry', () => {
  const store = new Store().fill('RPUSH list', 12_000);
  store.run('PEXPIREAT list 5000');
  expect(store.pagesOf('LTRIM list 7000 7002')).toBeLessThan(10);
  expect(store.run('LRANGE list 0 -1')).toEqual(['m7000', 'm7001', 'm7002']);
  expect(store.run('PEXPIRETIME list')).toBe('5000');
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
    for (let picks = 0; picks < SIZE * 20; ) {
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
    for (let cursor = '0'; cursor !== '0' || pages.length === 0; ) {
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
    'int embstr raw intset hashtable hashtable listpack hashtable quicklist -1',
  );
  expect(['REFCOUNT', 'IDLETIME'].map((name) => store.run(`OBJECT ${name} list`))).toEqual([
    '1',
    '0',
  ]);
  expect(store.run('OBJECT ENCODING')).toMatch(/wrong number .* 'object\|encoding'/);
});
