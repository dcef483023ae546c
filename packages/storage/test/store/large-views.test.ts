import { randomBytes } from 'node:crypto';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';

const MIB = 1024 * 1024;

it.runIf(nativeStatus().loaded && process.platform === 'linux')(
  'views of a large segment copy nothing, and have no buffer that starts a full collection (needs a C compiler)',
  { tags: 'long' },
  async () => {
    const directory = temporaryFolder(onTestFinished);
    await using store = await LogStore.open(directory);
    // One entry gets one segment. The third value has the largest size, and begins near 16 MiB.
    const values = [8, 7.999, 8, 0.001, 8, 8, 8, 1].map((mib) => randomBytes(Math.ceil(mib * MIB)));
    await store.batch(values.map((value, at) => ({ type: 'put', key: `${at}`, value })));
    for (const [at, value] of values.entries()) {
      const key = `${at}`;
      // The first read maps the segment.
      store.getView(key);
      const entries = [store.getEntry(key)!, store.getManyEntries([key])[0]!];
      expect(entries.map(({ index }) => index)).toEqual([1, 1]);
      for (const entry of entries) {
        expect(value.equals(entry.value)).toBe(true);
        expect(entry.value.buffer.byteLength).toBeLessThanOrEqual(Math.max(value.length, 16_384));
      }
      const view = store.getView(key)!;
      expect(value.equals(view)).toBe(true);
      expect(view.buffer === store.getView(key)!.buffer).toBe(true);
      expect(view.buffer.byteLength).toBeLessThan(32 * MIB);
    }
  },
);
