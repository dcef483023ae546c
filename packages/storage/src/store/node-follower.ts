import type { FoundMark } from '../log/flush-mark.js';
import { MarkWatch, type SeenMark } from '../log/mark-watch.js';
import type { TimeSlices } from '../scan/task.js';
import { closeAll } from '../shared/close-all.js';
import { ignoreFileError } from '../shared/errors.js';
import type { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import { withFile } from '../vfs/vfs.js';
import { FileFollower, unlessChanged } from './file-follower.js';
import type { LogStore } from './log-store.js';
import { LogTailer } from './log-tailer.js';
import { partsOf } from './node-parts.js';
import { SharedWork } from './shared-work.js';
import type { StoreParts } from './store-parts.js';

export interface NodeFollowerOptions {
  /** Called when the entries up to `index` are flushed. It applies the committed ones. */
  readonly flushed: (index: number) => void;
  /** Whether a node is known to have recovered the log since the machine has booted. */
  readonly isRecovered: boolean;
}

/**
 * Keeps a read-only store up with the flush mark of the node that writes its files. The methods
 * that follow resolve with false if the files were replaced, and only a new store can show them.
 * They reject with `DLE_IO`.
 */
export class NodeFollower {
  readonly slices: TimeSlices;
  readonly #parts: StoreParts;
  readonly #options: NodeFollowerOptions;
  readonly #mark: MarkWatch;
  readonly #tailer: LogTailer;
  readonly #files: FileFollower;
  readonly #catchUps = new SharedWork(() => unlessChanged(this.#readLog()));
  readonly #fileChecks = new SharedWork(() =>
    unlessChanged(this.#files.follow(() => this.catchUp())),
  );
  /** The mark up to which the store has applied the log. */
  #reached: SeenMark | undefined;

  /** `store` was opened with `following`. Throws `DLE_IO` if it has no flush mark. */
  constructor(store: LogStore, options: NodeFollowerOptions) {
    const parts = partsOf(store) as StoreParts;
    const { clock, directory } = parts.place;
    const vfs = parts.place.vfs as ReadOnlyVfs;
    this.slices = parts.ordered.slices;
    this.#parts = parts;
    this.#options = options;
    this.#tailer = new LogTailer(parts, vfs, () => options.flushed(parts.log.lastIndex));
    this.#files = new FileFollower(parts, vfs);
    this.#mark = new MarkWatch({ vfs: vfs.source, clock }, directory);
  }

  /** An estimate of the number of records whose keys a key index would have to read. */
  get records(): number {
    return this.#parts.catalog.files.reduce((sum, { header }) => sum + header.keys, 0);
  }

  /** Whether the store has all that the node has flushed. Throws `DLE_IO`. */
  isCurrent(): boolean {
    return this.#reached !== undefined && this.#mark.isStill(this.#reached);
  }

  /** Applies all that the node had flushed before the call. */
  catchUp(): Promise<boolean> {
    return this.#catchUps.run();
  }

  /** Also takes new hint files and sorted tables. Reads go on meanwhile. */
  followFiles(): Promise<boolean> {
    return this.#fileChecks.run();
  }

  /** Whether a file that the store uses was removed or replaced. */
  async holdsRemovedFiles(): Promise<boolean> {
    return !this.#mark.hasItsName() || this.#files.lacksFiles(await this.#files.list());
  }

  /** Call it before the store is closed. */
  close(): Promise<void> {
    return closeAll(
      () => this.#fileChecks.idle(),
      () => this.#catchUps.idle(),
      () => this.#mark.close(),
    );
  }

  async #readLog(): Promise<boolean> {
    const { log } = this.#parts;
    const { flushed, isRecovered } = this.#options;
    const mayLag = this.#reached === undefined && !isRecovered && !this.#mark.isOfThisBoot();
    const mark = this.#mark.read();
    if (mark === undefined) return false;
    if (mark.lastSequence > log.followedEnd.sequence) {
      const names = mark.lastSegment === log.lastSegment ? [] : await this.#files.list();
      if (!(await this.#tailer.read(names, mark.lastSequence))) return false;
    }
    if (!this.#tailer.reaches(mark)) return false;
    // Recovery has read to the end of the log, where the next node will continue too.
    if (mayLag) await this.#flushBehind(mark);
    flushed(mayLag ? log.lastIndex : Math.min(mark.lastIndex, log.lastIndex));
    this.#reached = mark;
    return true;
  }

  /** A node that was killed may have left frames that a power loss could still take. */
  async #flushBehind({ lastSequence, lastSegment }: FoundMark): Promise<void> {
    const { log, files, place } = this.#parts;
    if (lastSequence === log.followedEnd.sequence) return;
    const { source } = place.vfs as ReadOnlyVfs;
    const ids = [...log.withoutCheckpoint.map(({ id }) => id), log.lastSegment];
    // A file system that cannot be written refuses a flush, and needs none.
    for (const id of ids.filter((each) => each >= lastSegment)) {
      await withFile(source, files.pathOf(id), (file) => file.datasync()).catch(ignoreFileError);
    }
    await source.syncDirectory(place.directory).catch(ignoreFileError);
  }
}
