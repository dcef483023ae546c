import { type Clock, isDleError } from '@dle/common';
import { DamageList, type FoundDamage } from '../files/damage.js';
import { LiveBytes } from '../files/live-bytes.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { SegmentSlots } from '../key-index/position.js';
import { SegmentFiles } from '../log/segment-files.js';
import { nativeBinding } from '../native/native.js';
import { type KeyGatherer, typescriptGatherer } from '../scan/gather-keys.js';
import { nativeGatherer } from '../scan/native-gatherer.js';
import { SealedSources } from '../scan/sealed-sources.js';
import { run, type ScanTask, TimeSlices } from '../scan/task.js';
import { UnindexedFile, type UnindexedFileComponents } from '../scan/unindexed-file.js';
import type { ViewFiles } from '../scan/view.js';
import { allocate, copyInto } from '../shared/bytes.js';
import { closeAll } from '../shared/close-all.js';
import type { Vfs } from '../vfs/vfs.js';
import { type CountedChunk, isSameStart } from './chunk.js';
import { type BlockSource, ExportKeys } from './export-keys.js';
import { ExportRecords, readInPool } from './export-records.js';
import { SortedCopies } from './sorted-copies.js';

/** The memory of a larger chunk grows with its records. */
const FIRST_CHUNK_BYTES = 4 * 1024 * 1024;
/** An export reads each block of keys once. */
const NO_CACHE = { keyCacheBytes: 0, cachesPasses: false };

export interface WantedChunk {
  readonly after: Uint8Array | undefined;
  readonly maxBytes: number;
}

export interface ExportedChunk extends CountedChunk {
  /** The hint files that this call has found damaged. Their keys were read from the segments. */
  readonly damage: readonly FoundDamage[];
  /** Whether the export has `SortedCopies` on the disk now. */
  readonly hasCopies: boolean;
}

/**
 * Merges the files of a view into the chunks of a snapshot. It needs nothing from the open store,
 * so it can run in the background thread, and it fills none of the store's caches.
 */
export class ChunkExporter {
  readonly #view: ViewFiles;
  readonly #unindexed: UnindexedFileComponents;
  readonly #sealed: SealedSources;
  readonly #records: ExportRecords;
  readonly #copies: SortedCopies;
  readonly #damage: FoundDamage[] = [];
  #sources: readonly BlockSource[] | undefined;
  /** The merge at the end of the last chunk, where the next one usually begins. */
  #paused: { readonly after: Uint8Array; readonly keys: ExportKeys } | undefined;

  constructor({ vfs, clock }: { readonly vfs: Vfs; readonly clock: Clock }, view: ViewFiles) {
    const files = new SegmentFiles(vfs, view.directory);
    for (const { id, kind } of [...view.sealed, ...view.unindexed]) {
      if (kind === 'sorted') files.name(id, sortedName(id));
    }
    const slots = new SegmentSlots();
    const gatherer = gathererFor(slots);
    const damages = new DamageList();
    damages.onDamage((damage) => this.#damage.push(damage));
    const unindexed = {
      files,
      slots,
      gatherer,
      readFrom: readInPool,
      dead: (file: number) => view.dead.get(file) ?? [],
      pause: new TimeSlices(clock).pause,
      unpaused: { bytes: 0 },
    };
    const { readCached } = gatherer;
    const components = { vfs, damages, unindexed, readCached, hasLiveRecords: () => true };
    this.#view = view;
    this.#unindexed = unindexed;
    this.#sealed = new SealedSources(components, view.directory, NO_CACHE);
    this.#records = new ExportRecords(files, slots, view);
    this.#copies = new SortedCopies(vfs, view.directory, this.#records, unindexed.pause);
  }

  /** Rejects with `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`. */
  async call(wanted: WantedChunk): Promise<ExportedChunk> {
    await this.#copies.addIfDue();
    try {
      if (this.#copies.takeScarceSpace) await this.#dropCopies();
      const chunk = await run(this.#read(wanted));
      return { ...chunk, damage: this.#damage.splice(0), hasCopies: !this.#copies.isEmpty };
    } catch (thrown) {
      if (this.#copies.isEmpty || !isDleError(thrown, 'DLE_CORRUPT', 'DLE_IO')) throw thrown;
      // Only an error in the files of the store may be reported, because it starts a repair.
      await this.#dropCopies();
      return this.call(wanted);
    }
  }

  close(): Promise<void> {
    return closeAll(
      () => this.#copies.close(),
      () => this.#sealed.close(),
      () => this.#unindexed.files.close(),
    );
  }

  #dropCopies(): Promise<void> {
    // The keys of the paused merge point into the copies.
    this.#paused = undefined;
    return this.#copies.close();
  }

  *#read({ after, maxBytes }: WantedChunk): ScanTask<CountedChunk> {
    const keys = yield* this.#keysAfter(after);
    const { batch } = keys;
    let records = allocate(Math.min(maxBytes, FIRST_CHUNK_BYTES));
    let [bytes, count] = [0, 0];
    let last: Uint8Array | undefined;
    while (yield* keys.hasMore(this.#unindexed.pause)) {
      const places = batch.fitting(keys.places, maxBytes - bytes);
      const end = bytes + batch.bytesOf(places);
      if (last !== undefined && end > maxBytes) {
        this.#paused = { after: last.slice(), keys };
        return { after, records: records.subarray(0, bytes), next: last, count };
      }
      if (end > records.length) records = copyInto(allocate(Math.max(end, 2 * bytes)), records);
      yield* this.#records.copy(batch, places, records.subarray(bytes, end));
      last = batch.keyAt(places.at(-1)!).slice();
      keys.places = keys.places.subarray(places.length);
      bytes = end;
      count += places.length;
    }
    return { after, records: records.slice(0, bytes), next: undefined, count };
  }

  *#keysAfter(after: Uint8Array | undefined): ScanTask<ExportKeys> {
    const paused = this.#paused;
    // If the read fails, the position of the merge is unknown.
    this.#paused = undefined;
    if (paused !== undefined && isSameStart(paused.after, after)) return paused.keys;
    this.#sources ??= yield* this.#openSources();
    return new ExportKeys(this.#sources, this.#view.clears, after);
  }

  *#openSources(): ScanTask<BlockSource[]> {
    const { sealed } = this.#view;
    const sources: BlockSource[] = [];
    for (const file of sealed.filter(({ kind }) => kind === 'log')) {
      for (const keys of this.#sealed.sourcesOf([file])) {
        sources.push(this.#copies.sourceFor(file, keys));
      }
    }
    sources.push(...this.#sealed.sourcesOf(sealed.filter(({ kind }) => kind === 'sorted')));
    for (const { id, kind, end } of this.#view.unindexed) {
      const file = new UnindexedFile(this.#unindexed, id, kind === 'sorted');
      sources.push(...(yield* file.runsOf(file.prefix(end))));
    }
    return sources;
  }
}

function gathererFor(slots: SegmentSlots): KeyGatherer {
  const results = new Uint32Array(4);
  const lookup = nativeBinding()?.createLookup(0, 0, results, new LiveBytes(slots).counts);
  return lookup === undefined ? typescriptGatherer : nativeGatherer({ lookup, results });
}
