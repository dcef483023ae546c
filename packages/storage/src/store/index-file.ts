import { endianness } from 'node:os';
import { join } from 'node:path';
import type { Catalog } from '../files/catalog.js';
import type { DamageList } from '../files/damage.js';
import type { DiskReserve } from '../files/disk-reserve.js';
import {
  INDEX_FILE_NAME,
  type IndexSource,
  type IndexSummary,
  readIndexHeader,
  readIndexPages,
  readIndexSummary,
  writeIndexFile,
} from '../files/index-file-format.js';
import { isGone, type Manifest } from '../files/manifest.js';
import type { ManifestWriter } from '../files/manifest-writer.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import type { HashSeed } from '../key-index/half-sip-hash.js';
import type { KeyCounter } from '../keyspace/key-applier.js';
import type { KeyState } from '../keyspace/key-state.js';
import type { Log } from '../log/log.js';
import type { SegmentEnd } from '../log/log-options.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { parseSegmentName } from '../log/segment-header.js';
import { ignoreFileError } from '../shared/errors.js';
import { LEAST_SAVED } from '../shared/limits.js';
import { type Vfs, type VfsFile, withFile } from '../vfs/vfs.js';
import { digestSources } from './source-digests.js';

/** Applying a byte of the log takes about as long as saving this many bytes of the index. */
const APPLY_COST = 8;

interface IndexFileComponents {
  readonly vfs: Vfs;
  readonly files: SegmentFiles;
  readonly hintFiles: HintFiles;
  readonly keys: KeyState;
  readonly counter: KeyCounter | undefined;
  readonly pause: () => Promise<void>;
}

/** The parts of a store that has stopped all its work. */
interface ClosedParts {
  readonly log: Log;
  readonly catalog: Catalog;
  readonly manifestWriter: ManifestWriter;
  readonly damages: DamageList;
  readonly reserve: DiskReserve;
}

/**
 * Returns the hash seed that a key index needs in order to load the index file, if there is one.
 */
export async function savedSeed(vfs: Vfs, directory: string): Promise<HashSeed | undefined> {
  const path = join(directory, INDEX_FILE_NAME);
  return (await withFile(vfs, path, readIndexHeader).catch(ignoreFileError))?.seed;
}

/**
 * The file in which `close` saves the key index of a large store. `open` loads it only if a rebuild
 * would read the same bytes as at that `close`. The file is only a cache: it is never flushed, and
 * failures to read, write or delete it are ignored.
 */
export class IndexFile {
  /** Whether the key index came from the file. */
  wasLoaded = false;
  readonly #components: IndexFileComponents;
  readonly #path: string;
  #exists = false;

  constructor(components: IndexFileComponents) {
    this.#components = components;
    this.#path = join(components.files.directory, INDEX_FILE_NAME);
  }

