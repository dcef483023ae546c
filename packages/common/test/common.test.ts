import { execFileSync } from 'node:child_process';
import { crc32 as zlibCrc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  bytesOf,
  EMPTY_BYTES,
  prefixEnd,
  readUint64,
  untransferable,
  writeUint64,
} from '../src/bytes.js';
import {
  compareBytes,
  concatBytes,
  crc32,
  DleError,
  equalBytes,
  isDleError,
  SeededRandom,
  systemClock,
  systemRandom,
  toBytes,
  toText,
} from '../src/index.js';
import { crc32Between, isLatin1Of, latin1 } from '../src/internal.js';
import { randomBelow, randomId } from '../src/random.js';
import { untilAborted } from '../src/until-aborted.js';

describe('latin1', () => {
  it('keeps every byte of a view, and only those', () => {
    const view = Uint8Array.of(1, 0, 0x80, 0xff, 2).subarray(1, 4);
    expect(latin1(view)).toBe('\x00\x80\xff');
    expect(latin1(view.subarray(3))).toBe('');
    const texts = ['\x00\x80\xff', '\x01\x80\xff', '\x00\x80\xfe', '\x00\x80\xff\x00', ''];
    expect(texts.filter((text) => isLatin1Of(text, view))).toEqual([latin1(view)]);
  });
});

describe('crc32', () => {
  it('returns the check value of CRC-32/ISO-HDLC', () => {
    expect(crc32(toBytes('123456789'))).toBe(0xcbf43926);
  });

  it('returns the same as zlib for short and long data', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 600 }), fc.nat(600), (bytes, cut) => {
        const seed = crc32(bytes.subarray(0, cut));
        expect(crc32(bytes)).toBe(zlibCrc32(bytes));
        expect(crc32(bytes.subarray(cut), seed)).toBe(zlibCrc32(bytes));
      }),
    );
  });

  it('returns the same as zlib for each range of an array', () => {
    const bytes = Uint8Array.from({ length: 300 }, (_, at) => at * 131 + 7);
    for (let start = 0; start < 10; start++) {
      for (let end = start; end <= bytes.length; end++) {
        const expected = zlibCrc32(bytes.subarray(start, end), 0xfedcba98);
        expect(crc32Between(bytes, start, end, 0xfedcba98)).toBe(expected);
      }
    }
  });
});

describe('64-bit numbers', () => {
  it('are written and read as little-endian', async () => {
    const view = new DataView(new ArrayBuffer(8));
    await fc.assert(
      fc.property(fc.maxSafeNat(), (value) => {
        writeUint64(view, 0, value);
        expect(readUint64(view, 0)).toBe(value);
        expect(view.getBigUint64(0, true)).toBe(BigInt(value));
      }),
    );
  });

  it('above the safe integers cannot be written, and are read as NaN', () => {
    const view = new DataView(new ArrayBuffer(8));
    for (const value of [-1, 1.5, Number.NaN, 2 ** 53]) {
      expect(() => writeUint64(view, 0, value)).toThrow(/safe integer/);
    }
    view.setBigUint64(0, 2n ** 53n, true);
    expect(readUint64(view, 0)).toBeNaN();
  });
});

