import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { rounds, temporaryFolder } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { decodeBlock } from '../../src/compression/lz4-decode.js';
import { Lz4Encoder } from '../../src/compression/lz4-encoder.js';
import {
  createRecordCompressor,
  TypescriptCompressor,
} from '../../src/compression/record-compressor.js';
import { StoredRecord } from '../../src/compression/stored-record.js';
import { EntryBatchBuilder, nativeBinding, RecordView } from '../../src/internal.js';

const decode = nativeBinding()?.decodeBlock ?? decodeBlock;

/** Bytes that repeat a few phrases, with runs and noise between them. */
const PHRASES = ['{"state":"paid",', '"city":"Bern"', 'ab', 'abc', '\0', 'https://example.com/'];
const piece = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...PHRASES).map((text) => Buffer.from(text)) },
  { weight: 2, arbitrary: fc.uint8Array({ maxLength: 40 }) },
  fc.uint8Array({ minLength: 250, maxLength: 600 }),
  fc
    .tuple(fc.constantFrom(...PHRASES), fc.oneof(fc.nat(600), fc.nat(20), fc.nat(80_000)))
    .map(([text, length]) => Buffer.alloc(length, text)),
);
const bytes = fc.array(piece, { maxLength: 10 }).map((pieces) => Buffer.concat(pieces));
const dictionary = bytes.map((all) => all.subarray(0, 32 * 1024));

function blockOf(known: Uint8Array, input: Uint8Array): Uint8Array {
  const block = new Uint8Array(input.length + Math.ceil(input.length / 200) + 16);
  return block.slice(0, new Lz4Encoder(known).encode(input, block));
}

function expectDecoded(block: Uint8Array, known: Uint8Array, input: Uint8Array): void {
  for (const one of new Set([decode, decodeBlock])) {
    const output = new Uint8Array(input.length);
    expect(one(block, known, output)).toBe(block.length);
    expect(Buffer.compare(output, input)).toBe(0);
  }
}

it('a block decodes to its input', async () => {
  await fc.assert(
    fc.property(dictionary, bytes, (known, input) => {
      expectDecoded(blockOf(known, input), known, input);
    }),
  );
});

const hasLiblz4 = spawnSync('cc', ['-E', '-'], { input: '#include <lz4hc.h>' }).status === 0;

it.skipIf(!hasLiblz4)("liblz4 and dle read each other's blocks (needs liblz4-dev)", async () => {
  const folder = temporaryFolder(onTestFinished);
  const program = join(folder, 'liblz4');
  execFileSync('cc', [join(import.meta.dirname, '../support/liblz4.c'), '-llz4', '-o', program]);
  const check = (known: Uint8Array, input: Uint8Array): void => {
    const run = (mode: string, given: Uint8Array): Buffer =>
      execFileSync(program, [mode, `${known.length}`, `${input.length}`], {
        input: Buffer.concat([known, given]),
      });
    expect(Buffer.compare(run('decode', blockOf(known, input)), input)).toBe(0);
    expectDecoded(run('encode', input), known, input);
  };
  // This match begins in the dictionary and goes on in the output.
  check(Buffer.from('0123456789abc'), Buffer.from('789abc'.repeat(20)));
  await fc.assert(fc.property(dictionary, bytes, check), { numRuns: rounds(25) });
});

it('both decoders stay within their buffers, and agree, whatever a block holds', async () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 15, 240, 255)), {
    maxLength: 4,
  });
  const shift = fc.oneof(fc.constant(0), fc.integer({ min: -20, max: 20 }));
  const small = bytes.map((all) => all.subarray(0, 700));
  await fc.assert(
    fc.property(small, small, changes, shift, shift, (known, input, changed, cut, more) => {
      const block = blockOf(known, input).slice(0, cut < 0 ? cut : undefined);
      for (const [at, byte] of changed) block[at % block.length] = byte;
      const length = Math.max(0, input.length + more);
      // The sanitizers see an access beyond memory of the exact size.
      const exact = (from: Uint8Array): Uint8Array => {
        const copy = new Uint8Array(new ArrayBuffer(from.length));
        copy.set(from);
        return copy;
      };
      const [own, other] = [new Uint8Array(length + 64).fill(7), new Uint8Array(length)];
      const used = decode(exact(block), exact(known), own.subarray(32, 32 + length));
      expect(used).toBe(decodeBlock(block, known, other));
      expect(own.subarray(0, 32).every((byte) => byte === 7)).toBe(true);
      expect(own.subarray(-32).every((byte) => byte === 7)).toBe(true);
      if (used > 0) expect(Buffer.compare(own.subarray(32, -32), other)).toBe(0);
    }),
    { numRuns: rounds(2_000) },
  );
});

function recordsOf(index: number, changes: readonly [Uint8Array, Uint8Array | null][]): Uint8Array {
  const builder = new EntryBatchBuilder(index, 0);
  for (const [key, value] of changes) {
    if (value === null) builder.delete(key);
    else builder.put(key, value);
    builder.endEntry();
  }
  return builder.finish().bytes;
}

it('short records hold the same as those of the log, and have the same bytes without the addon', async () => {
  const key = fc.oneof(fc.uint8Array(), fc.uint8Array({ minLength: 250, maxLength: 260 }));
  const changes = fc.array(fc.tuple(key, fc.option(bytes)), { minLength: 1, maxLength: 8 });
  const index = fc.constantFrom(1, 254, 65_534, 2 ** 32 - 2, 2 ** 48 - 2, 2 ** 53 - 20);
  await fc.assert(
    fc.property(dictionary, index, changes, (known, first, all) => {
      const records = recordsOf(first, all);
      const [short, other] = [createRecordCompressor(), new TypescriptCompressor()].map((one) => {
        const target = new Uint8Array(records.length).fill(9);
        one.begin(known);
        return target.subarray(0, one.compress(records, target));
      });
      expect(Buffer.compare(short!, other!)).toBe(0);
      const [stored, plain] = [new StoredRecord(short!), new RecordView(records)];
      stored.dictionaries = () => [known];
      while (plain.end < records.length) {
        plain.read(plain.end);
        stored.read(stored.end);
        expect(Buffer.compare(stored.expanded(), records.subarray(plain.offset, plain.end))).toBe(
          0,
        );
      }
      expect(stored.end).toBe(short!.length);
    }),
    { numRuns: rounds(60) },
  );
});

it.each([10, 300, 70_000])('each changed bit in the header of a value of %d is found', (length) => {
  const records = recordsOf(2 ** 24, [[Buffer.from('key'), Buffer.alloc(length, 'value ')]]);
  const [compressor, short] = [createRecordCompressor(), new Uint8Array(records.length)];
  compressor.begin(new Uint8Array(0));
  compressor.compress(records, short);
  const record = new StoredRecord(short);
  record.read(0);
  for (let bit = 8 * record.keyStart - 1; bit >= 0; bit--) {
    short[bit >> 3]! ^= 1 << (bit & 7);
    expect(() => record.readHeader(0)).toThrow(expect.objectContaining({ code: 'DLE_CORRUPT' }));
    short[bit >> 3]! ^= 1 << (bit & 7);
  }
});