  /**
   * Fills the empty key index, or resolves with false and leaves it empty. `ends` are the segments
   * whose entries recovery will not apply.
   */
  async load(manifest: Manifest | undefined, ends: readonly SegmentEnd[]): Promise<boolean> {
    const { vfs, keys } = this.#components;
    const loading = withFile(vfs, this.#path, (file) => this.#load(file, manifest, ends));
    await loading.catch(ignoreFileError);
    if (!this.wasLoaded) keys.index.clear();
    return this.wasLoaded;
  }

  /**
   * Call it after recovery, with the names in the directory. It deletes a file that was of no use.
   * A read-only store merely lets go of its handle, which would keep the disk space.
   */
  removeUnused(names: readonly string[], isReadOnly: boolean): void {
    this.#exists = names.includes(INDEX_FILE_NAME);
    if (!this.wasLoaded || isReadOnly) this.remove();
  }

  /** Deletes the file, because it is outdated or its space is needed. Returns whether it has. */
  remove(): boolean {
    if (!this.#exists) return false;
    this.#exists = false;
    try {
      this.#components.vfs.unlinkSync(this.#path);
      return true;
    } catch (thrown) {
      return ignoreFileError(thrown) ?? false;
    }
  }

  /** Saves the key index if that is safe and worth the time. The directory must still be locked. */
  async save(parts: ClosedParts): Promise<void> {
    const { space, index } = this.#components.keys;
    const { log, catalog, damages, reserve } = parts;
    if (log.failure !== undefined) return;
    if (this.#exists && space.appliedBytes * APPLY_COST < index.bytes) return;
    this.remove();
    if (index.size < LEAST_SAVED.keys || catalog.files.length === 0) return;
    if (!space.isExact || space.hasMetDamage || damages.all.length > 0) return;
    // The file must leave space for the next writes, and for a reserve that is in use.
    if (reserve.freeBytes < 2 * index.bytes + (reserve.isHeld ? 0 : reserve.bytes)) return;
    await this.#write(parts).catch((thrown: unknown) => {
      this.remove();
      ignoreFileError(thrown);
    });
  }

  async #load(
    file: VfsFile,
    manifest: Manifest | undefined,
    ends: readonly SegmentEnd[],
  ): Promise<void> {
    const { keys, counter } = this.#components;
    const { index, slots, live, space } = keys;
    const header = await readIndexHeader(file);
    // `savedSeed` has read the file before the directory was locked.
    if (header.seed.low !== index.seed.low || header.seed.high !== index.seed.high) return;
    const summary = await readIndexSummary(file, header);
    if (summary.layout !== layoutOf(manifest) || !this.#fits(summary, ends)) return;
    const { sources } = summary;
    const digests = await digestSources(this.#components, sources, { verifies: false });
    if (sources.some(({ digest }, place) => digest !== digests[place])) return;
    index.reshape(summary.shape);
    await readIndexPages(file, header, index.pages);
    if (counter?.load(summary.counts) === false) return;
    slots.assign(sources);
    for (const source of sources) {
      live.add(source.slot, source.live);
      live.addTombstone(source.slot, source.tombstones);
    }
    space.loadedIndex = summary.applied;
    this.wasLoaded = true;
  }

  /** Whether recovery accepts the same hint files, and will apply all that came after the save. */
  #fits({ applied, lowestIndex, sources }: IndexSummary, ends: readonly SegmentEnd[]): boolean {
    const { hintFiles, keys } = this.#components;
    const { clears } = keys.space;
    const accepted = new Set(Array.from(hintFiles.headers, ({ segment }) => segment));
    return (
      sources.every(({ id, bytes }) => (bytes === undefined) === accepted.has(id)) &&
      ends.every(({ lastIndex }) => lastIndex <= applied) &&
      clears.all.every(({ index }) => index <= applied) &&
      // A clear of a range that left no key has reset the counts of all tombstones. They are needed
      // again unless the manifest has recorded it as a clear of the whole store.
      clears.lowestIndex >= lowestIndex
    );
  }

  async #write(parts: ClosedParts): Promise<void> {
    const { vfs, keys, counter, pause } = this.#components;
    const { index, slots, live, space } = keys;
    const sources = await this.#sources(parts);
    // After a failed compaction, the index can point into files that the next start deletes.
    const covered = sources.reduce((sum, { id }) => sum + live.liveOf(slots.slotOf(id)), 0);
    if (covered !== live.total) return;
    const digests = await digestSources(this.#components, sources, { verifies: true });
    const summary: IndexSummary = {
      applied: space.appliedIndex,
      lowestIndex: space.clears.lowestIndex,
      layout: layoutOf(parts.manifestWriter.manifest),
      sources: sources.map((source, place) => {
        const slot = slots.slotOf(source.id);
        const counts = { live: live.liveOf(slot), tombstones: live.tombstonesOf(slot) };
        return { ...source, digest: digests[place]!, slot, ...counts };
      }),
      shape: index.shape,
      counts: counter?.save(),
    };
    const file = vfs.createSync(this.#path);
    this.#exists = true;
    try {
      const { seed, pages } = index;
      await writeIndexFile(file, { storeId: parts.log.storeId, seed, summary, pages }, pause);
    } finally {
      await file.close();
    }
  }

  /** Lists the hint files, and the applied parts of the segments that have none. */
  async #sources({ log, catalog, manifestWriter }: ClosedParts): Promise<IndexSource[]> {
    const { vfs, files, keys } = this.#components;
    const { sorted = [], gaps = [] } = manifestWriter.manifest ?? {};
    const { end } = keys.space;
    const withHintFile = new Set(catalog.files.map(({ id }) => id));
    const segments = (await vfs.list(files.directory))
      .map(parseSegmentName)
      .filter((id) => id !== undefined)
      .filter((id) => !isGone(gaps, id) && (id < log.lastSegment || id === end.segment));
    return [...segments.sort((a, b) => b - a), ...sorted.map(({ id }) => id)].map((id) => {
      if (withHintFile.has(id)) return { id };
      return { id, bytes: id === end.segment ? end.offset : files.get(id).size() };
    });
  }
}

/** Names the byte order of the pages, and the files that compaction has added and removed. */
function layoutOf(manifest: Manifest | undefined): string {
  const { sorted = [], gaps = [] } = manifest ?? {};
  const removed = gaps.map(({ firstSegment, end }) => `${firstSegment}-${end.segment}`);
  return [endianness(), ...sorted.map(({ id }) => id), ...removed].join();
}