describe('bytes', () => {
  it('are accepted unchanged unless they are invalid or were transferred', () => {
    const bytes = Uint8Array.of(1, 2);
    expect(bytesOf(bytes, 'key')).toBe(bytes);
    expect(bytesOf('é', 'key')).toEqual(Uint8Array.of(0xc3, 0xa9));
    expect(bytesOf(new Uint8Array(0), 'key')).toHaveLength(0);
    const transferred = new Uint8Array(8);
    structuredClone(transferred.buffer, { transfer: [transferred.buffer] });
    const Resizable = ArrayBuffer as unknown as new (
      length: number,
      options: object,
    ) => ArrayBuffer;
    const buffer = new Resizable(8, { maxByteLength: 8 }) as ArrayBuffer & {
      resize(length: number): void;
    };
    const cutOff = new Uint8Array(buffer, 4, 4);
    buffer.resize(2);
    for (const value of [transferred, cutOff, 'half \ud83d', 7, undefined, [1]]) {
      expect(() => bytesOf(value as string, 'key')).toThrow(
        expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }),
      );
    }
  });

  it('are refused after a transfer also by optimized code that has seen resizable memory', () => {
    const program = `
      import { bytesOf } from '${new URL('../dist/internal.js', import.meta.url)}';
      const resizable = new Uint8Array(new ArrayBuffer(8, { maxByteLength: 64 }));
      const [plain, gone] = [new Uint8Array(8), new Uint8Array(8)];
      structuredClone(gone, { transfer: [gone.buffer] });
      const isAccepted = (bytes) => {
        try { return !!bytesOf(bytes, 'key'); } catch { return false; }
      };
      for (let n = 0; n < 100_000; n++) isAccepted(n % 1_000 ? (n % 2 ? plain : resizable) : gone);
      console.log(isAccepted(gone));`;
    const flags = ['--no-concurrent-recompilation', '--input-type=module', '--eval', program];
    expect(execFileSync(process.execPath, flags, { encoding: 'utf8' })).toBe('false\n');
  });

  it('are decoded only if they are valid UTF-8', () => {
    expect(toText(toBytes('Zürich'))).toBe('Zürich');
    expect(toText(Uint8Array.of(0xff))).toBeUndefined();
  });

  it('stay as they are when the end of their prefix is computed', () => {
    const prefix = Buffer.from('key/');
    expect(Buffer.from(prefixEnd(prefix)!).toString()).toBe('key0');
    expect(prefix.toString()).toBe('key/');
  });

  it('keep a byte order mark, because it is part of a key', () => {
    expect(toBytes(toText(Uint8Array.of(0xef, 0xbb, 0xbf, 0x61))!)).toHaveLength(4);
  });

  it('with shared memory do not become empty when one array is transferred', () => {
    const memory = untransferable(toBytes('one and the other'));
    const [one, other] = [memory.subarray(0, 3), memory.subarray(12)];
    for (const bytes of [one, EMPTY_BYTES]) {
      const transfer = [bytes.buffer as ArrayBuffer];
      expect(() => structuredClone(bytes, { transfer })).toThrow(
        expect.objectContaining({ name: 'DataCloneError' }),
      );
    }
    expect(toText(other)).toBe('other');
    expect(toText(concatBytes([one, EMPTY_BYTES]))).toBe('one');
  });

  it('can be joined and compared', () => {
    expect(concatBytes([toBytes('a'), toBytes(''), toBytes('bc')])).toEqual(toBytes('abc'));
    expect(compareBytes(Uint8Array.of(0x7f), Uint8Array.of(0x80))).toBeLessThan(0);
    expect(compareBytes(Uint8Array.of(1), Uint8Array.of(1, 0))).toBeLessThan(0);
  });

  it('are compared as Buffer.compare does, short or long', async () => {
    const bytes = fc.uint8Array({ maxLength: 40, size: 'max' });
    const end = fc.uint8Array({ maxLength: 3 });
    await fc.assert(
      fc.property(bytes, end, end, (shared, one, other) => {
        const [a, b] = [concatBytes([shared, one]), concatBytes([shared, other])];
        expect(compareBytes(a, b)).toBe(Buffer.compare(a, b));
        expect(equalBytes(a, b)).toBe(Buffer.compare(a, b) === 0);
      }),
    );
  });
});

describe('DleError', () => {
  it('keeps code, cause, retryable and effect', () => {
    const cause = new Error('EIO');
    const error = new DleError('DLE_IO', 'the disk failed', { cause, effect: 'unknown' });
    expect(error).toMatchObject({ code: 'DLE_IO', retryable: false, effect: 'unknown', cause });
    expect(isDleError(error, 'DLE_IO')).toBe(true);
    expect(isDleError(error, 'DLE_CORRUPT')).toBe(false);
    expect(DleError.from(error)).toBe(error);
    expect(DleError.from('odd').message).toBe('odd');
  });
});

