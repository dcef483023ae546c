// @module-tag long

import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { rounds, temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { Child } from '../support/child.js';
import { expectReads } from '../support/read-forms.js';

const WORKER = new URL('../support/reading-worker.mjs', import.meta.url);
const contentOf = (key: number) => Buffer.alloc(key * 30, `value ${key} `);

const ROUNDS = 1 + rounds(1);

let directory: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

async function expectWhole(place: string): Promise<void> {
  const store = await LogStore.open(place);
  for (let key = 0; key < 150; key += 7) {
    await expectReads(store, Buffer.from(`${key}`), contentOf(key));
  }
  await store.close();
}

// Only the addon maps files.
describe.runIf(nativeStatus().loaded)(
  'threads with views of mapped files (needs a C compiler)',
  () => {
    it('can be terminated while other threads read', async () => {
      const places = [1, 2].map((n) => join(directory, `${n}`));
      for (let round = 0; round < ROUNDS; round++) {
        const workers = places.map((place) => new Worker(WORKER, { workerData: place }));
        for (const [said] of await Promise.all(workers.map((worker) => once(worker, 'message')))) {
          expect(said).toBe('reading');
        }
        // The other threads continue to read while a thread ends and its maps are removed.
        for (const worker of workers) await worker.terminate();
      }
      for (const place of places) await expectWhole(place);
    });

    it.each([
      ['exit', 7],
      ['throw', 1],
      ['end', 0],
    ])('end with their process without a crash: %s', async (how, code) => {
      const child = await Child.start('exiting-with-views.mjs', directory, how);
      expect(child.lines).toEqual(['reading,reading']);
      expect(await child.ends()).toBe(code);
      for (const name of ['1', '2']) await expectWhole(join(directory, name));
      const store = await LogStore.open(join(directory, 'main'));
      await expectReads(store, Buffer.from('key'), Buffer.from('value'.repeat(1_000)));
      await store.close();
    });
  },
);
