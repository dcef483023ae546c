import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { msgpack } from '../src/msgpack.js';

const hex = (text: string) => Buffer.from(text, 'hex');

describe('msgpack', () => {
  const codec = msgpack();
  const encode = (value: unknown) => Buffer.from(codec.encode(value)).toString('hex');

  it.each([
    ['a time in milliseconds', 'cf0000019b48075a00', 1_766_440_000_000],
    ['a number that is not exact', 'cfffffffffffffffff', 2n ** 64n - 1n],
    ['a list of both', '92cf0000000100000000cf0020000000000000', [2 ** 32, 2n ** 53n]],
  ])('reads uint 64 of other libraries as numbers: %s', (_, written, value) => {
    expect(codec.decode(hex(written))).toEqual(value);
  });

  it('writes only types that other libraries know', () => {
    // As in JSON, an undefined field is left out.
    expect(encode({ a: 1, b: undefined })).toBe('81a16101');
  });

  it.each([[new Map([[7, 1]])], [new Set(['a'])], [[undefined]], [undefined]])(
    'refuses %o, which it would read as another type',
    (value) => expect(() => encode(value)).toThrow('MessagePack cannot hold'),
  );

  it('reads what it has written, and what earlier releases have written', () => {
    const released = new Packr({ useRecords: false });
    const value = {
      text: 'ü',
      list: [1.5, true, null, -7, 2 ** 40, -(2 ** 40)],
      at: new Date(1_766_440_000_123),
      bytes: hex('00ff'),
      balances: [5n, -5n, 2n ** 62n, 2n ** 64n - 1n],
    };
    expect(codec.decode(codec.encode(value) as Uint8Array)).toEqual(value);
    expect(codec.decode(released.pack(value))).toEqual(value);
    expect(codec.decode(released.pack([undefined]))).toEqual([undefined]);
  });
});
