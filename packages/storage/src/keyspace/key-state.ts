import type { Clock, Random } from '@dle/common';
import { ClearList } from '../files/clear-list.js';
import { LiveBytes } from '../files/live-bytes.js';
import { RecordLoader } from '../files/record-loader.js';
import { createNativeIndex, type NativeIndex, nativeMemory } from '../files/segment-maps.js';
import { SegmentReader } from '../files/segment-reader.js';
import type { HashSeed } from '../key-index/half-sip-hash.js';
import { plainMemory } from '../key-index/index-page.js';
import { drawSeed, KeyIndex } from '../key-index/key-index.js';
import { SegmentSlots } from '../key-index/position.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { nativeBinding } from '../native/native.js';
import { ColdReads } from './cold-reads.js';
import { KeyApplier } from './key-applier.js';
import { KeyReader } from './key-reader.js';
import { ManyReader } from './many-reader.js';

/** The keys of a store: the index, and the objects that read and update it. */
export interface KeyState {
  readonly space: KeyApplier;
  readonly reader: KeyReader;
  readonly many: ManyReader;
  readonly loader: RecordLoader;
  readonly cold: ColdReads;
  readonly index: KeyIndex;
  readonly live: LiveBytes;
  readonly segments: SegmentReader;
  readonly slots: SegmentSlots;
  readonly native: NativeIndex | undefined;
}

export interface KeyStateComponents {
  readonly files: SegmentFiles;
  readonly random: Random;
  readonly clock: Clock;
}

/** `segmentSize` is the size of new segments in bytes. */
export function createKeyState(
  { files, random, clock }: KeyStateComponents,
  segmentSize: number,
  seed: HashSeed = drawSeed(random),
): KeyState {
  const slots = new SegmentSlots();
  const live = new LiveBytes(slots);
  const segments = new SegmentReader(files, slots);
  const clears = new ClearList();
  const binding = nativeBinding();
  const native =
    binding && createNativeIndex(binding, { files, slots, live }, { seed, segmentSize });
  const index = new KeyIndex({
    keys: segments,
    memory: binding === undefined ? plainMemory : nativeMemory(binding),
    seed,
    native: native?.lookup,
  });
  const meanRecordBytes = (): number => live.total / Math.max(index.size, 1);
  const loader = new RecordLoader({ files, slots, segments, native, meanRecordBytes });
  const cold = new ColdReads({ clock, index, loader, native });
  const reader = new KeyReader({ index, segments, native, clears, loader, cold });
  return {
    space: new KeyApplier({ index, slots, live, segments, native, clears }),
    reader,
    many: new ManyReader({ index, segments, native, clears, reader, loader, cold }),
    loader,
    cold,
    index,
    live,
    segments,
    slots,
    native,
  };
}
