import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { compareBytes } from '@dle/common';
import { rounds } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LiveBytes } from '../../src/files/live-bytes.js';
import { createNativeIndex } from '../../src/files/segment-maps.js';
import { entryAt, firstKeyOf, KeyEntryView } from '../../src/hint-files/key-block.js';
import { EntryBatchBuilder, NodeVfs } from '../../src/internal.js';
import { SegmentSlots } from '../../src/key-index/position.js';
import { FRAME_HEADER_BYTES, readFrameHeader } from '../../src/log/frame.js';
import { RecordKind } from '../../src/log/record.js';
import { SegmentFiles } from '../../src/log/segment-files.js';
import { SEGMENT_HEADER_BYTES } from '../../src/log/segment-header.js';
import { nativeBinding } from '../../src/native/native.js';
import { type KeyGatherer, typescriptGatherer } from '../../src/scan/gather-keys.js';
import type { MemoryRun } from '../../src/scan/memory-run.js';
import { nativeGatherer } from '../../src/scan/native-gatherer.js';
import { runSync } from '../../src/scan/task.js';
import { DISK } from '../support/disk.js';
import { Machine } from '../support/logs.js';

const SLOT = 7;
const PAUSE = { runSync: () => undefined, run: () => Promise.resolve() };

/** Few different keys, so that they are written again: short, long, and with common prefixes. */
function keyOf(draw: number): Uint8Array {
  const [kind, number] = [draw % 16, Math.floor(draw / 16)];
  if (kind === 0) return new Uint8Array(3_000 + (number % 1_097)).fill(number % 4);
  if (kind === 1) return new Uint8Array(number % 12).fill(number % 3);
  const text = Buffer.from(`users/0000/${number % 700}`);
  // The common prefix is longer than MAX_COMMON in native/key-merge.h.
  return kind < 4 ? Buffer.concat([new Uint8Array(70), text]) : text;
}

/** Keys of one kind, which have a longer common prefix, or of all kinds. */
const draws = fc.oneof(
  fc.array(fc.nat(2 ** 16), { minLength: 1, maxLength: 900, size: 'max' }),
  fc.array(
    fc.nat(2 ** 12).map((number) => number * 16 + 5),
    { minLength: 1, maxLength: 900, size: 'max' },
  ),
);
/** The records of each piece of a file. */
const pieces = fc.array(draws, { minLength: 1, maxLength: 5 });

/** Keys to search in the result. */
const soughtDraws = fc.array(fc.nat(2 ** 16), { maxLength: 20 });

interface Shown {
  readonly key: string;
  readonly offset: number;
  readonly index: number;
  readonly kind: RecordKind;
  readonly valueLength: number;
}

/** The newest record of each key, sorted by key. */
class Model {
  readonly #newest = new Map<string, { readonly key: Uint8Array; readonly shown: Shown }>();

  add(key: Uint8Array, shown: Omit<Shown, 'key'>): void {
    const name = Buffer.from(key).toString('hex');
    this.#newest.set(name, { key, shown: { key: name, ...shown } });
  }

