import { compareBytes, concatBytes } from '@dle/common';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { createHintFileEncoder } from '../../src/hint-files/create-hint-file-encoder.js';
import { createSegmentKeys } from '../../src/hint-files/create-segment-keys.js';
import type { HintFileCounts } from '../../src/hint-files/hint-file-format.js';
import { entryAt, KeyEntryView } from '../../src/hint-files/key-block.js';
import { readPackedBlock } from '../../src/hint-files/packed-block.js';
import { nativeStatus } from '../../src/index.js';
import { EntryBatch, EntryBatchBuilder, Namespace, RecordKind } from '../../src/internal.js';
import { nativeBinding } from '../../src/native/native.js';

const SEGMENT = 7;
const ORIGIN = { name: 'a hint file', offset: 0 };

/** Few different keys, so that they are written again: short, long, and with common prefixes. */
function keyOf(draw: number): Uint8Array {
  const [kind, number] = [draw % 12, Math.floor(draw / 12)];
  if (kind === 0) return new Uint8Array(3_000 + (number % 1_097)).fill(number % 4);
  if (kind === 1) return new Uint8Array(number % 12).fill(number % 3);
  return Buffer.from(`users/0000/${number % 400}`.padEnd(kind * 3, '.'));
}

const draws = fc.array(fc.nat(2 ** 14), { minLength: 1, maxLength: 200 });

/** Encodes a record for each draw. An entry ends after each draw that is divisible by three. */
function encode(draws: readonly number[], firstIndex: number, term: number): EntryBatch {
  const builder = new EntryBatchBuilder(firstIndex, term);
  for (const [place, draw] of draws.entries()) {
    const key = keyOf(draw);
    if (draw % 5 === 0) builder.delete(key);
    else if (draw % 11 === 0) builder.opaque(Namespace.system, key, new Uint8Array(draw % 9));
    else builder.put(key, new Uint8Array(draw % 300));
    if (draw % 3 === 0 || place === draws.length - 1) builder.endEntry();
  }
  return builder.finish();
}

interface Entry {
  readonly key: Uint8Array;
  readonly recordOffset: number;
  readonly index: number;
  readonly valueLength: number;
  readonly kind: RecordKind;
}

/** Reads the keys of all blocks, and verifies the fences. */
function entriesOf(blocks: readonly Uint8Array[], counts: HintFileCounts, firstIndex: number) {
  expect(blocks).toHaveLength(counts.blocks + counts.fences);
  const entries: Entry[] = [];
  const firstKeys: Uint8Array[] = [];
  const fences: Uint8Array[] = [];
  for (const [number, packed] of blocks.entries()) {
    const block = readPackedBlock(packed, SEGMENT, number, ORIGIN);
    const view = new KeyEntryView(block.bytes);
    for (let place = 0; place < block.count; place++) {
      view.moveTo(entryAt(block, place));
      const key = Uint8Array.from(view.key);
      if (number >= counts.blocks) fences.push(key);
      else {
        if (place === 0) firstKeys.push(key);
        const { recordOffset, relativeIndex, valueLength, kind } = view;
        entries.push({ key, recordOffset, index: firstIndex + relativeIndex, valueLength, kind });
      }
    }
  }
  expect(fences).toEqual(counts.blocks > 1 ? firstKeys : []);
  expect(counts.keys).toBe(entries.length);
  expect(counts.tombstones).toBe(entries.filter(({ kind }) => kind === RecordKind.delete).length);
  return entries;
}

function sorted(newest: ReadonlyMap<string, Entry>): Entry[] {
  return [...newest.values()].sort((a, b) => compareBytes(a.key, b.key));
}

