import { type ImageMemory, Page } from './page.js';

/** The decoded pages of one collection that a store keeps between its requests. */
export interface KeptPages {
  /** Returns a new object each time. */
  get(number: number): Page | undefined;
  set(page: Page): void;
  delete(number: number): void;
}

/** Size of a block, which has room for a usual page with its patch. */
const BLOCK_BYTES = 1_024;
/** A block begins with two floats: its owner and the number of its page. */
const TAG_BYTES = 16;
const TAGS_PER_BLOCK = BLOCK_BYTES / Float64Array.BYTES_PER_ELEMENT;
/** The golden ratio spreads the first blocks of successive owners evenly. */
const SPREAD = 0.618_033_988_75;

/**
 * A direct-mapped cache of decoded pages in one buffer. As objects, they would take twice the
 * memory, and following their pointers would take as long as reading the records. Each page has one
 * place, where it replaces any other page.
 */
export class PageImages {
  readonly #blocks: number;
  readonly #tags: Float64Array;
  readonly #memory: ImageMemory;
  #owners = 0;

  constructor(bytes: number) {
    this.#blocks = Math.max(Math.floor(bytes / BLOCK_BYTES), 1);
    const buffer = new ArrayBuffer(this.#blocks * BLOCK_BYTES);
    this.#tags = new Float64Array(buffer);
    this.#memory = { buffer, bytes: new Uint8Array(buffer), numbers: new Uint16Array(buffer) };
  }

  /** Returns an empty set of pages. */
  newOwner(): KeptPages {
    const owner = ++this.#owners;
    const first = Math.floor(((owner * SPREAD) % 1) * this.#blocks);
    return new OwnedPages(this.#tags, this.#memory, owner, first);
  }
}

class OwnedPages implements KeptPages {
  readonly #tags: Float64Array;
  readonly #memory: ImageMemory;
  readonly #owner: number;
  readonly #first: number;
  readonly #blocks: number;

  constructor(tags: Float64Array, memory: ImageMemory, owner: number, first: number) {
    this.#tags = tags;
    this.#memory = memory;
    this.#owner = owner;
    this.#first = first;
    this.#blocks = tags.length / TAGS_PER_BLOCK;
  }

  get(number: number): Page | undefined {
    const block = this.#blockOf(number);
    if (!this.#has(block, number)) return undefined;
    const page = Page.readImage(this.#memory, block * BLOCK_BYTES + TAG_BYTES);
    page.number = number;
    return page;
  }

  set(page: Page): void {
    const block = this.#blockOf(page.number);
    if (page.writeImage(this.#memory, block * BLOCK_BYTES + TAG_BYTES, BLOCK_BYTES - TAG_BYTES)) {
      this.#tags[block * TAGS_PER_BLOCK] = this.#owner;
      this.#tags[block * TAGS_PER_BLOCK + 1] = page.number;
    } else this.delete(page.number);
  }

  delete(number: number): void {
    const block = this.#blockOf(number);
    if (this.#has(block, number)) this.#tags[block * TAGS_PER_BLOCK] = 0;
  }

  #blockOf(number: number): number {
    return (this.#first + number) % this.#blocks;
  }

  #has(block: number, number: number): boolean {
    const at = block * TAGS_PER_BLOCK;
    return this.#tags[at] === this.#owner && this.#tags[at + 1] === number;
  }
}
