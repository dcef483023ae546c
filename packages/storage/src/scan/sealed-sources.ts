import type { RetiredFile, SealedFile } from '../files/catalog.js';
import { type DamageList, damageIn } from '../files/damage.js';
import { HintFileEncoder } from '../hint-files/hint-file-encoder.js';
import { type HintFileHeader, hintFileName } from '../hint-files/hint-file-format.js';
import { BLOCK_HEADER_BYTES, KeyBlock, KeyEntryView } from '../hint-files/key-block.js';
import { readPackedBlock } from '../hint-files/packed-block.js';
import { SegmentFiles } from '../log/segment-files.js';
import type { Vfs } from '../vfs/vfs.js';
import { HintFileSource, type HintFileSourceComponents } from './hint-file-source.js';
import { KeyCache, type KeyCacheOptions } from './key-cache.js';
import type { KeySource } from './key-source.js';
import type { MemoryRun } from './memory-run.js';
import { SortedRunSource } from './sorted-run-source.js';
import type { ScanTask, ScanWait } from './task.js';
import { UnindexedFile, type UnindexedFileComponents } from './unindexed-file.js';

/** Number of blocks that are encoded without a pause, which takes a millisecond. */
const ENCODED_AT_ONCE = 8;

export interface SealedSourcesComponents {
  readonly vfs: Vfs;
  readonly damages: DamageList;
  /** Reads the keys of a segment whose hint file is damaged. */
  readonly unindexed: UnindexedFileComponents;
  readonly readCached: HintFileSourceComponents['readCached'];
  readonly lookup?: HintFileSourceComponents['lookup'];
  readonly hasLiveRecords: HintFileSourceComponents['hasLiveRecords'];
}

/** The keys of all sealed files: a source for each log segment and for each sorted run. */
export class SealedSources {
  readonly #components: SealedSourcesComponents;
  readonly #hintFiles: SegmentFiles;
  readonly #cache: KeyCache;
  readonly #sourceComponents: HintFileSourceComponents;
  readonly #byFile = new WeakMap<SealedFile, HintFileSource>();
  /** The files of the last call of `sourcesOf`, and their sources. */
  #latest: { readonly files: readonly SealedFile[]; readonly sources: readonly KeySource[] };

  constructor(components: SealedSourcesComponents, directory: string, options: KeyCacheOptions) {
    const { vfs, unindexed, readCached, hasLiveRecords } = components;
    this.#components = components;
    this.#hintFiles = new SegmentFiles(vfs, directory, hintFileName);
    this.#cache = new KeyCache(options);
    this.#latest = { files: [], sources: [] };
    this.#sourceComponents = {
      hintFiles: this.#hintFiles,
      slots: unindexed.slots,
      cache: this.#cache,
      readCached,
      lookup: components.lookup,
      readFrom: unindexed.readFrom,
      hasLiveRecords,
      rebuild: (file, damage) => this.#rebuild(file, damage),
    };
  }

  get cacheBytes(): number {
    return this.#cache.bytes;
  }

  sourcesOf(files: readonly SealedFile[]): readonly KeySource[] {
    if (this.#latest.files !== files) this.#latest = { files, sources: this.group(files) };
    return this.#latest.sources;
  }

  /** See `KeySource.isSpent`. */
  isSpent(file: SealedFile): boolean {
    return this.#sourceOf(file).isSpent;
  }

  /** Switches to the rebuilt hint file of the segment `id`. */
  hintFileRebuilt(id: number): void {
    this.#hintFiles.forget(id).catch(() => undefined);
    const file = this.#latest.files.find((each) => each.id === id);
    if (file !== undefined) this.#sourceOf(file).rebuilt = undefined;
  }

  /** Call it when the file is deleted. */
  forget({ id, header }: RetiredFile): void {
    this.#cache.forget(id, header.blocks);
    // An error of closing a file that was only read is harmless.
    this.#hintFiles.forget(id).catch(() => undefined);
  }

  close(): Promise<void> {
    this.#cache.clear();
    return this.#hintFiles.close();
  }

  /** As `sourcesOf`, for files that are not those of the current view. */
  group(files: readonly SealedFile[]): KeySource[] {
    const sources: KeySource[] = [];
    const runs = new Map<number, HintFileSource[]>();
    for (const file of files) {
      if (file.header.blocks === 0) continue;
      const source = this.#sourceOf(file);
      const run = runs.get(file.run);
      if (file.kind === 'log') sources.push(source);
      else if (run === undefined) runs.set(file.run, [source]);
      else run.push(source);
    }
    for (const run of runs.values()) {
      sources.push(run.length === 1 ? run[0]! : new SortedRunSource(run));
    }
    return sources;
  }

  #sourceOf(file: SealedFile): HintFileSource {
    let source = this.#byFile.get(file);
    if (source === undefined) {
      source = new HintFileSource(this.#sourceComponents, file);
      this.#byFile.set(file, source);
    }
    return source;
  }

  /** Reads the keys of a segment from its records, and reports the damaged hint file. */
  *#rebuild({ id, kind, header }: SealedFile, damage: Error): ScanTask<KeyBlock[]> {
    const { damages, unindexed } = this.#components;
    const found = damageIn('directory', this.#hintFiles.pathOf(id), damage);
    if (found !== undefined) damages.add(found);
    const file = new UnindexedFile(unindexed, id, kind === 'sorted');
    const run = yield* file.allKeys(header.end);
    if (run?.keys !== header.keys) throw damage;
    const blocks = yield* encodeBlocks(run, header, unindexed.pause);
    if (blocks.length !== header.blocks) throw damage;
    return blocks;
  }
}

/**
 * Divides the keys of a run into the same blocks as the damaged hint file with this header. A
 * reader of the hint file can therefore continue at the next block.
 */
function* encodeBlocks(
  run: MemoryRun,
  header: HintFileHeader,
  pause: ScanWait,
): ScanTask<KeyBlock[]> {
  const { segment, firstIndex } = header;
  const encoder = new HintFileEncoder(segment, firstIndex, header.blockBytes);
  const blocks: KeyBlock[] = [];
  const origin = { name: `keys of segment ${segment}`, offset: 0 };
  const add = (packed: Uint8Array): void => {
    const block = readPackedBlock(packed, segment, blocks.length, origin);
    blocks.push(new KeyBlock(block, run.cached(0)!.slot, firstIndex));
  };
  for (let number = 0; number < run.count; number++) {
    if (number % ENCODED_AT_ONCE === 0) yield pause;
    const block = run.cached(number)!;
    const { bytes } = block;
    const entry = new KeyEntryView(bytes);
    for (let at = BLOCK_HEADER_BYTES; at < block.end; at = entry.end) {
      entry.moveTo(at);
      const { keyStart, keyEnd, recordOffset, valueLength, kind, storedBytes } = entry;
      const index = block.firstIndex + entry.relativeIndex;
      const full = encoder.add({
        bytes,
        keyStart,
        keyEnd,
        recordOffset,
        valueLength,
        kind,
        storedBytes,
        index,
      });
      if (full !== undefined) add(full);
    }
  }
  for (const last of encoder.finish()) {
    // The fences follow. They are not needed.
    if (blocks.length === encoder.counts.blocks) break;
    add(last);
  }
  return blocks;
}
