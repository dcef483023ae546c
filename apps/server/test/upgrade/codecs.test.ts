// @module-tag release

/** Holds `json()` and `msgpack()` against those of the previous release, in the packages and in their bundle. */
import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';
import * as client from '@dle/client';
import * as storage from '@dle/storage';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { previousRelease } from './releases.js';

const { codecs: released } = await previousRelease();
const bundled = (entry: string): Promise<typeof released> =>
  import(new URL(`../../../dle/dist/${entry}.js`, import.meta.url).href);
const CURRENT = {
  '@dle/client': client,
  '@dle/storage': storage,
  'dle/client': await bundled('client'),
  'dle/storage': await bundled('storage'),
};

const MARKED = '\ufeffname;city\r\n'.repeat(10);
const LEAVES: readonly unknown[] = [
  ...[null, true, Number.NaN, 1 / 0, 5n, '\ud800', '\ufeff', Symbol('a'), () => 1],
  ...[new Date(Number.NaN), new Error('a'), /a/, Float32Array.of(0.5), Int8Array.of(-1)],
  ...[1, 'ab', false, Number.NaN].map(Object),
  ...[Buffer.of(200), Uint8ClampedArray.of(200), Uint8Array.of(200).buffer],
  new URL('https://example.com/'),
];

function withToJson(Base: new () => object, toJSON: (field?: string) => unknown): object {
  class Converted extends Base {}
  Object.assign(Converted.prototype, { toJSON });
  return new Converted();
}

const BASES = [Object, Error, Map, Set, Date, RegExp, Float32Array, ArrayBuffer, Function];

const HOLDERS: readonly ((inner: unknown) => unknown)[] = [
  (inner) => ({ inner }),
  (inner) => new Set([inner]),
  (inner) => new Map([['inner', inner]]),
  (inner) => new Proxy({ inner }, {}),
  (inner) => ({ [Symbol.for('inner')]: inner }),
  (inner) => Object.assign(Object.create(EventEmitter.prototype), { inner }),
  (inner) => ({ toJSON: () => ({ inner }) }),
  ...BASES.map((Base) => (inner: unknown) => withToJson(Base as never, () => ({ inner }))),
];

const text = fc.string({ unit: 'binary', maxLength: 80, size: 'max' });
const field = fc.oneof(text, fc.constantFrom('__proto__', 'constructor', 'length', '\ud800'));
const leaf = fc.oneof(
  fc.constantFrom(...LEAVES),
  text,
  fc.double().map((number) => number + 0),
  fc.date({ noInvalidDate: true }),
);
const { sample } = fc.letrec<{ sample: unknown }>((tie) => ({
  sample: fc.oneof(
    { maxDepth: 3 },
    leaf,
    fc.tuple(fc.constantFrom(...HOLDERS), tie('sample')).map(([hold, one]) => hold(one)),
    fc.tuple(field, tie('sample')).map(([key, value]) => ({ [key]: value })),
    fc.array(tie('sample'), { maxLength: 3 }),
  ),
}));

/** Returns the stored bytes, or undefined if the codec refuses the value. */
function stored(codec: client.Codec<unknown>, value: unknown): Buffer | undefined {
  try {
    return Buffer.from(codec.encode(value));
  } catch {
    return undefined;
  }
}

/** Copies arrays and plain objects. `inspect` marks a proxy, although programs cannot tell it. */
function withoutProxies(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutProxies);
  if (value === null || value === undefined) return value;
  if (Object.getPrototypeOf(value) !== Object.prototype) return value;
  const keys = Reflect.ownKeys(value);
  return Object.fromEntries(keys.map((key) => [key, withoutProxies(Reflect.get(value, key))]));
}

// Vitest's comparison takes a field named `constructor` for the type.
const shown = (value: unknown) => inspect(withoutProxies(value), { depth: null });

describe.each(Object.entries(CURRENT))('%s', (_, current) => {
  describe.each(['json', 'msgpack'] as const)('%s()', (name) => {
    const [before, now] = [released[name](), current[name]()];

    it('keeps the byte order mark of a long text that the previous release has stored', () => {
      expect(now.decode(stored(before, { [MARKED]: MARKED })!)).toEqual({ [MARKED]: MARKED });
    });

    it('writes the same bytes as the previous release if those change nothing, and refuses all else', async () => {
      const property = fc.property(sample, (value) => {
        const bytes = stored(before, value);
        const isWhole = bytes !== undefined && shown(before.decode(bytes)) === shown(value);
        const written = stored(now, value);
        if (isWhole) expect(written?.toString('hex')).toBe(bytes.toString('hex'));
        if (written !== undefined) expect(shown(now.decode(written))).toBe(shown(value));
      });
      const samples = [...LEAVES, ...HOLDERS.flatMap((wrap) => LEAVES.map(wrap))];
      const examples = samples.map((one): [unknown] => [one]);
      await fc.assert(property, { numRuns: examples.length + 1_000, examples });
    });
  });
});
