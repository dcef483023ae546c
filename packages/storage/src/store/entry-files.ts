import { join } from 'node:path';
import { TaskQueue } from '@dle/common/internal';
import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import type { HintFiles } from '../hint-files/hint-files.js';
import { ChunkReader } from '../log/chunk-reader.js';
import {
  encodeEntryFile,
  entryFileName,
  parseEntryFileName,
  replayEntryFile,
} from '../log/entry-file.js';
import type { LogEntries } from '../log/log-entries.js';
import type { SegmentEnd } from '../log/log-options.js';
import { ignoreFileError } from '../shared/errors.js';
import { type Vfs, withFile } from '../vfs/vfs.js';

/** A smaller segment is fast to read, unless many short runs have written it. Tests lower it. */
export const LEAST_LISTED: { segmentBytes: number } = { segmentBytes: 6 * 1024 * 1024 };

export interface EntryFilesComponents {
  readonly vfs: Vfs;
  readonly hintFiles: Pick<HintFiles, 'hasDiskSpace'>;
  readonly pause: () => Promise<void>;
}

/**
 * The entry files of a replicated store. Each lists the entries of a sealed segment above the
 * floor, so that a start need not read the segment. They are only a cache: they are never flushed,
 * and failures to write or delete them are ignored.
 */
export class EntryFiles {
  readonly #components: EntryFilesComponents;
  readonly #directory: string;
  /** The last index of each segment that has a valid entry file. */
  readonly #lastIndexes = new Map<number, number>();
  readonly #tasks = new TaskQueue();
  #idle: Promise<void> = Promise.resolve();

  constructor(components: EntryFilesComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
  }

  /** See `LogObservers.replayListed`. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`. */
  async replay(end: SegmentEnd, entries: LogEntries): Promise<boolean> {
    const path = this.#pathOf(end.segment);
    const bytes = await withFile(this.#components.vfs, path, (file) =>
      new ChunkReader(file).read(0, end.end),
    ).catch(ignoreFileError);
    const known = entries.opaqueIndexes.length;
    if (bytes === undefined || !replayEntryFile(bytes, path, end, entries)) return false;
    this.#lastIndexes.set(end.segment, end.lastIndex);
    // Raft cannot start without its own entries, so damage in them must be found now.
    for (const index of entries.opaqueIndexes.slice(known)) {
      if (!entries.onlyBeginsTerm(index)) await entries.read(index, index);
    }
    return true;
  }

  /** Deletes the entry files among `names` that recovery has not used. */
  removeUnused(names: readonly string[]): void {
    for (const segment of names.map(parseEntryFileName)) {
      if (segment !== undefined && !this.#lastIndexes.has(segment)) this.#remove(segment);
    }
  }

  /** Deletes the entry files of the segments that end at or below the floor. */
  removeUpTo(floorIndex: number): void {
    for (const [segment, lastIndex] of this.#lastIndexes) {
      if (lastIndex <= floorIndex) this.#remove(segment);
    }
  }

  /** Creates the entry file for the segment of a hint file in the background, if it needs one. */
  add(header: HintFileHeader, entries: LogEntries): void {
    const { segment, sorted, end, firstIndex, lastIndex } = header;
    if (sorted || firstIndex < entries.firstIndex || this.#lastIndexes.has(segment)) return;
    if (end < LEAST_LISTED.segmentBytes && !entries.isOfManyRuns(segment)) return;
    // Recovery must see replaced entries, because the next segment may continue them.
    if (entries.dead.of(segment).length > 0) return;
    const { vfs, hintFiles, pause } = this.#components;
    this.#lastIndexes.set(segment, lastIndex);
    this.#inBackground(async () => {
      const parts = await encodeEntryFile(entries, header, pause);
      if (parts === undefined || !hintFiles.hasDiskSpace()) return;
      const file = vfs.createSync(this.#pathOf(segment));
      try {
        file.writeSync(parts, 0);
      } finally {
        await file.close();
      }
    });
  }

  idle(): Promise<void> {
    return this.#idle;
  }

  #remove(segment: number): void {
    this.#lastIndexes.delete(segment);
    this.#inBackground(() => this.#components.vfs.unlink(this.#pathOf(segment)));
  }

  #inBackground(task: () => Promise<void>): void {
    this.#idle = this.#tasks.run(task).catch(ignoreFileError);
  }

  #pathOf(segment: number): string {
    return join(this.#directory, entryFileName(segment));
  }
}
