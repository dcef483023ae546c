// What test runners do to the programs that they test: fake timers, and globals of another context.

import { join } from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { temporaryFolder } from '@dle/common/test-support';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { LogStore } from '../../src/index.js';

let directory: string;
beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});
afterEach(async () => {
  vi.useRealTimers();
});

it('a store works while a test replaces the timers and the time', async () => {
  const before = await LogStore.open(join(directory, 'before'));
  vi.useFakeTimers({
    toFake: ['setTimeout', 'setInterval', 'setImmediate', 'Date', 'performance', 'clearTimeout'],
  });
  const during = await LogStore.open(join(directory, 'during'), { segmentSize: 4_096 });
  for (const store of [before, during]) {
    await Promise.all(Array.from({ length: 20 }, (_, id) => store.put(`${id}`, 'x'.repeat(1_000))));
    await store.update('visits', () => '1');
    await store.compact();
    await store.scrub({ bytesPerSecond: 10_000_000 });
    expect(await store.keys().all()).toHaveLength(21);
    expect(await store.get('visits')).toBeDefined();
    await store.close();
  }
});

it('bytes and URLs of another context are accepted', async () => {
  await using store = await LogStore.open(join(directory, 'data'));
  const context = createContext({ store });
  const calls = [
    "store.put('a', new Uint8Array([1, 2, 3]))",
    "store.batch([{ type: 'put', key: Uint8Array.of(98), value: Uint8Array.of(1) }])",
    'store.update(Uint8Array.of(99), () => Uint8Array.of(1))',
    'store.getSync(Uint8Array.of(97)).length',
    'store.keys({ gte: Uint8Array.of(97) }).all()',
    "store.getInto('a', new Uint8Array(10))",
    "store.batch([], { if: { key: 'a', value: new Uint8Array([1, 2, 3]) } })",
  ];
  const results = [];
  for (const call of calls) results.push(await runInContext(call, context));
  expect(results).toMatchObject([undefined, undefined, { 0: 1 }, 3, { length: 3 }, 3, true]);
  const { href, protocol } = new URL(`file://${directory}/by-url`);
  await (await LogStore.open({ href, protocol } as URL)).close();
});
