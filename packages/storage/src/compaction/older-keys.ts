import { HintFileReader } from '../hint-files/hint-file-reader.js';
import {
  type Block,
  compareEntry,
  entryAt,
  firstFrom,
  KeyEntryView,
} from '../hint-files/key-block.js';
import type { Vfs } from '../vfs/vfs.js';
import type { OtherFile } from './compaction-order.js';

/** Looks up increasing keys in a log segment or a sorted run, and skips the blocks between them. */
class KeySeeker {
  /** No record has a lower index. */
  readonly firstIndex: number;
  readonly #open: (id: number) => Promise<HintFileReader>;
  /** The files that may have the next key, in the order of their keys. */
  readonly #ids: number[];
  #file: HintFileReader | undefined;
  /** The first keys of all blocks of that file. */
  #fences: readonly Block[] = [];
  #number = -1;
  #block: Block | undefined;
  #entry: KeyEntryView | undefined;

  constructor(files: readonly OtherFile[], open: (id: number) => Promise<HintFileReader>) {
    this.#open = open;
    this.#ids = files.map(({ id }) => id).sort((a, b) => a - b);
    this.firstIndex = files.reduce((least, file) => Math.min(least, file.firstIndex), Infinity);
  }

  /** Whether `indexOf` can answer for `key`. Each key must be higher than the one before. */
  isAt(key: Uint8Array): boolean {
    const block = this.#block;
    if (block === undefined) return this.#ids.length === 0;
    return compareEntry(block, block.count - 1, key) >= 0;
  }

  /** Loads the first block that has `key` or a higher one. */
  async moveTo(key: Uint8Array): Promise<void> {
    while (!this.isAt(key)) {
      if (this.#file === undefined) {
        this.#file = await this.#open(this.#ids[0]!);
        this.#fences = await this.#file.readFences();
        this.#number = -1;
      }
      this.#number = Math.max(this.#blockOf(key), this.#number + 1);
      const isBehind = this.#number >= this.#file.header.blocks;
      this.#block = isBehind ? undefined : await this.#file.readAt(this.#number);
      this.#entry = this.#block && new KeyEntryView(this.#block.bytes);
      if (!isBehind) continue;
      this.#ids.shift();
      await this.close();
    }
  }

  /** Returns the log index of `key`, or `Infinity`. */
  indexOf(key: Uint8Array): number {
    const block = this.#block;
    if (block === undefined) return Infinity;
    const place = firstFrom(block, key, false);
    if (compareEntry(block, place, key) !== 0) return Infinity;
    this.#entry!.moveTo(entryAt(block, place));
    return this.#file!.firstIndex + this.#entry!.relativeIndex;
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  /** Returns the last block that begins with `key` or a lower one, or -1. */
  #blockOf(key: Uint8Array): number {
    let before = -1;
    for (const fence of this.#fences) {
      const place = firstFrom(fence, key, true);
      before += place;
      if (place < fence.count) break;
    }
    return before;
  }
}

/**
 * Checks whether other files hold older records of a deleted key. Then the delete must stay, or an
 * old value would become visible again. Each key must be higher than the one before.
 */
export class OlderKeys {
  readonly #seekers: readonly KeySeeker[];

  constructor(vfs: Vfs, directory: string, others: readonly OtherFile[]) {
    const sources = new Map<number, OtherFile[]>();
    for (const file of others) {
      const name = file.run === 0 ? -file.id : file.run;
      if (!sources.get(name)?.push(file)) sources.set(name, [file]);
    }
    const open = (id: number) => HintFileReader.open(vfs, directory, id, sources.size);
    this.#seekers = Array.from(sources.values(), (files) => new KeySeeker(files, open));
  }

  /** Whether there is a record of `key` with a lower index. Throws `DLE_CORRUPT`, `DLE_IO`. */
  holds(key: Uint8Array, index: number): boolean | Promise<boolean> {
    for (const seeker of this.#seekers) {
      if (seeker.firstIndex >= index) continue;
      if (!seeker.isAt(key)) return seeker.moveTo(key).then(() => this.holds(key, index));
      if (seeker.indexOf(key) < index) return true;
    }
    return false;
  }

  async close(): Promise<void> {
    for (const seeker of this.#seekers) await seeker.close();
  }
}
