import { compareBytes } from '@dle/common';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CandidateBatch, candidateMerge } from '../../src/compaction/candidate-batch.js';
import { type Block, KeyBlock } from '../../src/hint-files/key-block.js';
import { DONE, FOUND, KeyMerge } from '../../src/hint-files/key-merge.js';
import { readPackedBlock } from '../../src/hint-files/packed-block.js';
import { PackedBlockBuilder } from '../../src/hint-files/packed-block-builder.js';
import { RecordKind } from '../../src/internal.js';

/**
 * Few different keys, so that sources share them: short keys, and long keys with a common prefix.
 */
const key = fc.tuple(fc.nat(40), fc.constantFrom(0, 3, 30, 4_000)).map(([number, padding]) => {
  return Buffer.from(`${'x'.repeat(padding)}${number}`);
});
const source = fc.record({
  keys: fc.array(key, { maxLength: 60, size: 'max' }),
  /** Sources with the same first index may contain the same records. */
  firstIndex: fc.constantFrom(1, 1_000),
  /** Highest number of entries in a block. */
  blockEntries: fc.integer({ min: 1, max: 40 }),
});
type Drawn = typeof source extends fc.Arbitrary<infer T> ? T : never;

interface Source {
  readonly blocks: readonly KeyBlock[];
  readonly entries: readonly { readonly key: string; readonly index: number }[];
}

function sourceOf({ keys, firstIndex, blockEntries }: Drawn, slot: number): Source {
  const sorted = [...keys].sort(compareBytes);
  const unique = sorted.filter((key, at) => at === 0 || compareBytes(key, sorted[at - 1]!) !== 0);
  const blocks: KeyBlock[] = [];
  for (let from = 0; from < unique.length;) {
    const builder = new PackedBlockBuilder();
    for (let count = 0; count < blockEntries && from < unique.length; count++, from++) {
      const bytes = unique[from]!;
      const fields = { recordOffset: 64 + from * 8, valueLength: from, storedBytes: 24, bytes };
      const entry = { ...fields, kind: RecordKind.put, keyStart: 0, keyEnd: bytes.length };
      if (!builder.add(entry, bytes.length + (from % 3))) break;
    }
    const block: Block = readPackedBlock(builder.seal(1, 0), 1, 0, { name: 'a block', offset: 0 });
    blocks.push(new KeyBlock(block, slot, firstIndex));
  }
  const entries = unique.map((bytes, at) => {
    return { key: bytes.toString(), index: firstIndex + bytes.length + (at % 3) };
  });
  return { blocks, entries };
}

/** Returns each key with the highest index of all sources and the first source that has it. */
function expectedOf(sources: readonly Source[]) {
  const newest = new Map<string, { key: string; index: number; slot: number }>();
  for (const [slot, { entries }] of sources.entries()) {
    for (const entry of entries) {
      if (entry.index > (newest.get(entry.key)?.index ?? 0))
        newest.set(entry.key, { ...entry, slot });
    }
  }
  return [...newest.values()].sort((a, b) => compareBytes(Buffer.from(a.key), Buffer.from(b.key)));
}

describe('a merge of keys', () => {
  it('returns the newest record of each key in order', async () => {
    const sources = fc.array(source, { minLength: 1, maxLength: 6 });
    const property = fc.property(sources, fc.boolean(), (drawn, reverse) => {
      const all = drawn.map(sourceOf);
      const merge = new KeyMerge(reverse);
      const next = all.map(() => 0);
      const fill = (at: number): void => {
        const { blocks } = all[at]!;
        const number = next[at]!++;
        const block = reverse ? blocks[blocks.length - 1 - number] : blocks[number];
        if (block !== undefined) merge.fill(at, block, reverse ? block.count - 1 : 0);
      };
      for (const at of all.keys()) fill(at);
      const found = [];
      for (let outcome = merge.next(); outcome !== DONE; outcome = merge.next()) {
        if (outcome !== FOUND) {
          fill(outcome);
          continue;
        }
        const { entry, index, block } = merge;
        found.push({ key: Buffer.from(entry.key).toString(), index, slot: block.slot });
      }
      const expected = expectedOf(all);
      expect(found).toEqual(reverse ? expected.reverse() : expected);
    });
    await fc.assert(property);
  });

  it('fills a batch of a compaction that has to grow', () => {
    const keys = Array.from({ length: 9_000 }, (_, at) => {
      return Buffer.from(`${at}`.padStart(at % 1_000 === 0 ? 3_000 : 20, '0'));
    });
    const { blocks } = sourceOf({ keys, firstIndex: 1, blockEntries: 500 }, 7);
    const batch = new CandidateBatch();
    const merge = candidateMerge(1, { low: 1, high: 2 }, () => batch);
    let number = 0;
    do merge.fill(0, blocks[number++]!);
    while (merge.run() !== DONE && number < blocks.length);
    const found = Array.from({ length: batch.count }, (_, at) => Buffer.from(batch.keyAt(at)));
    expect(found).toEqual([...keys].sort(compareBytes));
  });
});
