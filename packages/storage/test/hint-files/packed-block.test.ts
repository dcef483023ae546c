import { crc32 } from 'node:zlib';
import { compareBytes } from '@dle/common';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  BLOCK_HEADER_BYTES,
  type Block,
  compareEntry,
  entryAt,
  KeyEntryView,
} from '../../src/hint-files/key-block.js';
import { PACKED_BLOCK_BYTES, readPackedBlock } from '../../src/hint-files/packed-block.js';
import { PackedBlockBuilder } from '../../src/hint-files/packed-block-builder.js';
import { RecordKind, recordBytes } from '../../src/internal.js';

const ORIGIN = { name: 'a directory', offset: 0 };

interface Entry {
  readonly key: Uint8Array;
  readonly recordOffset: number;
  readonly index: number;
  readonly valueLength: number;
  readonly kind: RecordKind;
  readonly storedBytes: number;
}

const key = fc.oneof(
  fc.uint8Array({ maxLength: 5 }),
  fc.uint8Array({ minLength: 200, maxLength: 300 }),
  // Keys with a common prefix. Lengths from 256 on need a second byte.
  fc.tuple(fc.constantFrom(12, 254, 1_200, 4_093), fc.nat(999)).map(([length, number]) => {
    return Buffer.from('users/'.padEnd(length, '0') + `${number}`.padStart(3, '0'));
  }),
);

const drawnEntry = fc.record({
  key,
  recordOffset: fc.oneof(fc.nat(2 ** 28 - 1), fc.nat(300)).map((place) => place * 8),
  index: fc.oneof(
    fc.nat(9),
    fc.nat(2 ** 30),
    fc.maxSafeNat().map((index) => index % 2 ** 48),
  ),
  valueLength: fc.constantFrom(0, 7, 100, 8 * 1_024 ** 2),
  kind: fc.constantFrom(RecordKind.put, RecordKind.delete),
  units: fc.constantFrom(0, 0, 2, 255, 256, 2 ** 20),
});
/** Without `units`, the record has the size of one in the log. */
const entry: fc.Arbitrary<Entry> = drawnEntry.map(({ units, ...rest }) => {
  return { ...rest, storedBytes: 8 * units || recordBytes(rest.key.length, rest.valueLength) };
});

/** Sorted entries with different keys. */
const entries = fc.array(entry, { maxLength: 120, size: 'max' }).map((drawn) => {
  const sorted = drawn.sort((a, b) => compareBytes(a.key, b.key));
  return sorted.filter(({ key }, at) => at === 0 || compareBytes(key, sorted[at - 1]!.key) !== 0);
});

/** Packs as many entries as fit into a block. Returns their number as well. */
function pack(entries: readonly Entry[], segment = 7, number = 3): [Uint8Array, number] {
  const builder = new PackedBlockBuilder();
  const taken = entries.findIndex(({ key, index, ...rest }) => {
    return !builder.add({ ...rest, bytes: key, keyStart: 0, keyEnd: key.length }, index);
  });
  return [builder.seal(segment, number), taken < 0 ? entries.length : taken];
}

function entriesOf(block: Block): Entry[] {
  const view = new KeyEntryView(block.bytes);
  return Array.from({ length: block.count }, (_, place) => {
    view.moveTo(entryAt(block, place));
    const { recordOffset, relativeIndex: index, valueLength, kind, storedBytes } = view;
    return { key: Uint8Array.from(view.key), recordOffset, index, valueLength, kind, storedBytes };
  });
}

/** Corrects the checksums of a changed block. */
function sealed(bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint32(28, crc32(bytes.subarray(BLOCK_HEADER_BYTES)), true);
  view.setUint32(36, crc32(bytes.subarray(0, 36)), true);
  return bytes;
}

describe('a packed block of a hint file', () => {
  it('returns all entries and finds each key', async () => {
    let full = 0;
    const property = fc.property(entries, (entries) => {
      const [bytes, taken] = pack(entries);
      const block = readPackedBlock(bytes, 7, 3, ORIGIN);
      const expected = entries.slice(0, taken);
      expect(entriesOf(block)).toEqual(
        expected.map((each) => ({ ...each, key: Uint8Array.from(each.key) })),
      );
      for (const [place, { key }] of expected.entries()) {
        expect(compareEntry(block, place, key)).toBe(0);
      }
      if (taken < entries.length) full++;
    });
    await fc.assert(property);
    expect(full).toBeGreaterThan(2);
  });

  it('holds more than a thousand keys of 16 bytes', () => {
    const all = Array.from({ length: 2_000 }, (_, at) => ({
      key: Buffer.from(`key-${String(at).padStart(12, '0')}`),
      recordOffset: 64 + at * 152,
      index: (at * 7_919) % 100_000,
      valueLength: 100,
      kind: RecordKind.put,
      storedBytes: 152,
    }));
    expect(pack(all)[1]).toBeGreaterThan(1_000);
  });

  it('is refused with a typed error if its content is invalid and its checksums are correct', async () => {
    const codes = new Set<string>();
    const changes = fc.array(fc.tuple(fc.nat(400), fc.nat(255)), { minLength: 1, maxLength: 4 });
    const property = fc.property(entries, changes, (entries, changes) => {
      const [bytes] = pack(entries);
      // Change the number of entries or the entries, but not the position of the block.
      for (const [at, value] of changes) bytes[(at < 12 ? 20 : 28) + at] = value;
      try {
        const block = readPackedBlock(sealed(bytes), 7, 3, ORIGIN);
        // A block that is accepted has valid entries.
        for (const { key } of entriesOf(block)) expect(key.length).toBeLessThanOrEqual(4_096);
        codes.add('read');
      } catch (thrown) {
        codes.add((thrown as { code: string }).code);
      }
    });
    await fc.assert(property, { numRuns: 500 });
    expect([...codes].sort()).toEqual(['DLE_CORRUPT', 'DLE_FORMAT', 'read']);
  });

  it('is refused with DLE_CORRUPT if it is damaged, too short or another block', () => {
    const [bytes] = pack([
      {
        key: Buffer.from('a'),
        recordOffset: 64,
        index: 1,
        valueLength: 3,
        storedBytes: 40,
        kind: RecordKind.put,
      },
    ]);
    const corrupt = expect.objectContaining({ code: 'DLE_CORRUPT' });
    for (const at of [0, 5, 9, 20, 30, 41, PACKED_BLOCK_BYTES - 1]) {
      const damaged = Uint8Array.from(bytes);
      damaged[at]! ^= 4;
      expect(() => readPackedBlock(damaged, 7, 3, ORIGIN), `${at}`).toThrow(corrupt);
    }
    expect(() => readPackedBlock(bytes.subarray(0, 5_000), 7, 3, ORIGIN)).toThrow(corrupt);
    expect(() => readPackedBlock(bytes, 8, 3, ORIGIN)).toThrow(corrupt);
    expect(() => readPackedBlock(bytes, 7, 2, ORIGIN)).toThrow(corrupt);
  });
});
