import type { Random } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import { DIFFERENT_VALUES, drawValues, KEY_BYTES, keyText, seededRandom } from '../workload.js';

/** Most different operations. Longer runs repeat them. */
export const MAX_DRAWN = 1_000_000;
export const BATCH_PUTS = 1_000;
const MAX_BATCHES = 256;
/** Number of keys in a call that reads many. */
export const KEYS_A_CALL = 100;

export interface Put {
  readonly type: 'put';
  readonly key: Buffer;
  readonly value: Buffer;
}

/**
 * The operations of a process, drawn from the seed before any measurement, and equal in all
 * processes. Byte keys are in memory in the order of their use, like keys that an application has
 * just created. Otherwise, loading a key would take as long as the read itself.
 */
export class Draws {
  readonly keys: number;
  readonly values: readonly Buffer[] = drawValues(seededRandom()).map((value) =>
    Buffer.from(value),
  );
  readonly #records: Uint32Array;
  #byteKeys: Buffer[] | undefined;
  #drawnTextKeys: string[] | undefined;
  #textKeys: string[] | undefined;
  #batches: Put[][] | undefined;
  #next = 0;
  #nextBatch = 0;

  constructor(keys: number) {
    this.keys = keys;
    const random = seededRandom();
    const count = Math.min(MAX_DRAWN, keys);
    this.#records = Uint32Array.from({ length: count }, () => randomBelow(random, keys));
  }

  /** The records to read, in order. */
  get records(): Uint32Array {
    return this.#records;
  }

  /** The keys of `records` in the same order. */
  get byteKeys(): readonly Buffer[] {
    this.#byteKeys ??= byteKeys(this.#records);
    return this.#byteKeys;
  }

  /** The keys of `records` as strings. */
  get drawnTextKeys(): readonly string[] {
    this.#drawnTextKeys ??= Array.from(this.#records, keyText);
    return this.#drawnTextKeys;
  }

  /** The keys of all records, by number. */
  get textKeys(): readonly string[] {
    this.#textKeys ??= Array.from({ length: this.keys }, (_, at) => keyText(at));
    return this.#textKeys;
  }

  /** Batches of `BATCH_PUTS` puts with random keys. */
  get batches(): readonly (readonly Put[])[] {
    this.#batches ??= this.#drawBatches();
    return this.#batches;
  }

  /**
   * Returns the position of the next `count` drawn operations, of which there must be at least that
   * many.
   */
  take(count: number): number {
    if (this.#next + count > this.#records.length) this.#next = 0;
    const first = this.#next;
    this.#next += count;
    return first;
  }

  /** Returns the keys of the next `count` reads, in the arrays of calls that read many. */
  takeCalls(count: number): Buffer[][] {
    const first = this.take(count);
    return Array.from({ length: Math.floor(count / KEYS_A_CALL) }, (_, call) => {
      const start = first + call * KEYS_A_CALL;
      return this.byteKeys.slice(start, start + KEYS_A_CALL);
    });
  }

  /** Returns an array with 1 for each operation that writes and 0 for each that reads. */
  drawWrites(percent: number): Uint8Array {
    const random = seededRandom();
    const draw = () => (randomBelow(random, 100) < percent ? 1 : 0);
    return Uint8Array.from({ length: this.#records.length }, draw);
  }

  /** Returns the position of the next batch. After the last one, it starts over. */
  takeBatch(): number {
    return this.#nextBatch++ % this.batches.length;
  }

  /** Returns the initial value of record `at`. */
  value(at: number): Buffer {
    return this.values[at % DIFFERENT_VALUES]!;
  }

  /** Returns puts of all records in the order of their keys, in batches. */
  *inOrder(batchPuts: number): Generator<Put[], void, void> {
    for (let first = 0; first < this.keys; first += batchPuts) {
      const length = Math.min(batchPuts, this.keys - first);
      yield this.#putsOf(Uint32Array.from({ length }, (_, at) => first + at));
    }
  }

  /** Returns puts of all records in random order, in batches. */
  *shuffled(batchPuts: number): Generator<Put[], void, void> {
    const records = shuffledRecords(this.keys, seededRandom());
    for (let first = 0; first < this.keys; first += batchPuts) {
      yield this.#putsOf(records.subarray(first, first + batchPuts));
    }
  }

  #putsOf(records: Uint32Array): Put[] {
    const keys = byteKeys(records);
    return keys.map((key, at) => ({ type: 'put', key, value: this.value(records[at]!) }));
  }

  /**
   * Throws unless `read` returns the initial value of each record that will be read. This also maps
   * the pages of these records, which takes much longer than a read.
   */
  verify(read: (key: Buffer) => Uint8Array | undefined): void {
    for (const [at, record] of this.#records.entries()) {
      const value = read(this.byteKeys[at]!);
      if (value === undefined || Buffer.compare(value, this.value(record)) !== 0) {
        throw new Error(`record ${record} is not there as it was written`);
      }
    }
  }

  #drawBatches(): Put[][] {
    const random = seededRandom();
    const count = Math.min(MAX_BATCHES, Math.ceil(this.keys / BATCH_PUTS));
    const draw = () => randomBelow(random, this.keys);
    return Array.from({ length: count }, () => {
      const keys = byteKeys(Uint32Array.from({ length: BATCH_PUTS }, draw));
      return keys.map((key) => ({ type: 'put', key, value: this.value(draw()) }));
    });
  }
}

/** Returns all records below `count` in random order. */
function shuffledRecords(count: number, random: Random): Uint32Array {
  const records = Uint32Array.from({ length: count }, (_, at) => at);
  for (let at = count - 1; at > 0; at--) {
    const other = randomBelow(random, at + 1);
    const record = records[at]!;
    records[at] = records[other]!;
    records[other] = record;
  }
  return records;
}

/** Returns the keys of `records`, side by side in one piece of memory. */
export function byteKeys(records: Uint32Array): Buffer[] {
  const memory = Buffer.allocUnsafeSlow(records.length * KEY_BYTES);
  return Array.from(records, (record, at) => {
    memory.write(keyText(record), at * KEY_BYTES, 'latin1');
    return memory.subarray(at * KEY_BYTES, (at + 1) * KEY_BYTES);
  });
}
