import { join } from 'node:path';
import { DleError } from '@dle/common';
import { systemCode } from '../shared/errors.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';
import { segmentName } from './segment-header.js';

/** Limit for open file handles. It does not depend on the number of segments. */
const MAX_OPEN_FILES = 64;

interface OpenFile {
  readonly file: VfsFile;
  lastUse: number;
}

/**
 * The files of all segments, opened for reading on demand. The least recently used ones are closed.
 */
export class SegmentFiles {
  readonly vfs: Vfs;
  readonly directory: string;
  readonly #nameOf: (segment: number) => string;
  readonly #open = new Map<number, OpenFile>();
  /** Names that differ from those of log segments. */
  readonly #names = new Map<number, string>();
  #uses = 0;
  #closed = false;

  /** `nameOf` returns the default name of a file. */
  constructor(vfs: Vfs, directory: string, nameOf: (segment: number) => string = segmentName) {
    this.vfs = vfs;
    this.directory = directory;
    this.#nameOf = nameOf;
  }

  pathOf(segment: number): string {
    return join(this.directory, this.#names.get(segment) ?? this.#nameOf(segment));
  }

  /** Sets the file name of `segment`. */
  name(segment: number, name: string): void {
    this.#names.set(segment, name);
  }

  /** Whether `segment` is a sorted table. Only those have names of their own. */
  isSorted(segment: number): boolean {
    return this.#names.has(segment);
  }

  /** Returns the file of `segment`, valid until the next call. Throws `DLE_IO`, `DLE_CLOSED`. */
  get(segment: number): VfsFile {
    let open = this.#open.get(segment);
    if (open === undefined) {
      if (this.#closed) throw new DleError('DLE_CLOSED', `the store ${this.directory} is closed`);
      if (this.#open.size >= MAX_OPEN_FILES) this.#closeOldest();
      open = { file: this.#openOrCloseOthers(segment), lastUse: 0 };
      this.#open.set(segment, open);
    }
    open.lastUse = ++this.#uses;
    return open.file;
  }

  /** Opens a file. If the process has no file descriptors left, closes other files first. */
  #openOrCloseOthers(segment: number): VfsFile {
    for (;;) {
      try {
        return this.open(segment);
      } catch (thrown) {
        const code = systemCode((thrown as Error).cause);
        if ((code !== 'EMFILE' && code !== 'ENFILE') || this.#open.size === 0) throw thrown;
        this.#closeOldest();
      }
    }
  }

  /** Opens a separate handle, which the caller must close. Throws `DLE_IO`. */
  open(segment: number): VfsFile {
    return this.vfs.openSync(this.pathOf(segment), { readOnly: true });
  }

  /** Closes the file of a segment that is about to be deleted. */
  async forget(segment: number): Promise<void> {
    const open = this.#open.get(segment);
    this.#open.delete(segment);
    this.#names.delete(segment);
    await open?.file.close();
  }

  async close(): Promise<void> {
    this.#closed = true;
    const files = [...this.#open.values()];
    this.#open.clear();
    await Promise.all(files.map(({ file }) => file.close()));
  }

  #closeOldest(): void {
    let oldest: number | undefined;
    let lastUse = Number.POSITIVE_INFINITY;
    for (const [segment, open] of this.#open) {
      if (open.lastUse >= lastUse) continue;
      oldest = segment;
      lastUse = open.lastUse;
    }
    const { file } = this.#open.get(oldest!)!;
    this.#open.delete(oldest!);
    // `close` waits for pending reads. An error is harmless, since the file was only read.
    file.close().catch(() => {});
  }
}
