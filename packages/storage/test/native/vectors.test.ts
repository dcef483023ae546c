import { readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { concatBytes } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { CandidateBatch, candidateMerge } from '../../src/compaction/candidate-batch.js';
import { LiveBytes } from '../../src/files/live-bytes.js';
import { createNativeIndex } from '../../src/files/segment-maps.js';
import { createSegmentKeys } from '../../src/hint-files/create-segment-keys.js';
import { entryAt, KeyEntryView } from '../../src/hint-files/key-block.js';
import { DONE } from '../../src/hint-files/key-merge.js';
import { readPackedBlock } from '../../src/hint-files/packed-block.js';
import { EntryBatch, EntryBatchBuilder, NodeVfs, RecordKind } from '../../src/internal.js';
import { SegmentSlots } from '../../src/key-index/position.js';
import { SegmentFiles } from '../../src/log/segment-files.js';
import { nativeBinding } from '../../src/native/native.js';
import { type KeyGatherer, typescriptGatherer } from '../../src/scan/gather-keys.js';
import type { MemoryRun } from '../../src/scan/memory-run.js';
import { nativeGatherer } from '../../src/scan/native-gatherer.js';
import { runSync } from '../../src/scan/task.js';

/**
 * The tests run with the addon and without it, and compare the results of both with one table. All
 * checksums are CRC-32.
 */
interface Vector {
  readonly name: string;
  /**
   * Frames of log records. `put a 3` writes 3 bytes under the key `a`, `del a` deletes it, and
   * `a*300` stands for a key of 300 bytes. Records joined by `;` are one entry.
   */
  readonly frames: readonly (readonly string[])[];
  /** Checksum of the encoded frames. */
  readonly records: string;
  /** The newest record of each key: key, log index, offset, kind and length of the value. */
  readonly newest: readonly string[];
  /** Checksum of the blocks of the hint file. */
  readonly hintFile: string;
  /** Checksums of the sorted run of each frame, and of all runs merged. */
  readonly runs: readonly string[];
  readonly merged: string;
  /** Checksum of what a compaction of these runs knows of their records, with the key hashes. */
  readonly candidates: string;
  /** Errors of decoding the first frame after the byte at this offset has changed. */
  readonly damage: Readonly<Record<string, string>>;
}

const TABLE = new URL('./vectors.json', import.meta.url);
const VECTORS: readonly Vector[] = JSON.parse(readFileSync(TABLE, 'utf8'));

const SEGMENT = 7;
const FIRST_INDEX = 5;
const FIRST_OFFSET = 64;
const PAUSE = { runSync: () => undefined, run: () => Promise.resolve() };

const checksum = (bytes: Uint8Array): string => crc32(bytes).toString(16).padStart(8, '0');

function encode(entries: readonly string[], firstIndex: number): EntryBatch {
  const builder = new EntryBatchBuilder(firstIndex, 1);
  for (const entry of entries) {
    for (const record of entry.split(';')) {
      const [kind, name, length] = record.split(' ') as [string, string, string];
      const [text, times = '1'] = name.split('*') as [string, string];
      const key = Buffer.from(text.repeat(Number(times)));
      if (kind === 'del') builder.delete(key);
      else builder.put(key, new Uint8Array(Number(length)).fill(length.length));
    }
    builder.endEntry();
  }
  return builder.finish();
}

function createGatherer(): KeyGatherer {
  const binding = nativeBinding();
  if (binding === undefined) return typescriptGatherer;
  const slots = new SegmentSlots();
  const files = new SegmentFiles(new NodeVfs(), 'unused');
  const components = { files, slots, live: new LiveBytes(slots) };
  const options = { seed: { low: 1, high: 2 }, segmentSize: 1024 * 1024 };
  return nativeGatherer(createNativeIndex(binding, components, options));
}

/** Merges the runs as a compaction merges its inputs. */
function candidatesOf(runs: readonly MemoryRun[]): string {
  const batch = new CandidateBatch();
  const merge = candidateMerge(runs.length, { low: 1, high: 2 }, () => batch);
  const next = runs.map(() => 0);
  const fill = (source: number): void => {
    const block = runs[source]!.cached(next[source]!++);
    if (block !== undefined) merge.fill(source, block);
  };
  for (const source of runs.keys()) fill(source);
  for (let source = merge.run(); source !== DONE; source = merge.run()) fill(source);
  merge.close();
  const records = Array.from({ length: batch.count }, (_, at) => {
    const { key, index, offset, bytes } = batch.expectedAt(at);
    const text = Buffer.from(key).toString();
    return [text, index, offset, bytes, batch.hashAt(at), batch.isDelete(at)];
  });
  return checksum(Buffer.from(JSON.stringify(records)));
}

async function resultOf({ name, frames, damage }: Vector): Promise<Vector> {
  const keys = createSegmentKeys();
  const gatherer = createGatherer();
  const encoded: Uint8Array[] = [];
  const runs: MemoryRun[] = [];
  let [index, offset] = [FIRST_INDEX, FIRST_OFFSET];
  for (const frame of frames) {
    const batch = encode(frame, index);
    const { bytes } = batch;
    const whole = keys.addFrame(bytes, offset);
    batch.forEachRecord((record) => {
      if (whole === undefined) keys.add(record, offset + record.offset);
    });
    const frameEnd = offset + bytes.length;
    const piece = { bytes, offset, path: 'a file', file: SEGMENT, slot: 0, frameEnd };
    // A gatherer expects complete entries. It returns the keys up to the end of the frame.
    runs.push(gatherer.gather(piece).run!);
    encoded.push(Uint8Array.from(bytes));
    index = batch.lastIndex + 1;
    offset = frameEnd;
  }
  await keys.sort(() => undefined);
  const blocks = Array.from(keys.blocks(SEGMENT, FIRST_INDEX), (block) => Uint8Array.from(block));
  const newest: string[] = [];
  for (const [number, packed] of blocks.entries()) {
    if (newest.length === keys.size) break;
    const block = readPackedBlock(packed, SEGMENT, number, { name: 'a hint file', offset: 0 });
    const view = new KeyEntryView(block.bytes);
    for (let place = 0; place < block.count; place++) {
      view.moveTo(entryAt(block, place));
      const { key, relativeIndex, recordOffset, kind, valueLength } = view;
      const text = Buffer.from(key).toString();
      const shown = text.length > 40 ? `${text[0]}*${text.length}` : text;
      const action = kind === RecordKind.delete ? 'del' : 'put';
      newest.push(
        `${shown} ${FIRST_INDEX + relativeIndex} ${recordOffset} ${action} ${valueLength}`,
      );
    }
  }
  const errors = Object.keys(damage).map((at) => {
    const bytes = Uint8Array.from(encoded[0]!);
    bytes[Number(at)]! ^= 1;
    try {
      EntryBatch.decode(bytes);
      return [at, 'none'];
    } catch (thrown) {
      return [at, (thrown as Error).message];
    }
  });
  return {
    name,
    frames,
    records: checksum(concatBytes(encoded)),
    newest,
    hintFile: checksum(concatBytes(blocks)),
    runs: runs.map(({ bytes }) => checksum(bytes)),
    merged: checksum(runSync(gatherer.merge(runs, 0, PAUSE)).bytes),
    candidates: candidatesOf(runs),
    damage: Object.fromEntries(errors),
  };
}

describe('C and TypeScript', () => {
  it.each(VECTORS)('give the same result: $name', async (vector) => {
    expect(await resultOf(vector)).toEqual(vector);
  });
});
