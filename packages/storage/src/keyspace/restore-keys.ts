import { ConcatenatedHintFiles } from '../hint-files/concatenated-hint-files.js';
import type { BlockSource } from '../hint-files/hint-file-reader.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import { KeyBlock } from '../hint-files/key-block.js';
import { DONE } from '../hint-files/key-merge.js';
import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import type { KeyApplier, KeyCounter } from './key-applier.js';

/** The keys of `segment` could not be read. */
class SourceFailed extends Error {
  readonly segment: number;

  constructor(segment: number, cause: unknown) {
    super('', { cause });
    this.segment = segment;
  }
}

/**
 * Fills the key index from the hint files. It merges all hint files, which finds the newest record
 * of each key without reading records. If a hint file is damaged, it reads the segment instead.
 * Each element of `runs` holds segments with disjoint keys in ascending order. Throws
 * `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
 */
export async function restoreKeys(
  keys: KeyApplier,
  hintFiles: HintFiles,
  runs: readonly (readonly SegmentInfo[])[],
  counter?: KeyCounter,
  signal?: AbortSignal,
): Promise<void> {
  for (let left = runs.length; left > 0;) {
    try {
      await merge(keys, hintFiles, runs, counter, signal);
      left = 0;
    } catch (thrown) {
      if (!(thrown instanceof SourceFailed)) throw thrown;
      hintFiles.noteDamage(thrown.segment, thrown.cause);
      keys.clear();
      counter?.reset();
    }
  }
}

async function merge(
  keys: KeyApplier,
  hintFiles: HintFiles,
  runs: readonly (readonly SegmentInfo[])[],
  counter: KeyCounter | undefined,
  signal: AbortSignal | undefined,
): Promise<void> {
  const open = async (file: SegmentInfo): Promise<BlockSource> =>
    tracing(await hintFiles.open(file, runs.length));
  const sources = runs.map((files) => new ConcatenatedHintFiles(files, open));
  const running = keys.merge(sources.length, counter);
  const fill = async (place: number): Promise<void> => {
    signal?.throwIfAborted();
    const source = sources[place]!;
    const block = await source.next();
    if (block === undefined) return;
    running.fill(place, new KeyBlock(block, keys.slotOf(source.segment), source.firstIndex));
  };
  try {
    for (let place = 0; place < sources.length; place++) await fill(place);
    for (let place = running.run(); place !== DONE; place = running.run()) await fill(place);
  } finally {
    running.close();
    for (const source of sources) await source.close();
  }
}

/** Adds the segment to the errors of `source`. */
function tracing(source: BlockSource): BlockSource {
  const { segment, firstIndex } = source;
  const failed = (thrown: unknown): never => {
    throw new SourceFailed(segment, thrown);
  };
  return {
    segment,
    firstIndex,
    next: () => source.next().catch(failed),
    close: () => source.close(),
  };
}
