import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { expectReads, READ_FORMS } from '../support/read-forms.js';

/**
 * Repeats reads on real files: with the addon, all reads of a key except for the first use its
 * memory maps.
 */
const TIMES = [1, 2, 3];
const VALUE = Uint8Array.from({ length: 100 }, (_, at) => at + 1);
const KEY = 'a key';

let directory: string;
let store: LogStore;

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
  await store.batch([
    { type: 'put', key: KEY, value: VALUE },
    { type: 'put', key: 'empty', value: '' },
  ]);
});

afterEach(async () => {
  await store.close();
});

describe('getInto', () => {
  it('refuses a target that is too small, reports the needed size, and does not change it', () => {
    for (const length of [0, 1, 63, 99]) {
      for (const _ of TIMES) {
        const target = new Uint8Array(length).fill(7);
        expect(() => store.getInto(KEY, target)).toThrow(
          expect.objectContaining({
            code: 'DLE_INVALID_ARGUMENT',
            details: { valueLength: 100 },
          }),
        );
        expect(target).toEqual(new Uint8Array(length).fill(7));
      }
    }
  });

  it('writes only the value into a larger target', () => {
    for (const length of [100, 101, 120]) {
      for (const _ of TIMES) {
        const memory = new Uint8Array(200).fill(7);
        expect(store.getInto(KEY, memory.subarray(13, 13 + length))).toBe(100);
        expect(memory.subarray(13, 113)).toEqual(VALUE);
        expect(memory.subarray(0, 13)).toEqual(new Uint8Array(13).fill(7));
        expect(memory.subarray(113)).toEqual(new Uint8Array(87).fill(7));
      }
    }
  });

  it('accepts an empty target for an empty or missing value', () => {
    for (const _ of TIMES) {
      expect(store.getInto('empty', new Uint8Array(0))).toBe(0);
      expect(store.getInto('missing', new Uint8Array(0))).toBe(-1);
    }
  });

  it('accepts Buffers, shared memory and resizable memory', () => {
    const growing = new ResizableBuffer(50, { maxByteLength: 1_000 });
    const tracking = new Uint8Array(growing);
    for (const _ of TIMES) {
      for (const target of [
        Buffer.from('of the pool'.repeat(20)),
        new Uint8Array(new SharedArrayBuffer(128)),
        new Uint8Array(new SharedArrayBuffer(128), 3, 100),
      ]) {
        expect(store.getInto(KEY, target)).toBe(100);
        expect(Buffer.compare(target.subarray(0, 100), VALUE)).toBe(0);
      }
      growing.resize(50);
      expect(() => store.getInto(KEY, tracking)).toThrow(/the target is too small/);
      growing.resize(100);
      expect(store.getInto(KEY, tracking)).toBe(100);
      expect(Buffer.compare(tracking, VALUE)).toBe(0);
    }
  });

  it('refuses a detached target', () => {
    for (const _ of TIMES) {
      const target = new Uint8Array(200);
      structuredClone(target, { transfer: [target.buffer] });
      expect(() => store.getInto(KEY, target)).toThrow(
        expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }),
      );
      // A view whose memory has shrunk.
      const shrinking = new ResizableBuffer(200, { maxByteLength: 200 });
      const part = new Uint8Array(shrinking, 50, 120);
      shrinking.resize(60);
      expect(() => store.getInto(KEY, part)).toThrow(
        expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' }),
      );
    }
  });

  it('may overwrite the bytes of its key', () => {
    for (const _ of TIMES) {
      const memory = new Uint8Array(300);
      const key = memory.subarray(40, 40 + KEY.length);
      key.set(Buffer.from(KEY));
      expect(store.getInto(key, memory)).toBe(100);
      expect(memory.subarray(0, 100)).toEqual(VALUE);
    }
  });
});

describe('keys', () => {
  it('can be in any kind of memory', async () => {
    const text = Buffer.from(KEY);
    const memory = new Uint8Array(64).fill(0xee);
    memory.set(text, 9);
    const shared = new Uint8Array(new SharedArrayBuffer(64), 5, text.length);
    shared.set(text);
    const growing = new ResizableBuffer(4, { maxByteLength: 64 });
    const tracking = new Uint8Array(growing);
    growing.resize(text.length);
    tracking.set(text);
    const large = new Uint8Array(8_000);
    large.set(text, 6_000);
    for (const key of [
      new Uint8Array(text),
      Buffer.from(KEY),
      memory.subarray(9, 9 + text.length),
      shared,
      tracking,
      large.subarray(6_000, 6_000 + text.length),
    ]) {
      for (const _ of TIMES) await expectReads(store, key, VALUE);
    }
    growing.resize(text.length + 1);
    for (const _ of TIMES) await expectReads(store, tracking, undefined);
  });

  it('are refused if their memory is detached', async () => {
    const key = new Uint8Array(Buffer.from(KEY));
    structuredClone(key, { transfer: [key.buffer] });
    await store.put('', VALUE);
    const refused = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT' });
    for (const read of Object.values(READ_FORMS)) {
      await expect(Promise.resolve().then(() => read(store, key))).rejects.toEqual(refused);
    }
    expect(() => store.has(key)).toThrow(refused);
  });

  it('and values can be changed by the caller after a write was called', async () => {
    const key = Buffer.from('mine');
    const value = Buffer.from('as it was');
    const written = store.put(key, value);
    key.fill(0);
    value.fill(0);
    await written;
    for (const _ of TIMES) await expectReads(store, Buffer.from('mine'), Buffer.from('as it was'));
  });
});

describe('returned values', () => {
  it('belong to the caller, or never change', async () => {
    for (const _ of TIMES) {
      store.getSync(KEY)!.fill(0);
      (await store.get(KEY))!.fill(0);
      const [one, other] = [store.getSync(KEY)!, store.getSync(KEY)!];
      one.fill(9);
      expect(other).toEqual(VALUE);
      await expectReads(store, Buffer.from(KEY), VALUE);
    }
  });
});

describe('a closed store', () => {
  it.each([false, true])(
    'refuses every read and names the store, after earlier reads: %s',
    async (read) => {
      if (read) for (const _ of TIMES) await expectReads(store, Buffer.from(KEY), VALUE);
      await store.close();
      const closed = expect.objectContaining({ code: 'DLE_CLOSED' });
      for (const key of [KEY, 'missing', '']) {
        for (const [form, ask] of Object.entries(READ_FORMS)) {
          const asked = (async () => ask(store, Buffer.from(key)))();
          await expect(asked, form).rejects.toEqual(closed);
        }
        expect(() => store.has(key)).toThrow(closed);
      }
      await expect(store.getMany([KEY])).rejects.toEqual(closed);
    },
  );
});

/** A buffer with variable length, which this version of TypeScript does not know. */
interface ResizableBuffer extends ArrayBuffer {
  resize(length: number): void;
}
const ResizableBuffer = ArrayBuffer as unknown as new (
  length: number,
  options: { maxByteLength: number },
) => ResizableBuffer;
