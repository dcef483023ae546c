import type { Dice } from '@dle/common/testing';
import type { BatchOperation } from '../../src/store/types.js';
import type { Change } from './model.js';

const POPULATIONS = [1, 4, 12, 30, 30, 200];
const KINDS = ['seldom', 'by hand', 'by itself'] as const;
const MANY_KEYS = 3_000;
const LARGE_POPULATIONS = [30, 100, 200];
const LARGEST_KEY_BYTES = 4_096;

/**
 * The keys and values of one run. There are few keys, so that they are overwritten and deleted
 * often.
 */
export class Workload {
  readonly keys: readonly string[];
  /** Encoded keys. */
  readonly #bytes: ReadonlyMap<string, Buffer>;
  readonly #dice: Dice;
  #largestValue: number;
  readonly #deletePercent: number;
  /**
   * Whether all keys and values have the same length, with one write in each turn. After a crash, a
   * new record then ends exactly where an old one begins.
   */
  readonly uniform: boolean;
  /**
   * Whether there are many keys, so that a compaction takes several steps and can be interrupted
   * between them.
   */
  readonly hasManyKeys: boolean;
  /**
   * How often the store is compacted, and by whose call. An automatic compaction rewrites only a
   * part.
   */
  readonly compacts: 'seldom' | 'by hand' | 'by itself';
  /** Whether most steps are backups. */
  readonly backsUp: boolean;
  #values = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.#largestValue = dice.pick([40, 400, 4_000]);
    this.uniform = dice.chance(0.3);
    this.hasManyKeys = !this.uniform && dice.chance(0.03);
    if (this.hasManyKeys) this.#largestValue = 40;
    this.compacts = this.hasManyKeys ? 'by hand' : dice.pick(KINDS);
    this.#deletePercent = this.uniform ? 0 : dice.pick([0, 15, 40]);
    // With automatic compaction there are hundreds of files, which makes many keys too slow.
    const isLarge = this.hasManyKeys || this.compacts === 'by itself';
    this.backsUp = dice.chance(isLarge ? 0.02 : 0.2);
    const populations = this.compacts === 'by itself' ? LARGE_POPULATIONS : POPULATIONS;
    const count = this.hasManyKeys ? MANY_KEYS : dice.pick(populations);
    this.keys = Array.from({ length: count }, (_, place) => this.#keyAt(place));
    this.#bytes = new Map(this.keys.map((key) => [key, Buffer.from(key, 'latin1')]));
  }

  key(): string {
    return this.#dice.pick(this.keys);
  }

  bytesOf(key: string): Buffer {
    return this.#bytes.get(key)!;
  }

  /**
   * Returns a random put or delete. `lookalike` may return bytes that look like a record or frame.
   */
  change(lookalike: () => Uint8Array | undefined): Change {
    const key = this.key();
    if (this.#dice.chance(this.#deletePercent / 100)) return { key, value: undefined };
    if (this.uniform) return { key, value: this.#value(this.#largestValue) };
    const lookalikeBytes = this.#dice.chance(0.03) ? lookalike() : undefined;
    const value = lookalikeBytes ?? this.#value(this.#dice.magnitude(this.#largestValue) - 1);
    return { key, value };
  }

  /** Returns a put for every key. */
  putAll(): Change[] {
    return this.keys.map((key) => ({ key, value: this.#value(8) }));
  }

  /** Returns a put of `length` bytes. */
  largeChange(length: number): Change {
    return { key: this.key(), value: this.#value(length) };
  }

  operationOf({ key, value }: Change): BatchOperation {
    const bytes = this.bytesOf(key);
    return value === undefined
      ? { type: 'del', key: bytes }
      : { type: 'put', key: bytes, value: value };
  }

  /** All values are different, except for very short ones. */
  #value(length: number): Uint8Array {
    return Buffer.alloc(length, `${++this.#values} `);
  }

  #keyAt(place: number): string {
    if (this.uniform) return `${place}`.padStart(8, '0');
    // Includes the empty key, the longest key, and one that is not valid text.
    if (place === 0) return '';
    if (place === 5) return 'k'.repeat(LARGEST_KEY_BYTES);
    if (place % 4 === 1) return `\xff\x00${place}`;
    return `key ${place}`;
  }
}
