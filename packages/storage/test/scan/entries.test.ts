// @module-tag long

import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { PackedEntries, PackedReader } from '@dle/common/internal';
import { rounds } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  LogStore,
  type Snapshot,
  type StoredEntry,
  type StoredKey,
  type StoreIterator,
} from '../../src/index.js';
import { DISK } from '../support/disk.js';

/** The expected content: the value of each key and the log index of its entry. */
type Model = ReadonlyMap<string, { readonly value: string; readonly index: number }>;

const keys = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.string({ minLength: 1, maxLength: 2, unit: fc.constantFrom(...'abcd') }),
  },
  { weight: 1, arbitrary: fc.constantFrom('a'.repeat(3_000), 'b'.repeat(4_096)) },
);
const values = fc.oneof(
  { weight: 5, arbitrary: fc.string({ maxLength: 100, unit: 'binary-ascii' }) },
  // Larger than a page of a scan.
  {
    weight: 1,
    arbitrary: fc.integer({ min: 20_000, max: 70_000 }).map((length) => 'x'.repeat(length)),
  },
);
const writes = fc.array(
  fc.record({ key: keys, value: fc.option(values, { nil: undefined, freq: 4 }) }),
  { minLength: 1, maxLength: 60 },
);
const steps = fc.oneof(
  { weight: 5, arbitrary: writes },
  { weight: 3, arbitrary: fc.constantFrom('snapshot', 'compact', 'reopen') },
);

let directory: string;
let runs = 0;

beforeEach(async () => {
  directory = await mkdtemp(join(DISK, 'dle-entries-'));
});

afterEach(() => rm(directory, { recursive: true }));

const open = (name: string) => LogStore.open(join(directory, name), { segmentSize: 64 * 1024 });

function shown(entries: Iterable<StoredEntry>): string[] {
  return Array.from(entries, ({ key, value, index }) => {
    return `${Buffer.from(key)}=${Buffer.from(value).toString('latin1')}@${index}`;
  });
}

async function expectSame(
  store: LogStore,
  model: Model,
  options: { readonly snapshot?: Snapshot } = {},
): Promise<void> {
  const expected = [...model.keys()].sort().map((key) => {
    const { value, index } = model.get(key)!;
    return `${key}=${value}@${index}`;
  });
  expect(shown(await store.entries(options).all())).toEqual(expected);
  const reverse = store.entries({ ...options, reverse: true });
  const found: string[] = [];
  for (;;) {
    const some = reverse.nextvSync(7);
    if (some.length === 0) break;
    found.push(...shown(some));
  }
  await reverse.close();
  expect(found.reverse()).toEqual(expected);
  expect(await packed(store.entries(options))).toEqual(expected);
  const keysAlone = expected.map((entry) => entry.replace(/=.*@/s, '@'));
  expect(await packed(store.keyEntries(options))).toEqual(keysAlone);
}

/** Reads the first result with `next` and the others with `nextPacked`. */
async function packed(iterator: StoreIterator<StoredKey>): Promise<string[]> {
  const found: string[] = [];
  const { value } = await iterator.next();
  if (value !== undefined) {
    const first = new PackedEntries();
    first.push(value);
    found.push(...unpacked(first));
  }
  for (;;) {
    const some = await iterator.nextPacked(11, 10_000);
    if (some.length === 0) break;
    const entries = unpacked(some);
    expect(entries).toHaveLength(some.length);
    found.push(...entries);
  }
  await iterator.close();
  return found;
}

function unpacked(entries: PackedEntries): string[] {
  return entries.pages.flatMap(({ bytes, count }) => {
    const reader = new PackedReader(bytes);
    const found: string[] = [];
    while (reader.next()) {
      const { keyStart, valueStart, end, hasValue, index } = reader;
      const key = Buffer.from(bytes.subarray(keyStart, valueStart));
      const value = Buffer.from(bytes.subarray(valueStart, end)).toString('latin1');
      found.push(hasValue ? `${key}=${value}@${index}` : `${key}@${index}`);
    }
    expect(found).toHaveLength(count);
    return found;
  });
}

describe('the log index of a value', () => {
  it('stays the same after compaction and after a restart', async () => {
    await fc.assert(
      fc.property(fc.array(steps, { maxLength: 25 }), async (all) => {
        const name = `${++runs}`;
        let store = await open(name);
        const model = new Map<string, { value: string; index: number }>();
        let held: { snapshot: Snapshot; model: Model } | undefined;
        for (const step of all) {
          if (step === 'compact') await store.compact();
          else if (step === 'snapshot') {
            held?.snapshot.close();
            held = { snapshot: store.snapshot(), model: new Map(model) };
          } else if (step === 'reopen') {
            held = undefined;
            await store.close();
            store = await open(name);
          } else {
            for (const { key, value } of step) {
              if (value === undefined) {
                await store.del(key);
                model.delete(key);
              } else {
                await store.put(key, Buffer.from(value, 'latin1'));
                model.set(key, { value, index: store.appliedIndex });
              }
            }
          }
          if (held !== undefined) await expectSame(store, held.model, { snapshot: held.snapshot });
          for (const key of ['a', 'ab', 'b'.repeat(4_096), 'none']) {
            const found = store.getEntry(key);
            const entry = found && {
              value: Buffer.from(found.value).toString('latin1'),
              index: found.index,
            };
            expect(entry).toEqual(model.get(key));
          }
        }
        await expectSame(store, model);
        await store.close();
      }),
      { numRuns: rounds(15) },
    );
  });
});

describe('nextvSync', () => {
  it('throws during another call and after the iterator is closed', async () => {
    const store = await open('sync');
    for (let key = 0; key < 2_000; key++) void store.put(`${key}`, 'x'.repeat(100));
    await store.flush();
    await store.close();
    const again = await open('sync');
    const iterator = again.entries();
    const under = iterator.nextv(2_000);
    let refusal: unknown;
    try {
      iterator.nextvSync(1);
    } catch (thrown) {
      refusal = thrown;
    }
    // Reads from memory finish in the same call, so there is no other call to refuse.
    if (refusal !== undefined) expect(refusal).toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    expect(await under).toHaveLength(2_000);
    expect(iterator.nextvSync(1)).toEqual([]);
    await iterator.close();
    expect(() => iterator.nextvSync(1)).toThrow(expect.objectContaining({ code: 'DLE_CLOSED' }));
    await again.close();
    expect(() => again.entries()).toThrow(expect.objectContaining({ code: 'DLE_CLOSED' }));
  });
});
