import {
  type Block,
  compareEntry,
  entryAt,
  firstFrom,
  KeyEntryView,
} from '../key-files/key-block.js';
import { KeyFileReader } from '../key-files/key-file-reader.js';
import type { Vfs } from '../vfs/vfs.js';

/** Looks up increasing keys in a key file and skips the blocks between them. */
class KeySeeker {
  readonly firstIndex: number;
  readonly #file: KeyFileReader;
  /**
   * The first keys of all blocks. Loaded on demand, because there can be thousands of key files.
   */
  #fences: readonly Block[] | undefined;
  #number = -1;
  #block: Block | undefined;

  constructor(file: KeyFileReader) {
    this.#file = file;
    this.firstIndex = file.firstIndex;
  }

  /** Returns the log index of `key`, or -1. Each key must be higher than the one before. */
  async indexOf(key: Uint8Array): Promise<number> {
    this.#fences ??= await this.#file.readFences();
    const number = this.#blockOf(key);
    if (number < 0) return -1;
    if (number !== this.#number) {
      this.#number = number;
      this.#block = await this.#file.readAt(number);
    }
    const block = this.#block!;
    const place = firstFrom(block, key, false);
    if (place === block.count || compareEntry(block, place, key) !== 0) return -1;
    const entry = new KeyEntryView(block.bytes);
    entry.moveTo(entryAt(block, place));
    return this.firstIndex + entry.relativeIndex;
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Returns the only block that may contain `key`, or -1. */
  #blockOf(key: Uint8Array): number {
    const fences = this.#fences!;
    if (fences.length === 0) return this.#file.header.blocks - 1;
    let before = -1;
    for (const fence of fences) {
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
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #others: readonly { readonly id: number; readonly firstIndex: number }[];
  #seekers: KeySeeker[] | undefined;

  constructor(
    vfs: Vfs,
    directory: string,
    others: readonly { readonly id: number; readonly firstIndex: number }[],
  ) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.#others = others;
  }

  /** Whether there is a record of `key` with a lower index. Throws `DLE_CORRUPT`, `DLE_IO`. */
  async holds(key: Uint8Array, index: number): Promise<boolean> {
    this.#seekers ??= await this.#open();
    let found = false;
    for (const seeker of this.#seekers) {
      if (seeker.firstIndex >= index) continue;
      const there = await seeker.indexOf(key);
      if (there >= 0 && there < index) found = true;
    }
    return found;
  }

  async close(): Promise<void> {
    for (const seeker of this.#seekers ?? []) await seeker.close();
  }

  async #open(): Promise<KeySeeker[]> {
    const seekers: KeySeeker[] = [];
    this.#seekers = seekers;
    for (const { id } of this.#others) {
      seekers.push(
        new KeySeeker(
          await KeyFileReader.open(this.#vfs, this.#directory, id, this.#others.length),
        ),
      );
    }
    return seekers;
  }
}
