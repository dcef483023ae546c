import type { BlockSource } from './hint-file-reader.js';
import type { Block } from './key-block.js';

/**
 * Reads the hint files of a sorted run one after the other, as if they were one. Their keys are
 * disjoint and ascending. Only one of them is open at a time.
 */
export class ConcatenatedHintFiles<File> implements BlockSource {
  readonly #files: Iterator<File>;
  readonly #open: (file: File) => Promise<BlockSource>;
  #file: File | undefined;
  #current: BlockSource | undefined;

  constructor(files: Iterable<File>, open: (file: File) => Promise<BlockSource>) {
    this.#files = files[Symbol.iterator]();
    this.#open = open;
  }

  /** The file of the last returned block. */
  get file(): File {
    return this.#file!;
  }

  get segment(): number {
    return this.#current!.segment;
  }

  get firstIndex(): number {
    return this.#current!.firstIndex;
  }

  /** Rejects with the errors of `open` and of reading. */
  async next(): Promise<Block | undefined> {
    for (;;) {
      const block = await this.#current?.next();
      if (block !== undefined) return block;
      const file = this.#files.next();
      if (file.done === true) return undefined;
      await this.#current?.close();
      this.#current = undefined;
      this.#file = file.value;
      this.#current = await this.#open(file.value);
    }
  }

  async close(): Promise<void> {
    await this.#current?.close();
  }
}
