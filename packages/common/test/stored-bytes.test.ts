import { deepEqual, deepStrictEqual } from 'node:assert/strict';
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { StoredBytes } from '../src/index.js';
import { pooledCopy, storedView } from '../src/stored-bytes.js';

const stored = (text: string) => pooledCopy(Buffer.from(text));

describe('stored bytes', () => {
  it('that share memory do not overlap, and survive the transfer of another', () => {
    const originals = Array.from({ length: 600 }, (_, at) => new Uint8Array(at * 7).fill(at));
    const copies = originals.map(pooledCopy);
    try {
      structuredClone(copies[1], { transfer: [copies[1]!.buffer] });
    } catch (thrown) {
      expect(thrown).toMatchObject({ name: 'DataCloneError' });
    }
    expect(copies.every((copy, at) => Buffer.compare(copy, originals[at]!) === 0)).toBe(true);
  });

  it('become their text wherever JavaScript asks for text', () => {
    const five = stored('5');
    expect(Number(five)).toBe(5);
    expect(`${five}${five}`).toBe('55');
    expect(five.toLocaleString()).toBe('5');
    expect(JSON.parse(stored('{"a":1}') as unknown as string)).toEqual({ a: 1 });
    expect([stored('a'), stored('b')].join()).toBe('a,b');
    expect({ [String(stored('Zürich'))]: 1 }).toHaveProperty('Zürich');
    expect(String(new StoredBytes(0))).toBe('');
  });

  it('have other encodings, and do not throw if they are not UTF-8', () => {
    const bytes = storedView(Uint8Array.of(0x61, 0xff, 0x62));
    expect(String(bytes)).toBe('a\ufffdb');
    expect(bytes.toString('hex')).toBe('61ff62');
    expect(bytes.toString('base64')).toBe('Yf9i');
    expect(String(stored('\ufeffa'))).toBe('\ufeffa');
  });

  it('are a Uint8Array in every other way', () => {
    const bytes = stored('user/1');
    const plain = new Uint8Array(Buffer.from('user/1'));
    expect(bytes).toBeInstanceOf(Uint8Array);
    expect(ArrayBuffer.isView(bytes)).toBe(true);
    expect(bytes).toEqual(plain);
    expect(plain).toEqual(bytes);
    expect(bytes).toStrictEqual(plain);
    expect(plain).toStrictEqual(bytes);
    deepEqual([...bytes], [...plain]);
    deepStrictEqual(bytes, plain);
    expect(inspect(bytes)).toBe(inspect(plain));
    expect(JSON.stringify(bytes)).toBe(JSON.stringify(plain));
    expect(Object.keys(bytes)).toEqual(Object.keys(plain));
    expect(structuredClone(bytes)).toStrictEqual(plain);
    expect(Buffer.from(bytes).equals(plain)).toBe(true);
    expect(bytes.map((byte) => byte + 1)).toStrictEqual(plain.map((byte) => byte + 1));
    expect(bytes.filter((byte) => byte > 100)).toStrictEqual(plain.filter((byte) => byte > 100));
    plain.set(bytes.subarray(5), 0);
    expect(plain[0]).toBe(0x31);
  });

  it('have the methods of a Buffer, which earlier releases returned', () => {
    const bytes = stored('user/1') as unknown as Buffer;
    expect(Buffer.isBuffer(bytes)).toBe(true);
    expect(bytes.equals(Buffer.from('user/1'))).toBe(true);
    expect(bytes.includes('/')).toBe(true);
    expect(bytes.toString('utf8', 5)).toBe('1');
    expect(bytes.readUInt8(0)).toBe(0x75);
  });

  it.each([[], [5], [-1], [1, 3], [1, -1], [4, 2], [0, 99]])(
    'have parts, from %s to %s',
    (...ends) => {
      const bytes = stored('user/1');
      const part = 'user/1'.slice(...ends);
      const [copy, view] = [bytes.slice(...ends), bytes.subarray(...ends)];
      expect([String(copy), String(view)]).toEqual([part, part]);
      bytes.fill(0x78);
      expect([String(copy), String(view)]).toEqual([part, 'x'.repeat(part.length)]);
    },
  );
});
