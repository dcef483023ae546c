import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeTuple, encodeTuple } from '../src/table/tuples.js';
import type { KeyPart } from '../src/table/types.js';

const part: fc.Arbitrary<KeyPart> = fc.oneof(
  fc.constantFrom(null, true, false),
  fc.string({
    unit: fc.constantFrom('\0', ' ', '!', '"', '_', '/', 'a', '\uffff', '😀'),
    maxLength: 3,
  }),
  fc.string({ unit: 'binary' }),
  fc.double({ noNaN: true }).map((number) => number + 0),
  fc.integer({ min: -24, max: 24 }).map((number) => number / 2 + 0),
  fc.maxSafeInteger(),
  fc.bigInt(),
  fc.bigInt({ min: -12n, max: 12n }),
  fc.date({ noInvalidDate: true }),
  fc.date({ min: new Date(0), max: new Date(2e12), noInvalidDate: true }),
);
const tuple = fc.array(part, { maxLength: 3 });
const bytesOf = (values: readonly KeyPart[]) => Buffer.from(encodeTuple(values, 'a part'));

function rankOf(value: KeyPart): number {
  if (value === null) return 0;
  return { boolean: 1, string: 2, number: 3, bigint: 3 }[typeof value as string] ?? 4;
}

function compareParts(one: KeyPart, other: KeyPart): number {
  if (rankOf(one) !== rankOf(other)) return rankOf(one) - rankOf(other);
  if (typeof one === 'string')
    return Buffer.compare(Buffer.from(one), Buffer.from(other as string));
  if (one! < other!) return -1;
  return one! > other! ? 1 : Number(typeof one === 'bigint') - Number(typeof other === 'bigint');
}

function compareTuples(one: readonly KeyPart[], other: readonly KeyPart[]): number {
  const orders = one.slice(0, other.length).map((value, at) => compareParts(value, other[at]!));
  return Math.sign(orders.find((order) => order !== 0) ?? one.length - other.length);
}

it('tuples sort as their values do', async () => {
  const sorts = fc.property(tuple, tuple, tuple, (start, one, other) => {
    const [first, second] = [start.concat(one), start.concat(other)];
    expect(Buffer.compare(bytesOf(first), bytesOf(second))).toBe(compareTuples(first, second));
  });
  await fc.assert(sorts, { numRuns: 5_000 });
});

it('a tuple begins with the bytes of another one only if it begins with its values', async () => {
  const begins = fc.property(tuple, tuple, (one, other) => {
    const hasValues = compareTuples(one.slice(0, other.length), other) === 0;
    expect(`${bytesOf(one)}`.startsWith(`${bytesOf(other)}`)).toBe(hasValues);
  });
  await fc.assert(begins, { numRuns: 2_000 });
});

it('tuples are decoded as they were', async () => {
  const same = fc.property(tuple, (values) => {
    expect(decodeTuple(`${bytesOf(values)}`)).toEqual(values);
  });
  await fc.assert(same, { numRuns: 2_000 });
});

it.each([undefined, Number.NaN, new Date(Number.NaN), '\ud800', {}, []])(
  '%o is refused',
  (value) => {
    expect(() => encodeTuple([value], 'a part')).toThrow('a part must be');
  },
);