describe('the hint file of a segment', () => {
  it('lists the newest record of each key', async () => {
    let most = 0;
    const frames = fc.array(draws, { minLength: 1, maxLength: 20 });
    const property = fc.property(frames, async (frames) => {
      const keys = createSegmentKeys();
      const newest = new Map<string, Entry>();
      let [offset, index] = [64, 5];
      for (const some of frames) {
        const batch = encode(some, index, 1);
        const found = keys.addFrame(batch.bytes, offset);
        batch.forEachRecord((record) => {
          if (record.kind !== RecordKind.put && record.kind !== RecordKind.delete) return;
          if (found === undefined) keys.add(record, offset + record.offset);
          const { valueLength, kind } = record;
          const key = Uint8Array.from(record.key);
          const recordOffset = offset + record.offset;
          const entry = { key, recordOffset, index: record.index, valueLength, kind };
          newest.set(Buffer.from(key).toString('hex'), entry);
        });
        index = batch.lastIndex + 1;
        offset += batch.bytes.length;
      }
      await keys.sort(() => undefined);
      expect(keys.size).toBe(newest.size);
      const blocks: Uint8Array[] = [];
      const generator = keys.blocks(SEGMENT, 5);
      let next = generator.next();
      for (; next.done !== true; next = generator.next()) blocks.push(Uint8Array.from(next.value));
      expect(entriesOf(blocks, next.value, 5)).toEqual(sorted(newest));
      most = Math.max(most, next.value.blocks);
      keys.release();
    });
    await fc.assert(property, { numRuns: 60 });
    expect(most).toBeGreaterThan(2);
  });

  it.each([1, 2, 3])('sorts many keys that differ in %i bytes behind one prefix', async (bytes) => {
    const builder = new EntryBatchBuilder(5, 1);
    const lengths = new Map<string, number>();
    for (let at = 0; at < 3_000; at++) {
      const number = `${(at * 7_919) % 1_000}`.slice(0, bytes);
      // The keys of the third kind are still alike behind their common prefix.
      const key = [`${at}`, `pages of one/${number}`, `pages of two/${at % 2}/and more/${number}`];
      builder.put(Buffer.from(key[at % 3]!), new Uint8Array(at % 250));
      lengths.set(key[at % 3]!, at % 250);
    }
    builder.endEntry();
    const batch = builder.finish();
    const keys = createSegmentKeys();
    if (keys.addFrame(batch.bytes, 64) === undefined) {
      batch.forEachRecord((record) => keys.add(record, 64 + record.offset));
    }
    await keys.sort(() => undefined);
    const blocks: Uint8Array[] = [];
    const generator = keys.blocks(SEGMENT, 5);
    let next = generator.next();
    for (; next.done !== true; next = generator.next()) blocks.push(Uint8Array.from(next.value));
    expect(
      entriesOf(blocks, next.value, 5).map((one) => [`${Buffer.from(one.key)}`, one.valueLength]),
    ).toEqual([...lengths].sort(([one], [other]) => (one < other ? -1 : 1)));
    keys.release();
  });

  it('is sorted in many steps, also if most keys are alike in their first bytes', async () => {
    const keys = createSegmentKeys();
    const keyAt = (at: number): string => `${at % 4} shared by a quarter/${(at * 7_919) % 100_003}`;
    const names = Array.from({ length: 100_000 }, (_, at) => keyAt(at));
    const builder = new EntryBatchBuilder(5, 1);
    for (const name of names) {
      builder.put(Buffer.from(name), new Uint8Array(0));
      builder.endEntry();
    }
    builder.finish().forEachRecord((record) => keys.add(record, 64 + record.offset));
    const pause = vi.fn(() => undefined);
    await keys.sort(pause);
    expect(pause.mock.calls.length).toBeGreaterThan(30);
    const blocks: Uint8Array[] = [];
    const generator = keys.blocks(SEGMENT, 5);
    let next = generator.next();
    for (; next.done !== true; next = generator.next()) blocks.push(Uint8Array.from(next.value));
    const found = entriesOf(blocks, next.value, 5).map(({ key }) => `${Buffer.from(key)}`);
    expect(found.join()).toBe(names.sort().join());
    keys.release();
  });

  it('lists sorted records while they are written, however many at a time', async () => {
    const property = fc.property(draws, fc.integer({ min: 1, max: 300 }), (draws, together) => {
      const newest = new Map<string, Entry>();
      for (const draw of draws) {
        const key = Uint8Array.from(keyOf(draw));
        const kind = draw % 5 === 0 ? RecordKind.delete : RecordKind.put;
        const valueLength = kind === RecordKind.delete ? 0 : draw % 200;
        const entry = { key, recordOffset: 0, index: 5 + draw, valueLength, kind };
        newest.set(Buffer.from(key).toString('hex'), entry);
      }
      const encoder = createHintFileEncoder(SEGMENT, 5);
      const blocks: Uint8Array[] = [];
      const expected: Entry[] = [];
      let offset = 64;
      const all = sorted(newest);
      for (let from = 0; from < all.length; from += together) {
        const records: Uint8Array[] = [];
        let length = 0;
        for (const entry of all.slice(from, from + together)) {
          const builder = new EntryBatchBuilder(entry.index, 1);
          if (entry.kind === RecordKind.delete) builder.delete(entry.key);
          else builder.put(entry.key, new Uint8Array(entry.valueLength));
          builder.endEntry();
          const { bytes } = builder.finish();
          expected.push({ ...entry, recordOffset: offset + length });
          records.push(bytes);
          length += bytes.length;
        }
        const bytes = concatBytes(records);
        for (const block of encoder.addRecords(bytes, offset)) blocks.push(Uint8Array.from(block));
        offset += length;
        // The caller may reuse its memory.
        bytes.fill(0xee);
      }
      for (const block of encoder.finish()) blocks.push(Uint8Array.from(block));
      expect(entriesOf(blocks, encoder.counts, 5)).toEqual(expected);
      expect(encoder.highestIndex).toBe(Math.max(...expected.map(({ index }) => index)));
    });
    await fc.assert(property);
  });

  it('refuses a record with a lower index than the first one', () => {
    const { bytes } = encode([1], 4, 1);
    const encoder = createHintFileEncoder(SEGMENT, 5);
    expect(() => [...encoder.addRecords(bytes, 64)]).toThrow(/index/);
  });
});

