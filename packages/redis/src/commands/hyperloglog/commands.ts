import type { Command } from '../../backend.js';
import type { Keyspace, StoredString } from '../../keyspace.js';
import { Refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { type Content, PlainString } from '../../strings/content.js';
import { findString } from '../access.js';
import { ALL_KEYS, type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { type Changeable, contentOf, saveString } from '../string-content.js';
import {
  CACHE_AT,
  CORRUPTED,
  countRuns,
  countValues,
  DENSE,
  DENSE_BYTES,
  denseOf,
  denseRegister,
  EMPTY_COUNTER,
  ENCODING_AT,
  HEADER_BYTES,
  mergeInto,
  raiseSparse,
  SPARSE,
  STALE,
  setDenseRegister,
} from './encodings.js';
import { estimate } from './estimate.js';
import { placeOf, REGISTERS } from './hash.js';

/**
 * The fixed work of adding one element, and the work of a pass over all registers. See
 * `Keyspace.spend`.
 */
const ELEMENT_WORK = 100;
const REGISTERS_WORK = 2 * REGISTERS;

const NO_COUNTER = new Refusal('WRONGTYPE Key is not a valid HyperLogLog string value.');

export const HYPERLOGLOG_COMMANDS: readonly KeyCommand[] = [
  write('pfadd', -2, ONE_KEY, add),
  read('pfcount', -2, ALL_KEYS, count),
  write('pfmerge', -2, ALL_KEYS, merge),
];

/** The HyperLogLog counter of a key, for the duration of one command. */
class Counter {
  readonly exists: boolean;
  readonly #keyspace: Keyspace;
  readonly #key: Uint8Array;
  readonly #stored: StoredString | undefined;
  #content: Content;
  /** The same object as `#content`, once that is a writable copy. */
  #changed: Changeable | undefined;

  /** @throws Refusal if the value of the key is not a HyperLogLog counter */
  constructor(keyspace: Keyspace, key: Uint8Array) {
    const stored = findString(keyspace, key);
    const content = stored === undefined ? new PlainString(EMPTY_COUNTER) : contentOf(stored);
    this.exists = stored !== undefined;
    this.#keyspace = keyspace;
    this.#key = key;
    this.#stored = stored;
    this.#content = content;
    for (let at = 0; at < ENCODING_AT; at++) {
      if (content.byteAt(at) !== EMPTY_COUNTER[at]) throw NO_COUNTER;
    }
    const isSparse = content.byteAt(ENCODING_AT) === SPARSE && content.length >= HEADER_BYTES;
    if (!isSparse && !(this.isDense && content.length === DENSE_BYTES)) throw NO_COUNTER;
  }

  get isDense(): boolean {
    return this.#content.byteAt(ENCODING_AT) === DENSE;
  }

  /**
   * The count that is cached in the header, if it is valid. dle does not store one in `PFCOUNT`,
   * which only reads, so it comes from a value that Redis has written.
   */
  get cachedCount(): bigint | undefined {
    if (this.#content.byteAt(HEADER_BYTES - 1) >= STALE) return undefined;
    return Buffer.from(this.#content.read(CACHE_AT, HEADER_BYTES)).readBigInt64LE();
  }

  /** Returns the number of registers with each value. */
  countValues(): number[] {
    if (!this.isDense) {
      this.#keyspace.spend(this.#content.length);
      return countRuns(this.#bytes);
    }
    const registers = new Uint8Array(REGISTERS);
    this.mergeInto(registers);
    return countValues(registers);
  }

  mergeInto(registers: Uint8Array): void {
    this.#keyspace.spend(REGISTERS_WORK);
    mergeInto(registers, this.#bytes);
  }

  /**
   * Replaces the counter with a dense one. No register in `registers` may be lower than the current
   * one.
   */
  replace(registers: Uint8Array): void {
    this.#change(denseOf(registers, this.#bytes));
  }

  /** Makes a register at least `value`. Returns whether it has changed. */
  raise(index: number, value: number): boolean {
    if (!this.isDense) {
      const sparse = this.#bytes;
      this.#keyspace.spend(sparse.length);
      const raised = raiseSparse(sparse, index, value);
      if (raised === sparse) return false;
      if (raised !== undefined) {
        this.#change(new PlainString(raised));
        return true;
      }
      const registers = new Uint8Array(REGISTERS);
      this.mergeInto(registers);
      this.replace(registers);
    }
    if (denseRegister(this.#content, index) >= value) return false;
    setDenseRegister(this.#open(), index, value);
    return true;
  }

  save(): void {
    const string = this.#open();
    const last = string.byteAt(HEADER_BYTES - 1);
    if (last < STALE) string.write(HEADER_BYTES - 1, Uint8Array.of(last | STALE));
    saveString(this.#keyspace, this.#key, string, this.#stored);
    this.#keyspace.event('pfadd', this.#key);
  }

  get #bytes(): Uint8Array {
    const content = this.#content;
    // A sparse counter takes at most two bytes for each register.
    if (content.length > HEADER_BYTES + 2 * REGISTERS) throw CORRUPTED;
    return content instanceof PlainString ? content.bytes : content.read(0, content.length);
  }

  #change(string: Changeable): Changeable {
    this.#content = string;
    this.#changed = string;
    return string;
  }

  /**
   * Returns a writable form of the counter. A dense counter is stored in pages, so that a change
   * writes one page and not 12 KiB.
   */
  #open(): Changeable {
    if (this.#changed !== undefined) return this.#changed;
    let paged = this.#stored?.paged;
    if (this.isDense) paged ??= this.#keyspace.strings.create(this.#key, this.#bytes);
    return this.#change(paged ?? new PlainString(Buffer.from(this.#bytes)));
  }
}

function add(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const counter = new Counter(keyspace, words[1]!);
  let hasChanged = !counter.exists;
  for (let at = 2; at < words.length; at++) {
    keyspace.spend(ELEMENT_WORK + 4 * words[at]!.length);
    const place = placeOf(words[at]!);
    if (counter.raise(place % REGISTERS, Math.floor(place / REGISTERS))) hasChanged = true;
  }
  if (hasChanged) counter.save();
  return to.integer(hasChanged ? 1 : 0);
}

function count(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length === 2) {
    const counter = new Counter(keyspace, words[1]!);
    return to.integer(counter.cachedCount ?? estimate(counter.countValues()));
  }
  const registers = new Uint8Array(REGISTERS);
  for (let at = 1; at < words.length; at++) {
    const counter = new Counter(keyspace, words[at]!);
    if (counter.exists) counter.mergeInto(registers);
  }
  return to.integer(estimate(countValues(registers)));
}

function merge(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const registers = new Uint8Array(REGISTERS);
  const target = new Counter(keyspace, words[1]!);
  let isDense = false;
  for (let at = 1; at < words.length; at++) {
    const counter = at === 1 ? target : new Counter(keyspace, words[at]!);
    if (counter.exists) counter.mergeInto(registers);
    isDense ||= counter.isDense;
  }
  if (isDense) target.replace(registers);
  for (let index = 0; index < REGISTERS && !isDense; index++) {
    if (registers[index] !== 0) target.raise(index, registers[index]!);
  }
  target.save();
  return to.ok();
}
