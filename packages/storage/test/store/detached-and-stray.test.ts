import { temporaryFolder } from '@dle/common/test-support';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { expectReads } from '../support/read-forms.js';

let directory: string;
beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
});

describe.runIf(nativeStatus().loaded && process.platform === 'linux')(
  'an accidental write into a view (needs a C compiler)',
  () => {
    it('of the key of a neighbouring record does not restore a replaced value', async () => {
      const store = await LogStore.open(directory);
      for (const key of ['a', 'neighbour']) await store.put(key, 'old');
      for (const key of ['a', 'neighbour'])
        await expectReads(store, Buffer.from(key), Buffer.from('old'));
      const memory = new Uint8Array(store.getView('a')!.buffer);
      memory[Buffer.from(memory.buffer, 0, 4_096).indexOf('neighbour')]! ^= 1;
      await store.put('neighbour', 'new');
      await expectReads(store, Buffer.from('neighbour'), Buffer.from('new'));
      expect(store.stats().keys).toBe(2);
      await store.del('neighbour');
      await expectReads(store, Buffer.from('neighbour'), undefined);
      await store.close();
    });
  },
);

it('getInto of an empty value accepts a detached target', async () => {
  const store = await LogStore.open(directory);
  await store.put('empty', '');
  const target = new Uint8Array(10);
  structuredClone(target, { transfer: [target.buffer] });
  for (let times = 0; times < 3; times++) expect(store.getInto('empty', target)).toBe(0);
  await store.close();
});
