import { type Random, SeededRandom, toBytes } from '@dle/common';
import { randomBelow } from '@dle/common/internal';

/** All runs use the same seed, so they run the same operations on the same data. */
const SEED = 1;
export const KEY_BYTES = 16;
export const VALUE_BYTES = 100;
/** Number of records in a cluster. */
export const CLUSTER_RECORDS = 10_000;
/** Number of entries in a range that is read from a cluster. */
export const RANGE = 1_000;
/**
 * Number of different values: too many for a cache to help, and few enough to use hardly any
 * memory.
 */
export const DIFFERENT_VALUES = 1_024;

/** Keys `key-000000000000` and up, with 16 bytes each, and random values of 100 bytes. */
export class Records {
  readonly count: number;
  readonly #keys: readonly Uint8Array[];
  readonly #values: readonly Uint8Array[];

  constructor(random: Random, count: number) {
    this.count = count;
    this.#keys = Array.from({ length: count }, (_, at) => keyBytes(at));
    this.#values = drawValues(random);
  }

  key(at: number): Uint8Array {
    return this.#keys[at]!;
  }

  /** Returns the initial value of record `at`. */
  value(at: number): Uint8Array {
    return this.#values[at % DIFFERENT_VALUES]!;
  }
}

/** Returns the key of record `at` as a string. */
export function keyText(at: number): string {
  return `key-${String(at).padStart(KEY_BYTES - 4, '0')}`;
}

function keyBytes(at: number): Uint8Array {
  return toBytes(keyText(at));
}

/**
 * Returns `DIFFERENT_VALUES` values. The initial value of record `at` is number `at %
 * DIFFERENT_VALUES`.
 */
export function drawValues(random: Random): Uint8Array[] {
  return Array.from({ length: DIFFERENT_VALUES }, () => valueBytes(random));
}

function valueBytes(random: Random): Uint8Array {
  return Uint8Array.from({ length: VALUE_BYTES }, () => randomBelow(random, 256));
}

export interface OperationsShape {
  readonly count: number;
  /** Number of records. */
  readonly records: number;
  /** `sequential` continues with the first record after the last one. */
  readonly order: 'sequential' | 'uniform';
  /** Percentage of writes. */
  readonly writes: number;
}

/**
 * Operations in order. They are drawn before the measurement, so drawing takes no measured time.
 */
export class Operations {
  readonly count: number;
  readonly #records: Uint32Array;
  readonly #writes: Uint8Array;

  constructor(random: Random, { count, records, order, writes }: OperationsShape) {
    this.count = count;
    const uniform = order === 'uniform';
    this.#records = Uint32Array.from({ length: count }, (_, at) =>
      uniform ? randomBelow(random, records) : at % records,
    );
    this.#writes = Uint8Array.from({ length: count }, () =>
      randomBelow(random, 100) < writes ? 1 : 0,
    );
  }

  /** Returns the record of operation `at`. */
  record(at: number): number {
    return this.#records[at]!;
  }

  isWrite(at: number): boolean {
    return this.#writes[at] === 1;
  }
}

/** Describes the data in the titles of all reports. */
export function recordsInWords(count: number): string {
  const sizes = `keys of ${KEY_BYTES} and values of ${VALUE_BYTES} bytes`;
  return `${count.toLocaleString('en-US')} records, ${sizes}, seed ${SEED}`;
}

export function seededRandom(): Random {
  return new SeededRandom(SEED);
}
