import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LogStore, nativeStatus } from '../../src/index.js';
import { expectReads } from '../support/read-forms.js';

const MAPS = '/proc/self/smaps';
const MIB = 1024 * 1024;

let directory: string;
let store: LogStore;

beforeEach(async () => {
  vi.spyOn(os, 'totalmem').mockReturnValue(8 * MIB);
  directory = await mkdtemp(join(tmpdir(), 'dle-large-'));
  store = await LogStore.open(directory, { segmentSize: MIB, compaction: { automatic: false } });
});

afterEach(async () => {
  vi.restoreAllMocks();
  await store.close();
  await rm(directory, { recursive: true });
});

const keyOf = (n: number): Buffer => Buffer.from(`${n}`.padStart(6, '0'));
const valueFor = (n: number): Buffer => Buffer.alloc(n % 500 === 0 ? 250_000 : 400, `${n} `);

/** Writes nearly a MiB for each thousand keys, and reads them, which maps their segments. */
async function add(from: number, to: number): Promise<void> {
  const numbers = Array.from({ length: to - from }, (_, at) => from + at);
  await Promise.all(numbers.map((n) => store.put(keyOf(n), valueFor(n))));
  for (const n of numbers) store.getSync(keyOf(n));
}

/** Returns how the system reads the maps of the store, without repetitions. */
function advice(): string[] {
  const maps = readFileSync(MAPS, 'utf8').split(/^(?=[0-9a-f]+-)/m);
  const own = maps.filter((map) => map.includes(directory) && !map.includes('(deleted)'));
  return [...new Set(own.map((map) => (/^VmFlags:.* rr/m.test(map) ? 'pages' : 'ahead')))];
}

describe.runIf(nativeStatus().loaded && existsSync(MAPS))(
  'a store that outgrows the memory (needs a C compiler)',
  () => {
    it('stops reading ahead in all its maps, and begins again when it has shrunk', async () => {
      await add(0, 3_000);
      expect(advice()).toEqual(['ahead']);
      await add(3_000, 6_000);
      expect(advice()).toEqual(['pages']);
      await add(6_000, 8_000);
      expect(advice()).toEqual(['pages']);
      await store.batch(Array.from({ length: 8_000 }, (_, n) => ({ type: 'del', key: keyOf(n) })));
      await add(0, 2_000);
      expect(advice()).toEqual(['ahead']);
    });

    it('returns large values, and ranges in both directions', async () => {
      await add(0, 6_000);
      await store.compact();
      for (const n of [0, 1, 5_500, 5_999]) await expectReads(store, keyOf(n), valueFor(n));
      for (const reverse of [false, true]) {
        const values = await store.values({ reverse }).all();
        if (reverse) values.reverse();
        expect(values).toHaveLength(6_000);
        expect(values.findIndex((value, n) => !valueFor(n).equals(value))).toBe(-1);
      }
      expect(advice()).toContain('pages');
    });
  },
);
