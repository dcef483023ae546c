import { inspect } from 'node:util';
import { bytesOf } from '@dle/common/internal';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { bytes, type Codec, json, msgpack, utf8 } from '../src/index.js';

const NUMBER_ARRAYS = [
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
];
const BUILT_IN: readonly unknown[] = [
  ...NUMBER_ARRAYS.flatMap((Type) => [new Type([0.25, 300.75, -1]), new Type(0)]),
  ...[BigInt64Array.of(-1n), BigUint64Array.of(1n), new DataView(Uint8Array.of(1, 2).buffer)],
  ...[Uint8Array.of(1).buffer, new SharedArrayBuffer(2), Buffer.from('a'), new Blob(['a'])],
  ...[new Error('a'), Object.assign(new TypeError('a'), { code: 1 }), /a/g],
  ...[new WeakMap(), new WeakSet(), new WeakRef({}), Promise.resolve(), [1].values()],
  ...[new URL('http://a/'), new URLSearchParams('a=1'), new Headers({ a: '1' })],
  ...[Object(1), Object('ab'), Object(true), Object(1n), Symbol('a'), () => 1],
  ...[Number.NaN, 1 / 0, -1 / 0, -0, 2n ** 64n, -(2n ** 63n) - 1n, new Date(Number.NaN)],
  ...['\ud800', 'a\udc00'.repeat(50), '\ufeffa', '\ufeffa'.repeat(50), undefined, null, true],
  ...[new (class extends Map<number, number> {})([[1, 2]]), new Intl.Locale('de')],
  ...[new Map([[{}, 1]]), new Map<unknown, number>().set(1, 1).set('1', 2)],
];

const text = fc.string({ unit: 'binary' });
const name = fc.oneof(
  text,
  fc.constantFrom('__proto__', 'constructor', 'hasOwnProperty', 'toString', '\ud800'),
);
const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      fc.constantFrom(...BUILT_IN),
      text,
      fc.double(),
      fc.date(),
      fc.bigInt(-(2n ** 64n), 2n ** 65n),
    ),
    tie('list'),
    tie('list').map((list) => new Set(list as [])),
    tie('pairs').map((pairs) => new Map(pairs as [])),
    tie('pairs').map((pairs) => Object.fromEntries(pairs as [])),
  ),
  list: fc.array(tie('value'), { maxLength: 2 }),
  pairs: fc.array(fc.tuple(name, tie('value')), { maxLength: 2 }),
}));

/** Applies the conversions that the manual lists, and no others. */
function documented(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value === 0 ? 0 : value;
  if (Array.isArray(value)) return value.map(documented);
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  const fields = Object.entries(value).filter(([, part]) => part !== undefined);
  return Object.fromEntries(fields.map(([key, part]) => [key, documented(part)]));
}

const store = (codec: Codec<unknown>, value: unknown) =>
  Buffer.from(bytesOf(codec.encode(value), 'value'));
// Vitest's comparison takes a field named `constructor` for the type.
const shown = (value: unknown) => inspect(value, { depth: null });

it.each<[string, Codec<unknown>]>([
  ['json()', json()],
  ['msgpack()', msgpack()],
  ['utf8', utf8],
  ['bytes', bytes],
])('%s returns each built-in type as the manual says, or refuses it', async (_, codec) => {
  const property = fc.property(anyValue, (value) => {
    let stored: Uint8Array;
    try {
      stored = store(codec, value);
    } catch {
      return;
    }
    expect(shown(codec.decode(stored))).toBe(shown(documented(value)));
  });
  const examples = BUILT_IN.flatMap((one): [unknown][] => [[one], [{ list: [one] }]]);
  await fc.assert(property, { numRuns: 3_000, examples });
});

it.each([
  ['json()', json()],
  ['msgpack()', msgpack()],
])('%s accepts plain data, and refuses a cycle', async (_, codec) => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  expect(() => codec.encode(cycle)).toThrow();
  const wide = Object.fromEntries(Array.from({ length: 70_000 }, (_, at) => [`k${at}`, at]));
  const property = fc.property(fc.json(), (source) => {
    fc.pre(!source.includes('"__proto__"'));
    expect(JSON.stringify(codec.decode(store(codec, JSON.parse(source))))).toBe(source);
  });
  await fc.assert(property, { examples: [[JSON.stringify(wide)]] });
});
