import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { expect, test } from 'vitest';
import { cursorAtLeaf, positionIn } from '../src/commands/member-cursors.js';
import { Store } from './command-store.js';

interface Type {
  readonly scan: string;
  readonly add: string;
  readonly remove: string;
  readonly wordsOf: (member: string, stays: boolean) => string[];
  /** Commands that replace or trim `k`, and leave the members that stay. */
  readonly changes: readonly string[];
}

const MOVES = ['COPY k t REPLACE|RENAME t k', 'RENAME k t|COPY t k|DEL t'];
const TYPES: readonly Type[] = [
  { scan: 'HSCAN', add: 'HSET', remove: 'HDEL', wordsOf: (field) => [field, 'v'], changes: MOVES },
  {
    scan: 'SSCAN',
    add: 'SADD',
    remove: 'SREM',
    wordsOf: (member) => [member],
    changes: [...MOVES, 'SUNIONSTORE k k', 'SDIFFSTORE k k none', 'SINTERSTORE k k k'],
  },
  {
    scan: 'ZSCAN',
    add: 'ZADD',
    remove: 'ZREM',
    wordsOf: (member, stays) => [stays ? '1' : '0', member],
    changes: [
      ...MOVES,
      'ZUNIONSTORE k 1 k',
      'ZRANGESTORE k k 1 1 BYSCORE',
      'ZREMRANGEBYSCORE k 0 0',
    ],
  },
];

/** Returns the replies of a scan of `k`. Its cursors pass through a double. */
function scan(store: Store, name: string, count: number, between: () => void): string[][] {
  const pages: string[][] = [];
  for (let cursor = 0; ; between()) {
    const [next, items] = store.run(`${name} k ${cursor} COUNT ${count}`) as [string, string[]];
    pages.push(name === 'SSCAN' ? items : items.filter((_, at) => at % 2 === 0));
    cursor = Number(next);
    if (cursor === 0) return pages;
    expect(Number.isSafeInteger(cursor) && pages.length < 2_000).toBe(true);
  }
}

const SEEDS = testSeeds(rounds(24), 0);

test.each(SEEDS)('a scan ends, with every member that stays (seed %i)', (seed) => {
  const dice = new Dice(seed);
  const type = TYPES[seed % TYPES.length]!;
  const store = new Store(dice.pick([64, 512]));
  const prefix = dice.pick(['', 'a:long:prefix:that:all:members:share:']);
  const names = (count: number, end: string): string[] =>
    Array.from({ length: count }, () => `${prefix}${dice.below(1e6)}${end}`);
  const staying = new Set(names(dice.between(100, 1_200), ''));
  const stayingWords = [...staying].flatMap((member) => type.wordsOf(member, true));
  let others: string[] = [];
  const newOthers = (most: number): string[] => {
    const added = names(dice.between(1, most), '+');
    others = [...others, ...added];
    return added.flatMap((member) => type.wordsOf(member, false));
  };
  store.run(`${type.add} k`, [...newOthers(2_000), ...stayingWords]);
  const chance = dice.pick([0.05, 0.3, 1]);
  const pages = scan(store, type.scan, dice.pick([10, 50]), () => {
    if (!dice.chance(chance)) return;
    dice.pick([
      () => store.run(dice.pick(type.changes)),
      () => store.run(`${type.add} k`, newOthers(20)),
      () => store.run(`${type.remove} k none`, others.splice(0, dice.magnitude(2_000))),
      () => store.run(`DEL k|${type.add} k`, [...newOthers(600), ...stayingWords]),
    ])();
  });
  for (const member of pages.flat()) staying.delete(member);
  expect([...staying]).toEqual([]);
});

test('a scan ends after few calls if the set is another one at each of them', () => {
  const store = new Store();
  const staying = Array.from({ length: 1_000 }, (_, at) => `${at}:stays`);
  let round = 0;
  const replace = (): void => {
    round++;
    store.run('DEL k|SADD k', staying);
    store.fill('SADD k', 4_000, (at) => [`${at % 1_000}:${round}${at}`.repeat(1 + (round % 3))]);
  };
  replace();
  const pages = scan(store, 'SSCAN', 10, replace);
  expect(pages.length).toBeLessThan(15);
  expect(Math.max(...pages.map(({ length }) => length))).toBeLessThan(1_500);
  expect(new Set(pages.flat().filter((member) => member.endsWith('stays'))).size).toBe(1_000);
});

test.each(TYPES)('$scan repeats nothing if its client deletes what it gets', (type) => {
  const store = new Store().fill(`${type.add} k`, 5_000, (at) => type.wordsOf(`m${at}`, true));
  const sizes: number[] = [];
  let cursor = '0';
  do {
    const [next, items] = store.run(`${type.scan} k ${cursor} COUNT 100`) as [string, string[]];
    sizes.push(Number(store.run(`${type.remove} k`, items)));
    cursor = next;
  } while (cursor !== '0');
  expect(Math.max(...sizes)).toBeLessThan(250);
  expect(store.run('EXISTS k')).toBe('0');
});

test('a scan repeats nothing while members are only added, or the set is copied onto itself', () => {
  const store = new Store().fill('SADD k', 3_000);
  let added = 0;
  const members = scan(store, 'SSCAN', 20, () => {
    store.run(`SADD k m${(added++ * 37) % 3_000}+|${MOVES[0]}`);
  }).flat();
  expect(new Set(members).size).toBe(members.length);
});

test.each([1, 2 ** 25 - 1, 2 ** 25, 2 ** 40])('the cursor for the leaf %i is a double', (leaf) => {
  const cursor = cursorAtLeaf(leaf, 'key', 3);
  expect(Number.isSafeInteger(cursor)).toBe(true);
  expect(positionIn(Buffer.from(`${cursor}`))).toMatchObject({ leaf, restarts: 3 });
});

test('a small cursor begins the scan again', () => {
  const store = new Store().fill('SADD k', 3_000);
  for (const cursor of [4, 14, 77])
    expect(store.run(`SSCAN k ${cursor}`)).toEqual(store.run('SSCAN k 0'));
});