  /** Adds the records of `later`, which replace older ones. */
  take(later: Model): void {
    for (const [name, entry] of later.#newest) this.#newest.set(name, entry);
  }

  get shown(): Shown[] {
    const sorted = [...this.#newest.values()].sort((a, b) => compareBytes(a.key, b.key));
    return sorted.map(({ shown }) => shown);
  }
}

function showRun(run: MemoryRun): Shown[] {
  const all: Shown[] = [];
  for (let number = 0; number < run.count; number++) {
    const block = run.cached(number)!;
    expect(block.slot).toBe(SLOT);
    const entry = new KeyEntryView(block.bytes);
    for (let place = 0; place < block.count; place++) {
      entry.moveTo(entryAt(block, place));
      all.push({
        key: Buffer.from(entry.key).toString('hex'),
        offset: entry.recordOffset,
        index: block.firstIndex + entry.relativeIndex,
        kind: entry.kind,
        valueLength: entry.valueLength,
      });
    }
    expect(entry.end).toBe(block.end);
  }
  expect(run.keys).toBe(all.length);
  return all;
}

/** Returns the only block that may contain `key`. Compares it with all first keys. */
function blockOf(run: MemoryRun, key: Uint8Array): number {
  let found = 0;
  for (let number = 0; number < run.count; number++) {
    if (compareBytes(firstKeyOf(run.cached(number)!), key) <= 0) found = number;
  }
  return found;
}

/** Returns encoded records, and a model of their keys. */
function encode(draws: readonly number[], firstIndex: number, offset: number) {
  const builder = new EntryBatchBuilder(firstIndex, 1);
  const model = new Model();
  for (const [place, draw] of draws.entries()) {
    const key = keyOf(draw);
    const kind = draw % 5 === 0 ? RecordKind.delete : RecordKind.put;
    const valueLength = kind === RecordKind.delete ? 0 : draw % 40;
    const at = { offset: offset + builder.length, index: firstIndex + place };
    model.add(key, { ...at, kind, valueLength });
    if (kind === RecordKind.delete) builder.delete(key);
    else builder.put(key, new Uint8Array(valueLength));
    builder.endEntry();
  }
  return { bytes: builder.finish().bytes, model };
}

/**
 * Returns a segment of entries with these numbers of records. There are few keys, so some entries
 * change a key twice.
 */
async function logOf(sizes: readonly number[]): Promise<{ bytes: Uint8Array; path: string }> {
  const machine = new Machine();
  const log = await machine.open({ segmentSize: 1024 * 1024 });
  for (const [at, size] of sizes.entries()) {
    const builder = new EntryBatchBuilder(at + 1, 1);
    for (let change = 0; change < size; change++) {
      const key = Buffer.from(`key ${(change * 7) % 29}`);
      if ((change + at) % 3 === 0) builder.delete(key);
      else builder.put(key, new Uint8Array(change % 23));
    }
    builder.endEntry();
    await log.whenFlushed(log.append(builder.finish()));
  }
  const [path] = (await machine.segments()) as [string];
  const bytes = machine.vfs.contentOf(path);
  let end = SEGMENT_HEADER_BYTES;
  for (;;) {
    const origin = { name: path, offset: 0 };
    const header = readFrameHeader(bytes, end, { segment: 1, origin });
    if (header === undefined) return { bytes: bytes.slice(0, end), path };
    end += FRAME_HEADER_BYTES + header.length;
  }
}

describe('gathering keys', () => {
  let directory: string;
  let gatherer: KeyGatherer;

  beforeAll(async () => {
    directory = await mkdtemp(join(DISK, 'dle-gathering-'));
    const binding = nativeBinding();
    if (binding === undefined) {
      gatherer = typescriptGatherer;
      return;
    }
    const slots = new SegmentSlots();
    const files = new SegmentFiles(new NodeVfs(), directory);
    const options = { seed: { low: 1, high: 2 }, segmentSize: 1024 * 1024 };
    const components = { files, slots, live: new LiveBytes(slots) };
    gatherer = nativeGatherer(createNativeIndex(binding, components, options));
  });

  afterAll(() => rm(directory, { recursive: true }));

  it('keeps the newest record of each key, also in merges', { timeout: 60_000 }, async () => {
    const property = fc.property(pieces, soughtDraws, fc.nat(2 ** 40), (all, draws, before) => {
      const sought = draws.map(keyOf).flatMap((key) => [key, Buffer.concat([key, key])]);
      const runs: MemoryRun[] = [];
      const whole = new Model();
      let offset = 4_096;
      let index = before + 1;
      for (const some of all) {
        const { bytes, model } = encode(some, index, offset);
        const piece = { bytes, offset, path: 'a file', file: 1, slot: SLOT };
        const found = gatherer.gather({ ...piece, frameEnd: Number.POSITIVE_INFINITY });
        expect(found.end).toBe(offset + bytes.length);
        expect(showRun(found.run!)).toEqual(model.shown);
        runs.push(found.run!);
        whole.take(model);
        offset += bytes.length;
        index += some.length;
      }
      const run = runSync(gatherer.merge(runs, SLOT, PAUSE));
      expect(showRun(run)).toEqual(whole.shown);
      for (const key of sought) expect(run.findCached(key)).toBe(blockOf(run, key));
    });
    await fc.assert(property, { numRuns: rounds(10) });
  });

  it('finds the same keys however a file is divided into pieces', async () => {
    const { bytes, path } = await logOf([3, 40, 1, 7, 200, 2, 9, 30, 1, 1, 60]);
    const gatherAll = (pieceBytes: number): Shown[] => {
      const runs: MemoryRun[] = [];
      let [offset, frameEnd, wanted] = [SEGMENT_HEADER_BYTES, SEGMENT_HEADER_BYTES, pieceBytes];
      while (offset < bytes.length) {
        const piece = bytes.slice(offset, offset + wanted);
        const found = gatherer.gather({
          bytes: piece,
          offset,
          path,
          file: 1,
          slot: SLOT,
          frameEnd,
        });
        if (found.run !== undefined) runs.push(found.run);
        expect(found.end > offset || found.needed > wanted).toBe(true);
        wanted = found.end > offset ? pieceBytes : found.needed;
        ({ end: offset, frameEnd } = found);
      }
      return showRun(runSync(gatherer.merge(runs, SLOT, PAUSE)));
    };
    const whole = gatherAll(bytes.length);
    expect(whole.length).toBeGreaterThan(20);
    for (let pieceBytes = 36; pieceBytes < 3_000; pieceBytes += 13) {
      expect(gatherAll(pieceBytes)).toEqual(whole);
    }
  });

  it('reads cached data synchronously', async () => {
    const path = join(directory, 'file');
    await writeFile(
      path,
      Uint8Array.from({ length: 60_000 }, (_, at) => at % 251),
    );
    const file = new NodeVfs().openSync(path, { readOnly: true });
    expect(gatherer.readCached(file, 60_000, 0)!.at(-1)).toBe(59_999 % 251);
    expect(gatherer.readCached(file, 3, 500)).toEqual(Uint8Array.of(249, 250, 0));
    expect(gatherer.readCached(file, 60_000, 1)).toBeUndefined();
    await file.close();
  });
});
