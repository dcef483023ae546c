import { compareBytes, SeededRandom, toBytes, toText } from '@dle/common';
import { rounds } from '@dle/common/test-support';
import { ManualClock } from '@dle/common/testing';
import { LogStore } from '@dle/storage';
import { MemVfs } from '@dle/storage/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FirstKeys, type FirstKeysSource } from '../../src/state/records/first-keys.js';
import { firstKeysIn } from '../../src/state/records/latest-state.js';

/** Some contain others, or have a part in common. */
const RANGES = [
  ...['a', 'b', 'ab', 'a1'].map((start) => ({ gte: toBytes(start), lt: toBytes(`${start}z`) })),
  { gte: toBytes('a2'), lt: toBytes('b1') },
  { gte: toBytes(''), lt: undefined },
];

it('finds the first key of a range while keys come and go', async () => {
  const key = fc.tuple(fc.constantFrom('a', 'b', 'ab'), fc.nat(3_000)).map(([start, number]) => {
    return start + String(number).padStart(4, '0');
  });
  const step = fc.oneof(
    fc.record({ type: fc.constant('put' as const), keys: fc.array(key, { maxLength: 20 }) }),
    fc.record({ type: fc.constant('fill' as const), key, count: fc.constantFrom(900, 2_500) }),
    fc.record({ type: fc.constant('take' as const), from: fc.nat(5), count: fc.nat(1_500) }),
    fc.record({ type: fc.constant('take' as const), from: fc.nat(5), count: fc.nat(2) }),
    fc.record({ type: fc.constant('delete' as const), key }),
  );
  const property = fc.property(
    fc.array(step, { maxLength: 20 }),
    fc.boolean(),
    (steps, isSmall) => {
      const keys = new Set<string>();
      const inOrder = (gte: Uint8Array, lt: Uint8Array | undefined): string[] =>
        [...keys]
          .filter((one) => one >= toText(gte)! && (lt === undefined || one < toText(lt)!))
          .sort();
      const source: FirstKeysSource = {
        list: ({ gte, lt }, most) =>
          inOrder(gte, lt).slice(0, most).map(toBytes).sort(compareBytes),
        exists: (one) => keys.has(toText(one)!),
      };
      const firstKeys = new FirstKeys(source, isSmall ? 50_000 : undefined);
      const put = (one: string): void => {
        keys.add(one);
        firstKeys.added(toBytes(one));
      };
      for (const one of steps) {
        if (one.type === 'put') one.keys.forEach(put);
        else if (one.type === 'delete') keys.delete(one.key);
        else if (one.type === 'fill') {
          for (let at = 0; at < one.count; at++) put(one.key + String(at).padStart(4, '0'));
        } else {
          const range = RANGES[one.from]!;
          const expected = inOrder(range.gte, range.lt);
          for (let at = 0; at <= one.count; at++) {
            const first = firstKeys.find(range);
            expect(first && toText(first)).toBe(expected[at]);
            if (first === undefined) break;
            keys.delete(toText(first)!);
          }
        }
      }
    },
  );
  await fc.assert(property, { numRuns: rounds(100) });
});

/** Queues that each have the keys from their head up to `length`. */
function queuesOf(count: number, length: number, maxBytes?: number) {
  const heads = new Array<number>(count).fill(0);
  const padded = (number: number): string => String(number).padStart(6, '0');
  const keyOf = (queue: number, place: number) => toBytes(`${padded(queue)}/${padded(place)}`);
  const parse = (key: Uint8Array) => toText(key)!.split('/').map(Number) as [number, number];
  const work = { lists: 0 };
  const source: FirstKeysSource = {
    list: ({ gte }, most) => {
      work.lists++;
      const [queue, place] = parse(gte);
      const from = Math.max(place, heads[queue]!);
      return Array.from({ length: Math.min(most, length - from) }, (_, at) =>
        keyOf(queue, from + at),
      );
    },
    exists: (key) => {
      const [queue, place] = parse(key);
      return place >= heads[queue]!;
    },
  };
  const firstKeys = new FirstKeys(source, maxBytes);
  const takeFromEach = (): void => {
    for (let queue = 0; queue < count; queue++) {
      const range = { gte: toBytes(`${padded(queue)}/`), lt: toBytes(`${padded(queue)}0`) };
      const first = firstKeys.find(range)!;
      if (compareBytes(first, keyOf(queue, heads[queue]!++)) !== 0) expect.fail(toText(first));
    }
  };
  return { firstKeys, work, takeFromEach };
}

it.each([32, 33, 1_000])('reads the store a few times for each of %i queues in turn', (count) => {
  const { work, takeFromEach } = queuesOf(count, 28);
  for (let round = 0; round < 28; round++) takeFromEach();
  expect(work.lists).toBe(3 * count);
});

it('keeps its memory limit, and still saves reads just above it', () => {
  const maxBytes = 200_000;
  const { firstKeys, work, takeFromEach } = queuesOf(250, 4, maxBytes);
  for (let round = 0; round < 4; round++) {
    takeFromEach();
    expect(firstKeys.bytes).toBeLessThan(maxBytes + 2_000);
  }
  expect(work.lists).toBeGreaterThan(250);
  expect(work.lists).toBeLessThan(2 * 250);
});

it('does not keep the buffer of a key alive, which may be a whole batch of the log', () => {
  const batch = new Uint8Array(1024 * 1024).fill(1);
  const firstKeys = new FirstKeys({ list: () => [batch.subarray(0, 100)], exists: () => true });
  expect(firstKeys.find({ gte: toBytes(''), lt: undefined })?.buffer.byteLength).toBe(100);
});

it('reports a file that cannot be read, instead of taking it for the end of the range', async () => {
  const [random, clock] = [new SeededRandom(1), new ManualClock()];
  const vfs = new MemVfs({ random, clock });
  await using store = await LogStore.open('/store', {}, { vfs, clock, random });
  // A block of the hint file has only a few of these keys.
  for (let number = 10; number < 50; number++) await store.put(`${number}`.repeat(2_000), '');
  await store.compact();
  const range = { gte: toBytes(''), lt: undefined };
  expect(firstKeysIn(store, range, 1)).toHaveLength(1);
  vfs.unreadable = () => true;
  expect(firstKeysIn(store, range, 1)).toHaveLength(1);
  expect(() => firstKeysIn(store, range, 40)).toThrow(expect.objectContaining({ code: 'DLE_IO' }));
  vfs.unreadable = undefined;
});
