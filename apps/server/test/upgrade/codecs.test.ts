// @module-tag release

/** Holds `json()` and `msgpack()` against those of 0.3.0, in the packages and in their bundle. */
import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import * as client from '@dle/client';
import * as storage from '@dle/storage';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { loadRelease } from './releases.js';

type CodecName = 'json' | 'msgpack';

/** A value, and what a reader gets if nothing of it is lost. */
type Sample = readonly [value: unknown, content: unknown];

const { codecs: released } = await loadRelease('6e94230');
const bundled = (entry: string): Promise<typeof released> =>
  import(new URL(`../../../dle/dist/${entry}.js`, import.meta.url).href);
const CURRENT = {
  '@dle/client': client,
  '@dle/storage': storage,
  'dle/client': await bundled('client'),
  'dle/storage': await bundled('storage'),
};

const MARKED = '\ufeffname;city\r\n'.repeat(10);
const same = (value: unknown): Sample => [value, value];
const LEAVES: readonly Sample[] = [
  ...[null, true, Number.NaN, 1 / 0, 5n, '\ud800', '\ufeff', Symbol('a'), () => 1].map(same),
  ...[new Date(Number.NaN), new Error('a'), /a/, Float32Array.of(0.5), Int8Array.of(-1)].map(same),
  ...[1, 'ab', false, Number.NaN].map((one): Sample => [Object(one), one]),
  ...[Uint8Array.of(200), Uint8ClampedArray.of(200), Uint8Array.of(200).buffer].map(
    (bytes): Sample => [bytes, Buffer.of(200)],
  ),
  [new URL('https://example.com/'), 'https://example.com/'],
];

function withToJson(Base: new () => object, toJSON: (field?: string) => unknown): object {
  class Converted extends Base {}
  Object.assign(Converted.prototype, { toJSON });
  return new Converted();
}

const TAGGED = "new (class { get [Symbol.toStringTag]() { return 'Money'; } })()";
const BASES = [Object, Error, Map, Set, Date, RegExp, Float32Array, ArrayBuffer, Function];

/** Each function returns an object whose content is `{ inner }`. */
const HOLDERS: readonly ((inner: unknown) => unknown)[] = [
  (inner) => ({ inner }),
  (inner) => new Map([['inner', inner]]),
  (inner) => new Proxy({ inner }, {}),
  (inner) => Object.assign(Object.create(null), { inner }),
  (inner) => Object.assign(Object.create(null), { inner, [Symbol.toStringTag]: 'Row' }),
  (inner) => Object.assign(Object.create(EventEmitter.prototype), { inner }),
  (inner) => Object.assign(new (class extends EventTarget {})(), { inner }),
  (inner) => Object.assign(runInNewContext(TAGGED), { inner }),
  (inner) => {
    const parent: { child?: object } = {};
    parent.child = Object.assign(Object.create(parent), { inner });
    return parent.child;
  },
  (inner) => ({
    inner,
    password: 'secret',
    toJSON(this: { password: string }): object {
      const { password: _, ...shown } = this;
      return shown;
    },
  }),
  (inner) => ({
    inner,
    toJSON(): object {
      return this;
    },
  }),
  ...BASES.map((Base) => (inner: unknown) => withToJson(Base as never, () => ({ inner }))),
];

const WRAPPERS: readonly ((sample: Sample) => Sample)[] = [
  ...HOLDERS.map(
    (hold) =>
      ([value, inner]: Sample): Sample => [hold(value), { inner }],
  ),
  ([value, content]) => [new Set([value]), [content]],
  ...[null, 7, true].map(
    (key) =>
      ([value, content]: Sample): Sample => [new Map([[key, value]]), { [String(key)]: content }],
  ),
  // JSON passes the name of the field to `toJSON`, and msgpackr passes nothing.
  ([value, content]) => [
    { a: withToJson(Object, (field = 'a') => (field === 'a' ? [value] : Symbol(field))) },
    { a: [content] },
  ],
];

function samplesFor(name: CodecName): fc.Arbitrary<Sample> {
  const text = fc.string({ unit: 'binary', maxLength: 80, size: 'max' });
  const field = fc.oneof(text, fc.constantFrom('__proto__', 'constructor', 'length', '\ud800'));
  const leaf = fc.oneof(
    fc.constantFrom(...LEAVES),
    text.map(same),
    fc.double().map((number): Sample => [number, number + 0]),
    fc.date({ noInvalidDate: true }).map((at): Sample => [at, name === 'json' ? at.toJSON() : at]),
  );
  return fc.letrec<{ sample: Sample }>((tie) => ({
    sample: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.tuple(fc.constantFrom(...WRAPPERS), tie('sample')).map(([wrap, one]) => wrap(one)),
      fc
        .tuple(field, tie('sample'))
        .map(([key, [value, content]]): Sample => [{ [key]: value }, { [key]: content }]),
      fc
        .array(tie('sample'), { maxLength: 3 })
        .map((all): Sample => [all.map(([value]) => value), all.map(([, content]) => content)]),
    ),
  })).sample;
}

/** Returns the stored bytes, or undefined if the codec refuses the value. */
function stored(codec: client.Codec<unknown>, value: unknown): Buffer | undefined {
  try {
    return Buffer.from(codec.encode(value));
  } catch {
    return undefined;
  }
}

// Vitest's comparison takes a field named `constructor` for the type.
const shown = (value: unknown) => inspect(value, { depth: null });

describe.each(Object.entries(CURRENT))('%s', (_, current) => {
  describe.each(['json', 'msgpack'] as const)('%s()', (name) => {
    const [before, now] = [released[name](), current[name]()];

    it('keeps the byte order mark of a long text that 0.3.0 has stored', () => {
      expect(now.decode(stored(before, { [MARKED]: MARKED })!)).toEqual({ [MARKED]: MARKED });
    });

    it('writes the same bytes as 0.3.0 if those lose nothing, and refuses all else', () => {
      const property = fc.property(samplesFor(name), ([value, content]) => {
        const bytes = stored(before, value);
        const isWhole = bytes !== undefined && shown(before.decode(bytes)) === shown(content);
        const written = stored(now, value);
        if (isWhole) expect(written?.toString('hex')).toBe(bytes.toString('hex'));
        if (written !== undefined) expect(shown(now.decode(written))).toBe(shown(content));
      });
      const samples = [...LEAVES, ...WRAPPERS.flatMap((wrap) => LEAVES.map(wrap))];
      const examples = samples.map((one): [Sample] => [one]);
      fc.assert(property, { numRuns: examples.length + 1_000, examples });
    });
  });
});
