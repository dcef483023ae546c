import {
  compareEntry,
  entryAt,
  firstFrom,
  type KeyBlock,
  KeyEntryView,
} from '../key-files/key-block.js';
import { type Position, positionOf } from '../key-index/position.js';
import type { RecordKind } from '../log/record.js';
import type { KeyExtent } from './key-extent.js';
import { runAll, type ScanTask, type ScanWait } from './task.js';

/** Sorted keys in numbered blocks. A scan merges several sources. */
export interface KeySource {
  /** Number of blocks. No block is empty. */
  readonly count: number;
  readonly extent: KeyExtent;
  /**
   * Loads the block `number`, and some of the blocks up to `last` if that costs little. `last` may
   * be lower than `number`. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`, `DLE_CLOSED`.
   */
  load(number: number, last: number): ScanTask<readonly KeyBlock[]>;
  /** Returns the block `number` if it is in memory. */
  cached(number: number): KeyBlock | undefined;
  /** Returns the number of the last block whose first key is `key` or lower; 0 if there is none. */
  find(key: Uint8Array): ScanTask<number>;
  /** As `find`, but returns -1 instead of reading a file. */
  findCached(key: Uint8Array): number;
}

/** The keys of sealed files. */
export interface SealedSource extends KeySource {
  /** The highest log index of all records. */
  readonly lastIndex: number;
  /**
   * Whether the current state needs none of the records, because all are puts that were overwritten
   * or deleted.
   */
  readonly isSpent: boolean;
}

/** The newest record of a key, as a key source describes it. */
export interface FoundEntry {
  readonly key: Uint8Array;
  readonly position: Position;
  readonly index: number;
  readonly kind: RecordKind;
}

/** Number of sources that are searched without a pause, which takes one or two milliseconds. */
const ASKED_AT_ONCE = 256;

/** Finds the newest record of `key` in all sources. */
export function* lookUp(
  sources: readonly KeySource[],
  key: Uint8Array,
  pause: ScanWait,
): ScanTask<FoundEntry | undefined> {
  let newest: FoundEntry | undefined;
  for (let from = 0; from < sources.length; from += ASKED_AT_ONCE) {
    if (from > 0) yield pause;
    const some = sources.slice(from, from + ASKED_AT_ONCE);
    for (const found of yield* runAll(some.map((source) => lookIn(source, key)))) {
      if (found !== undefined && found.index > (newest?.index ?? 0)) newest = found;
    }
  }
  return newest;
}

function* lookIn(source: KeySource, key: Uint8Array): ScanTask<FoundEntry | undefined> {
  const number = yield* source.find(key);
  const [block] = yield* source.load(number, number);
  const place = firstFrom(block!, key, false);
  if (place === block!.count || compareEntry(block!, place, key) !== 0) return undefined;
  const entry = new KeyEntryView(block!.bytes);
  entry.moveTo(entryAt(block!, place));
  return {
    key,
    position: positionOf(block!.slot, entry.recordOffset),
    index: block!.firstIndex + entry.relativeIndex,
    kind: entry.kind,
  };
}
