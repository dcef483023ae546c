import { describe, expect, it } from 'vitest';
import { type LogStore, nativeStatus, type Snapshot } from '../../src/index.js';
import { readersOf } from '../../src/internal.js';
import { Desk } from '../support/compacting.js';

const desk = new Desk();

const READS: Record<string, (store: LogStore, snapshot: Snapshot) => Promise<unknown>> = {
  get: (store) => store.get('key'),
  getMany: (store) => store.getMany(['key']),
  'get of a snapshot': (store, snapshot) => store.get('key', { snapshot }),
  'a range': (store) => store.values({ prefix: 'k' }).all(),
};

describe.each(Object.entries(READS))('a loop that awaits %s', (_, read) => {
  it('lets timers and writes run', async () => {
    const store = await desk.open();
    await store.put('key', 'value');
    using snapshot = store.snapshot();
    await read(store, snapshot);
    const written = new Promise((resolve) => setTimeout(() => resolve(store.put('end', '')), 1));
    for (let reads = 0; reads < 1e6 && !store.has('end'); reads++) await read(store, snapshot);
    expect(store.has('end')).toBe(true);
    await written;
  });

  it.runIf(nativeStatus().loaded)('needs no turn for each cached record', async () => {
    const store = await desk.open();
    await store.put('key', 'value');
    using snapshot = store.snapshot();
    let turns = 0;
    let next = setImmediate(function count() {
      turns++;
      next = setImmediate(count);
    });
    let atOnce = 0;
    for (let reads = 0; reads < 100; reads++) {
      const before = turns;
      expect(String(await read(store, snapshot))).toBe('value');
      if (turns === before) atOnce++;
    }
    clearImmediate(next);
    expect(atOnce).toBeGreaterThan(20);
  });
});

it.runIf(nativeStatus().loaded)('getMany leaves megabytes to the thread pool', async () => {
  const store = await desk.open();
  await store.put('key', new Uint8Array(600_000));
  await store.get('key');
  const { many } = readersOf(store);
  expect(many.getCached(['key'])).toHaveLength(1);
  expect(many.getCached(['key', 'key'])).toBeUndefined();
});

it.each([100, 5_000, 20_000])('get returns %i bytes that can be transferred', async (length) => {
  const store = await desk.open();
  await store.put('key', new Uint8Array(length));
  await store.get('key');
  const { buffer } = (await store.get('key'))!;
  expect(structuredClone(buffer, { transfer: [buffer] }).byteLength).toBe(length);
});
