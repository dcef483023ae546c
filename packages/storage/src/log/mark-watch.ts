import { type Clock, equalBytes } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import { mapFile } from '../vfs/map-file.js';
import { isAtItsPath, type Vfs, type VfsFile } from '../vfs/vfs.js';
import {
  BOOT_TAG_BYTES,
  bootTagOf,
  COPY_BYTES,
  decodeFlushMark,
  type FoundMark,
  flushMarkPath,
  MARK_BYTES,
} from './flush-mark.js';

/**
 * The name of the file is checked once in this many milliseconds. No node can start on other files
 * and acknowledge a write in that time.
 */
const NAME_CHECK_MS = 1;

/** The last frame of each copy, and the checksum of the copy, as offsets in words of four bytes. */
const WORDS = [16, 60, COPY_BYTES + 16, COPY_BYTES + 60].map((offset) => offset / 4);

/** One reading of the flush mark. */
export interface SeenMark extends FoundMark {
  readonly words: readonly number[];
}

/** Reads the flush mark that another process writes. */
export class MarkWatch {
  readonly #vfs: Vfs;
  readonly #clock: Clock;
  readonly #file: VfsFile;
  readonly #bytes = new Uint8Array(MARK_BYTES + BOOT_TAG_BYTES);
  readonly #copies = this.#bytes.subarray(0, MARK_BYTES);
  readonly #words = new Int32Array(this.#bytes.buffer);
  /** Spares a system call, which is a quarter of the time of a get. */
  readonly #mapped: Int32Array | undefined;
  #checkedAt = Number.NEGATIVE_INFINITY;

  /** Throws `DLE_IO`, as all methods do. */
  constructor({ vfs, clock }: { readonly vfs: Vfs; readonly clock: Clock }, directory: string) {
    this.#vfs = vfs;
    this.#clock = clock;
    this.#file = vfs.openSync(flushMarkPath(directory), { readOnly: true });
    const mapped = mapFile(this.#file, MARK_BYTES);
    this.#mapped = mapped && new Int32Array(mapped);
  }

  /** Returns undefined if the file is damaged, or was replaced. */
  read(): SeenMark | undefined {
    if (!this.hasItsName() || !this.#fill()) return undefined;
    const mark = decodeFlushMark(this.#copies, this.#file.path);
    if (mark === 'damaged') return undefined;
    return { ...mark, words: WORDS.map((at) => this.#words[at]!) };
  }

  /** Whether the file still says the same. */
  isStill({ words }: SeenMark): boolean {
    if (!this.hasItsName() || (this.#mapped === undefined && !this.#fill())) return false;
    const now = this.#mapped ?? this.#words;
    for (let place = 0; place < WORDS.length; place++) {
      if (now[WORDS[place]!] !== words[place]) return false;
    }
    return true;
  }

  /** Whether a node has written the file since the machine has booted. */
  isOfThisBoot(): boolean {
    const tag = bootTagOf(this.#vfs);
    const count = this.#file.readSync(this.#bytes, 0);
    return tag !== undefined && equalBytes(tag, this.#bytes.subarray(MARK_BYTES, count));
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  hasItsName(): boolean {
    const now = quickNow(this.#clock);
    if (now - this.#checkedAt >= NAME_CHECK_MS) {
      if (!isAtItsPath(this.#vfs, this.#file)) return false;
      this.#checkedAt = now;
    }
    return true;
  }

  #fill(): boolean {
    return this.#file.readSync(this.#copies, 0) === MARK_BYTES;
  }
}
