import { join } from 'node:path';
import { adoptCopies } from '../compaction/adopt-copies.js';
import type { RetiredFile, SealedFile } from '../files/catalog.js';
import { inMemory } from '../files/hold-files.js';
import { decodeManifest, isGone, MANIFEST_NAME, type Manifest } from '../files/manifest.js';
import {
  HINT_FILE_HEADER_BYTES,
  type HintFileHeader,
  hintFileBytes,
  hintFileName,
  readHintFileHeader,
} from '../hint-files/hint-file-format.js';
import { parseSortedName, sortedName } from '../hint-files/sorted-table.js';
import { ChunkReader } from '../log/chunk-reader.js';
import type { SealedSegment } from '../log/log-writer.js';
import { parseSegmentName } from '../log/segment-header.js';
import { corrupt, isDamage } from '../shared/errors.js';
import type { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import { isMissing } from '../vfs/system-error.js';
import { isAtItsPath, type VfsFile } from '../vfs/vfs.js';
import type { StoreParts } from './store-parts.js';

/**
 * Gives a read-only store the hint files and sorted tables that another process has written, and
 * lets go of the files that it has removed. Rejects with `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
 */
export class FileFollower {
  readonly #parts: StoreParts;
  readonly #vfs: ReadOnlyVfs;
  /** The sealed segments whose hint files were examined. */
  readonly #examined = new WeakSet<SealedSegment>();
  /** The files that only range scans and snapshots still hold, by name. */
  #retired = new Set<string>();

  /** `vfs` is the one that `parts` were opened with. */
  constructor(parts: StoreParts, vfs: ReadOnlyVfs) {
    this.#parts = parts;
    this.#vfs = vfs;
  }

  /** Returns the names that the directory has now. */
  async list(): Promise<ReadonlySet<string>> {
    const { source } = this.#vfs;
    const { directory } = this.#parts.place;
    return new Set(source.listSync?.(directory) ?? (await source.list(directory)));
  }

  /** Whether the store uses a segment or table that is not among `names`. */
  lacksFiles(names: ReadonlySet<string>): boolean {
    return this.#vfs.heldNames.some(
      (name) => !names.has(name) && !this.#retired.has(name) && idOf(name) !== undefined,
    );
  }

  /**
   * Follows the log with `readLog`, which gets the names in the directory, and then the other
   * files. Returns false if only a new `open` can show them, because they were replaced.
   */
  async follow(readLog: (names: ReadonlySet<string>) => Promise<boolean>): Promise<boolean> {
    const { log, files } = this.#parts;
    let names = await this.list();
    // The manifest is read before the log, which then has all that its compaction has seen.
    const manifest = this.lacksFiles(names) ? await this.#readManifest() : undefined;
    if (manifest !== undefined) names = await this.list();
    if (!(await readLog(names))) return false;
    // A restored store has other files with the same names.
    if (!isAtItsPath(this.#vfs.source, files.get(log.lastSegment))) return false;
    for (const segment of [...log.withoutCheckpoint]) {
      const isNew = !this.#examined.has(segment) && names.has(hintFileName(segment.id));
      if (isNew) this.#addHintFile(segment);
    }
    return manifest === undefined || this.#adopt(manifest.content, manifest.file);
  }

  async #readManifest(): Promise<{ content: Manifest; file: VfsFile }> {
    const file = await inMemory(this.#open(MANIFEST_NAME));
    const bytes = await new ChunkReader(file).read(0, file.size());
    return { content: decodeManifest(bytes, { name: file.path, offset: 0 }), file };
  }

  /** Without its hint file, range scans would keep all keys of a segment in memory. */
  #addHintFile(segment: SealedSegment): void {
    const { log, files, catalog, ordered, keys } = this.#parts;
    const { id, lastSequence } = segment;
    let header: HintFileHeader | undefined;
    try {
      header = this.#holdHintFile(id);
    } catch (thrown) {
      // The segment has the same keys as a hint file that is damaged, or already removed again.
      if (!isDamage(thrown) && !isMissing(thrown)) throw thrown;
    }
    if (header !== undefined && header.lastIndex > keys.space.appliedIndex) return;
    this.#examined.add(segment);
    const isOwn = header?.storeId === log.storeId && header.lastSequence === lastSequence;
    if (!isOwn || header?.segmentBytes !== files.get(id).size()) return;
    catalog.change([{ id, kind: 'log', run: 0, header }]);
    ordered.hintFileBuilt(id);
    log.followPast(id);
  }

  /** Replaces the files that compaction has removed by the sorted tables of `manifest`. */
  async #adopt(manifest: Manifest, file: VfsFile): Promise<boolean> {
    const { log, files, catalog, ordered, keys, manifestWriter, place } = this.#parts;
    const isBehind = (manifest.floor?.applied ?? 0) > keys.space.appliedIndex;
    if (manifest.storeId !== log.storeId || isBehind) return false;
    const tables = new Set(manifest.sorted.map(({ id }) => id));
    const held = this.#vfs.heldNames;
    const gone = held.filter((name) => {
      const [table, segment] = [parseSortedName(name), parseSegmentName(name)];
      if (this.#retired.has(name)) return false;
      return table === undefined ? isGone(manifest.gaps, segment ?? -1) : !tables.has(table);
    });
    // Something other than compaction has removed a file.
    if (gone.length === 0) return false;
    const inputs = gone.map((name): RetiredFile => {
      const id = idOf(name)!;
      const sealed = catalog.files.find((each) => each.id === id);
      return sealed ?? { id, header: { segmentBytes: files.get(id).size(), blocks: 0 } };
    });
    const outputs = this.#holdTables(manifest, new Set(held));
    if (outputs === undefined) return false;
    await catalog.whileCopying(inputs, async () => {
      for (const output of outputs) catalog.addCopy(output);
      const components = { ...place, ...keys, slices: ordered.slices };
      if (keys.space.hasIndex) await adoptCopies(components, inputs, outputs);
    });
    if (inputs.some(({ id }) => keys.live.liveOf(keys.slots.slotOf(id)) !== 0)) return false;
    this.#retired = new Set([...gone, ...held.filter((name) => this.#retired.has(name))]);
    this.#vfs.hold(MANIFEST_NAME, file);
    manifestWriter.adopt(manifest);
    for (const input of inputs) {
      if (!catalog.files.some(({ id }) => id === input.id)) ordered.hintFileBuilt(input.id);
      log.followPast(input.id);
    }
    catalog.change([], new Set(inputs));
    return true;
  }

  /** Opens the tables of `manifest` that are not `held`. Returns undefined if one does not match. */
  #holdTables({ sorted, storeId }: Manifest, held: ReadonlySet<string>): SealedFile[] | undefined {
    const { log, files } = this.#parts;
    const added = sorted.filter(({ id }) => !held.has(sortedName(id)));
    for (const { id, bytes } of added) {
      this.#vfs.hold(sortedName(id), this.#open(sortedName(id)));
      files.name(id, sortedName(id));
      log.space.noteSegment(id);
      log.space.adjust(0, bytes);
    }
    const tables: SealedFile[] = [];
    for (const { id, run, bytes } of added) {
      const header = this.#holdHintFile(id);
      const isRight = header.sorted && header.storeId === storeId && header.segmentBytes === bytes;
      if (!isRight || files.get(id).size() !== bytes) return undefined;
      tables.push({ id, kind: 'sorted', run, header });
    }
    return tables;
  }

  #holdHintFile(id: number): HintFileHeader {
    const file = this.#open(hintFileName(id));
    this.#vfs.hold(hintFileName(id), file);
    const origin = { name: file.path, offset: 0 };
    const bytes = new Uint8Array(HINT_FILE_HEADER_BYTES);
    const header = readHintFileHeader(bytes.subarray(0, file.readSync(bytes, 0)), id, origin);
    if (file.size() !== hintFileBytes(header)) throw corrupt(origin, 0, 'the size is wrong');
    return header;
  }

  #open(name: string): VfsFile {
    return this.#vfs.source.openSync(join(this.#parts.place.directory, name), { readOnly: true });
  }
}

function idOf(name: string): number | undefined {
  return parseSegmentName(name) ?? parseSortedName(name);
}

/** Resolves with false in place of an error which shows that the files have changed. */
export function unlessChanged(following: Promise<boolean>): Promise<boolean> {
  return following.catch((thrown: unknown) => {
    if (isDamage(thrown) || isMissing(thrown)) return false;
    throw thrown;
  });
}
