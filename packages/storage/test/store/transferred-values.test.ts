import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore } from '../../src/index.js';
import { textOf } from '../support/stores.js';

let directory: string;
let store: LogStore;

beforeEach(async () => {
  directory = temporaryFolder(onTestFinished);
  store = await LogStore.open(directory);
  for (const key of ['a', 'b', 'c']) await store.put(key, `value of ${key}`);
});
afterEach(async () => {
  await store.close();
});

/** Transfers the memory to another thread. */
function transfer(bytes: Uint8Array): void {
  try {
    structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
  } catch (thrown) {
    // Node refuses to transfer memory that several values share.
    expect(thrown).toMatchObject({ name: 'DataCloneError' });
  }
}

const past = () => store.snapshot();

/** All methods that return keys or values. */
const FORMS: Record<string, () => Promise<(Uint8Array | undefined)[]>> = {
  getSync: async () => ['a', 'b', 'c'].map((key) => store.getSync(key)),
  'getSync of a snapshot': async () => {
    const snapshot = past();
    return ['a', 'b', 'c'].map((key) => store.getSync(key, { snapshot }));
  },
  getView: async () => ['a', 'b', 'c'].map((key) => store.getView(key)),
  get: () => Promise.all(['a', 'b', 'c'].map((key) => store.get(key))),
  getMany: () => store.getMany(['a', 'b', 'c'], { snapshot: past() }),
  getManySync: async () => store.getManySync(['a', 'b', 'c']),
  iterator: async () => (await store.iterator().all()).flat(),
  'iterator, one by one': async () => {
    return (await Array.fromAsync(store.iterator({ reverse: true }))).flat();
  },
  keys: () => store.keys().all(),
  values: () => store.values({ snapshot: past() }).all(),
  snapshotKeys: async () => {
    return store
      .snapshotKeys()
      .next(1_000)
      .flatMap(({ key, value }) => [key, value]);
  },
};

describe('a value that is transferred to another thread', () => {
  it.each(Object.entries(FORMS))('does not change other values: %s', async (_, read) => {
    const found = await read();
    const before = found.map(textOf);
    expect(before.length).toBeGreaterThan(2);
    transfer(found[0]!);
    expect(found.slice(1).map(textOf)).toEqual(before.slice(1));
    transfer(found.at(-1)!);
    expect(found.slice(1, -1).map(textOf)).toEqual(before.slice(1, -1));
    expect((await read()).map(textOf)).toEqual(before);
    expect(textOf(store.getSync('b'))).toBe('value of b');
  });

  it('can be part of a byte stream: later reads get other memory', async () => {
    const start = (controller: ReadableByteStreamController): void => {
      try {
        controller.enqueue(store.getSync('a')!);
      } catch (thrown) {
        expect(thrown).toBeInstanceOf(TypeError);
      }
    };
    new ReadableStream({ type: 'bytes', start });
    await store.put('empty', '');
    expect(textOf(store.getSync('empty'))).toBe('');
    expect(textOf(store.getSync('b'))).toBe('value of b');
  });

  it('can be the body of a response and a part of a blob, also for the compiler', async () => {
    expect(await new Response(store.getSync('a')).text()).toBe('value of a');
    const blob = new Blob([...(await store.values().all()), ...(await store.keys().all())]);
    expect(await blob.text()).toBe('value of avalue of bvalue of cabc');
  });

  it('can be part of an unfinished write, which has copied it', async () => {
    const [key, value] = ['key', 'value'].map((text) => new Uint8Array(Buffer.from(text)));
    const other = new Uint8Array(Buffer.from('other'));
    const writes = [
      store.put(key!, value!),
      store.batch([{ type: 'put', key: other, value: value! }]),
    ];
    for (const bytes of [key!, value!, other]) {
      structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
    }
    await Promise.all(writes);
    expect((await store.getMany(['key', 'other'])).map(textOf)).toEqual(['value', 'value']);
    expect((await store.verify()).damage).toEqual([]);
  });
});