describe.runIf(nativeStatus().loaded)('the key collector of the addon (needs a C compiler)', () => {
  it('accepts the frames that EntryBatch.decode accepts', async () => {
    const batch = fc.record({ draws, gap: fc.constantFrom(0, 0, 0, 1, -1), term: fc.nat(2) });
    let [accepted, refused] = [0, 0];
    const property = fc.property(fc.array(batch, { minLength: 1, maxLength: 4 }), (batches) => {
      let index = 5;
      const parts = batches.map(({ draws, gap, term }) => {
        const part = encode(draws, index + gap, term);
        index = part.lastIndex + 1;
        return part.bytes;
      });
      const bytes = concatBytes(parts);
      let decoded: EntryBatch | undefined;
      try {
        decoded = EntryBatch.decode(Uint8Array.from(bytes));
      } catch {
        refused++;
      }
      const found = createSegmentKeys().addFrame(bytes, 4_096);
      expect(found !== undefined).toBe(decoded !== undefined);
      if (decoded === undefined) return;
      accepted++;
      const { firstIndex, lastIndex } = decoded;
      expect(found).toMatchObject({ firstIndex, lastIndex, lastTerm: decoded.termAt(lastIndex) });
    });
    await fc.assert(property);
    expect(Math.min(accepted, refused)).toBeGreaterThan(5);
  });

  it('refuses invalid arguments and keys after the start of sorting', () => {
    const binding = nativeBinding()!;
    const collector = binding.collectKeys(new Float64Array(7));
    collector.add(Buffer.from('key'), 64, 7, 3, 1);
    expect(() => collector.add(new Uint8Array(32_769), 64, 8, 3, 1)).toThrow();
    collector.beginSort();
    expect(() => collector.add(Buffer.from('other'), 128, 8, 3, 1)).toThrow();
    while (collector.stepSort() < 0);
    expect(() => collector.fillBlock(new Uint8Array(8_191), 0, 7)).toThrow(RangeError);
    expect(() => collector.fillBlock(new Uint8Array(8_192), 0, 8)).toThrow(RangeError);
    collector.fillBlock(new Uint8Array(8_192), 5, 7);
    collector.release();
    expect(collector.stepSort()).toBe(0);
    expect(() => binding.collectKeys(new Float64Array(5))).toThrow();
  });
});