describe('SeededRandom', () => {
  it('returns the same sequence for the same seed, and different ones for different seeds', () => {
    const draw = (seed: number) => {
      const random = new SeededRandom(seed);
      return Array.from({ length: 8 }, () => random.nextUint32());
    };
    expect(draw(7)).toEqual(draw(7));
    expect(draw(7)).not.toEqual(draw(8));
    expect(draw(7)).not.toEqual(draw(7 + 2 ** 32));
  });

  it('covers the whole range below a bound', () => {
    const random = new SeededRandom(1);
    const seen = new Set(Array.from({ length: 300 }, () => randomBelow(random, 5)));
    expect([...seen].sort()).toEqual([0, 1, 2, 3, 4]);
    expect(randomId(random)).toMatch(/^[0-9a-f]{32}$/);
  });
});

describe('systemClock', () => {
  it('runs deferred callbacks after the current turn, and no cancelled timers', async () => {
    const order: string[] = [];
    const cancel = systemClock.setTimer(() => order.push('cancelled'), 0);
    systemClock.defer(() => order.push('deferred'));
    await Promise.resolve();
    order.push('microtask');
    cancel();
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect(order).toEqual(['microtask', 'deferred']);
  });
});

describe('systemRandom', () => {
  it('requests new random words when the buffered ones are used up', () => {
    const words = Array.from({ length: 2_000 }, () => systemRandom.nextUint32());
    expect(words.every((word) => word === word >>> 0)).toBe(true);
    expect(new Set(words).size).toBeGreaterThan(1_990);
  });
});

describe('untilAborted', () => {
  it('returns the result of the work, or rejects as soon as the signal aborts', async () => {
    const { signal } = new AbortController();
    expect(await untilAborted(undefined, Promise.resolve(1))).toBe(1);
    expect(await untilAborted(signal, Promise.resolve(2))).toBe(2);
    await expect(untilAborted(signal, Promise.reject(new Error('no')))).rejects.toThrow('no');
    const controller = new AbortController();
    const waiting = untilAborted(controller.signal, new Promise(() => {}));
    controller.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
    // A later failure of the work is not an unhandled rejection.
    const failing = Promise.reject(new Error('late'));
    await expect(untilAborted(controller.signal, failing)).rejects.toThrow();
  });
});

describe('a value that is neither a string nor bytes is refused with advice that keeps its content', () => {
  class Settings {
    colour = 'blue';
  }
  it.each([
    [new ArrayBuffer(3), /new Uint8Array\(it\)/],
    [new SharedArrayBuffer(3), /new Uint8Array\(it\)/],
    [new Float64Array(3), /it.byteOffset/],
    [new DataView(new ArrayBuffer(3)), /it.byteOffset/],
    [Promise.resolve('text'), /await it first/],
    [new Map([['a', 'b']]), /\[\.\.\.it\]/],
    [new Set(['a']), /\[\.\.\.it\]/],
    [new Blob(['a']), /await it.arrayBuffer/],
    [new Response('a'), /await it.arrayBuffer/],
    [new Response('a').body, /it is a stream/],
    [{}, /JSON.stringify/],
    [['a'], /JSON.stringify/],
    [new Date(), /JSON.stringify/],
    [new Settings(), /JSON.stringify/],
    [Object.create(null), /JSON.stringify/],
    [new Error('lost'), /of type object$/],
    [/lost/, /of type object$/],
    [17, /String/],
    [17n, /String/],
    [() => 'a', /of type function$/],
  ])('%o', (value, advice) => {
    expect(() => bytesOf(value as string, 'value')).toThrow(advice);
  });
});
