import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { LogStore } from '../../src/index.js';
import { flipEverything, IS_THOROUGH, STRIDE } from '../support/flips.js';
import { DIRECTORY, Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

/** Does the writes `from` to `to`, which overwrite and delete keys, and notes them in `model`. */
async function write(
  store: LogStore,
  model: Map<string, string>,
  from: number,
  to: number,
): Promise<void> {
  for (let i = from; i < to; i++) {
    const key = `key ${i % 17}`;
    // Every other value can be compressed.
    const filler = i % 2 === 0 ? '.' : createHash('sha512').update(`${i}`).digest('hex');
    const value = `${i}`.padEnd(90 + (i % 90), filler);
    if (i % 7 === 6) {
      await store.del(key);
      model.delete(key);
    } else {
      await store.put(key, value);
      model.set(key, value);
    }
  }
}

const countFiles = async ({ vfs }: Machine, end: string): Promise<number> =>
  (await vfs.list(DIRECTORY)).filter((name) => name.endsWith(end)).length;

describe('a store with one changed bit', () => {
  it('never returns wrong data, and names the damaged file and place', async () => {
    const machine = new Machine();
    const model = new Map<string, string>();
    const store = await openStore(machine, { compaction: { automatic: false } });
    await write(store, model, 0, 44);
    await store.close();
    expect(await countFiles(machine, '.directory')).toBeGreaterThan(1);
    // A step of 3 changes a byte in each field of 4 bytes.
    const outcomes = await flipEverything(machine, model, { step: 3 });
    expect(outcomes.refused).toBeGreaterThan(0);
    expect(outcomes.found).toBeGreaterThan(0);
    expect(outcomes.harmless).toBeGreaterThan(0);
  });

  it.each([true, false])(
    'never returns wrong data after compaction and more writes (compression: %s)',
    async (compression) => {
      const machine = new Machine();
      const model = new Map<string, string>();
      const store = await openStore(machine, { compaction: { automatic: false }, compression });
      await write(store, model, 0, 36);
      await store.compact();
      await write(store, model, 36, 64);
      await store.close();
      expect(await countFiles(machine, '.sorted')).toBe(1);
      expect(await countFiles(machine, 'manifest')).toBe(1);
      expect(await countFiles(machine, '.segment')).toBeGreaterThan(1);
      const outcomes = await flipEverything(machine, model, { chosen: /manifest|sorted/ });
      // A store with any damage in its manifest is refused.
      expect(outcomes.refused).toBeGreaterThan((IS_THOROUGH ? 160 : 10) / STRIDE);
      expect(outcomes.found).toBeGreaterThan((IS_THOROUGH ? 1_000 : 60) / STRIDE);
      expect(outcomes.harmless).toBeGreaterThan(0);
    },
  );
});
