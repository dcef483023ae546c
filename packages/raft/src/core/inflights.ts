import { failedAssertion } from '@dle/common/internal';

const FIRST_CAPACITY = 8;

/** The unanswered append requests to one follower, in a ring buffer that grows up to `maxCount`. */
export class Inflights {
  readonly #maxCount: number;
  #lastIndexes: Float64Array = new Float64Array(FIRST_CAPACITY);
  #sizes: Float64Array = new Float64Array(FIRST_CAPACITY);
  #start = 0;
  count = 0;
  bytes = 0;

  constructor(maxCount: number) {
    this.#maxCount = maxCount;
  }

  get isFull(): boolean {
    return this.count >= this.#maxCount;
  }

  /** Adds a request that ends at `lastIndex`. Last indexes rise from call to call. */
  add(lastIndex: number, bytes: number): void {
    if (this.isFull) throw failedAssertion('too many requests are in flight');
    if (this.count === this.#lastIndexes.length) this.#grow();
    const position = (this.#start + this.count) % this.#lastIndexes.length;
    this.#lastIndexes[position] = lastIndex;
    this.#sizes[position] = bytes;
    this.count++;
    this.bytes += bytes;
  }

  /** Removes all requests that end at or before `index`, which the follower has acknowledged. */
  freeTo(index: number): void {
    while (this.count > 0 && this.#lastIndexes[this.#start]! <= index) {
      this.bytes -= this.#sizes[this.#start]!;
      this.#start = (this.#start + 1) % this.#lastIndexes.length;
      this.count--;
    }
  }

  clear(): void {
    this.#start = 0;
    this.count = 0;
    this.bytes = 0;
  }

  #grow(): void {
    this.#lastIndexes = unrolled(this.#lastIndexes, this.#start);
    this.#sizes = unrolled(this.#sizes, this.#start);
    this.#start = 0;
  }
}

/** Returns a ring buffer of twice the size with the same content, starting at position 0. */
function unrolled(ring: Float64Array, start: number): Float64Array {
  const larger = new Float64Array(ring.length * 2);
  larger.set(ring.subarray(start));
  larger.set(ring.subarray(0, start), ring.length - start);
  return larger;
}
