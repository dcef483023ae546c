/** Items in the order of their keys, such as a `Cursor`. */
export interface Source {
  readonly isItem: boolean;
  readonly key: string;
  next(): unknown;
}

/**
 * Walks through several sources in the order of their keys. Equal keys come in the order of the
 * sources.
 */
export class Merge {
  readonly #sources: readonly Source[];
  readonly #keys: string[];
  /** A binary heap of the positions of the sources that have not ended. */
  readonly #heap: number[];

  constructor(sources: readonly Source[]) {
    this.#sources = sources;
    this.#keys = sources.map((source) => (source.isItem ? source.key : ''));
    this.#heap = [...sources.keys()].filter((at) => sources[at]!.isItem);
    this.#heap.sort((a, b) => (this.#isBefore(a, b) ? -1 : 1));
  }

  get isItem(): boolean {
    return this.#heap.length > 0;
  }

  /** The position of the source that is at the present item. */
  get source(): number {
    return this.#heap[0]!;
  }

  get key(): string {
    return this.#keys[this.source]!;
  }

  next(): void {
    const heap = this.#heap;
    let moved = heap[0]!;
    const source = this.#sources[moved]!;
    source.next();
    if (source.isItem) this.#keys[moved] = source.key;
    else moved = heap.pop()!;
    if (heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; at = child, child = 2 * child + 1) {
      if (child + 1 < heap.length && this.#isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (this.#isBefore(moved, heap[child]!)) break;
      heap[at] = heap[child]!;
    }
    heap[at] = moved;
  }

  #isBefore(a: number, b: number): boolean {
    const keys = this.#keys;
    return a < b ? keys[a]! <= keys[b]! : keys[a]! < keys[b]!;
  }
}
