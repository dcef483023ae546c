import { afterEach, expect, test, vi } from 'vitest';
import { Cursor } from '../src/collections/cursor.js';
import { Page } from '../src/collections/page.js';
import { Store } from './command-store.js';

afterEach(() => vi.restoreAllMocks());

function filled(size: number): Store {
  const store = new Store()
    .fill('RPUSH list', size)
    .fill('SADD set', size)
    .fill('HSET hash', size, (at) => [`f${at}`, 'value'])
    .fill('ZADD zset', size, (at) => [`${at}`, `m${at}`]);
  for (let at = 0; at < size; at++) store.run('XADD stream * field value');
  return store;
}

test.each([100, 600])('reads of %i members make no string for each', (size) => {
  const store = filled(size);
  const spies = [vi.spyOn(Page.prototype, 'keyAt'), vi.spyOn(Page.prototype, 'valueAt')];
  for (const line of [
    'LRANGE list 0 -1',
    'SMEMBERS set',
    'SSCAN set 0 COUNT 1000',
    'HGETALL hash',
    'HSCAN hash 0 COUNT 1000',
    'ZRANGE zset 0 -1 WITHSCORES',
    'ZSCAN zset 0 COUNT 1000',
    'XREAD STREAMS stream 0',
  ]) {
    expect([store.run(line)].flat(4).length, line).toBeGreaterThanOrEqual(size);
  }
  expect(store.run(`LPOS list m${size - 1}`)).toBe(`${size - 1}`);
  expect(spies.flatMap(({ mock }) => mock.calls).length).toBeLessThan(5);
});

test('XPENDING decodes only the entries that are idle for long enough', () => {
  const store = filled(200);
  store.run('XGROUP CREATE stream group 0');
  store.run('XREADGROUP GROUP group early COUNT 1 STREAMS stream >');
  store.now++;
  store.run('XREADGROUP GROUP group late STREAMS stream >');
  store.now += 9;
  const valueAt = vi.spyOn(Page.prototype, 'valueAt');
  expect(store.run('XPENDING stream group IDLE 10 - + 5')).toEqual([
    ['1000-0', 'early', '10', '1'],
  ]);
  expect(valueAt.mock.calls.length).toBeLessThan(5);
  expect(store.run('XPENDING stream group IDLE 10 - + 5 late')).toEqual([]);
  expect(store.run('XPENDING stream group IDLE 9 - 1000-3 5 late')).toHaveLength(3);
});

test('a large ZADD writes a new set as full pages', () => {
  const encode = vi.spyOn(Page.prototype, 'encode');
  new Store().fill('ZADD zset', 1_000, (at) => [`${(at * 7_919) % 1_000}`, `m${1_000 + at}`]);
  // Each of the two trees has 15 bytes for a member.
  expect(encode.mock.calls.length).toBeLessThan((1.1 * 2 * 15 * 1_000) / 512);
});

test('a large ZADD to a new set applies its flags to repeated members in their order', () => {
  const store = new Store();
  const pairs = Array.from({ length: 300 }, (_, at) => [`${[2, 3, 1, 2][at % 4]}`, `m${at >> 2}`]);
  const add = (key: string, flags: string) => [
    store.run(`ZADD ${key} ${flags}`, pairs.flat()),
    store.run(`ZCARD ${key}`),
    store.run(`ZRANGE ${key} 0 0 WITHSCORES`),
  ];
  expect(add('all', 'CH')).toEqual(['300', '75', ['m0', '2']]);
  expect(add('greater', 'GT CH')).toEqual(['150', '75', ['m0', '3']]);
  expect(add('none', 'XX')).toEqual(['0', '0', []]);
});

test('XADD to a short stream of small entries walks them only when it trims', () => {
  const store = new Store();
  const next = vi.spyOn(Cursor.prototype, 'next');
  for (let at = 0; at < 220; at++) store.run('XADD stream MAXLEN ~ 20 * f v');
  expect(store.run('XLEN stream')).toBe('20');
  expect(next.mock.calls.length).toBeLessThan(220);
});

test('ids of all sizes are read back as they were written', () => {
  const store = new Store();
  const parts = Array.from({ length: 19 }, (_, power) => 10n ** BigInt(power + 1));
  const ids = parts.flatMap((part) => [
    `${part - 1n}-0`,
    `${part}-${part - 1n}`,
    `${part}-${part}`,
  ]);
  for (const id of ids) store.run(`XADD stream ${id} f v`);
  expect(store.run('XRANGE stream - +')).toEqual(ids.map((id) => [id, ['f', 'v']]));
});

test('PFCOUNT of a small counter does not go through its 16,384 registers', () => {
  const store = new Store();
  store.run('PFADD counter a b c');
  store.keyspace.budget = 2_000;
  expect(store.run('PFCOUNT counter')).toBe('3');
});
