import { Refusal } from '../../protocol/errors.js';
import { type Content, PlainString } from '../../strings/content.js';
import { REGISTERS } from './hash.js';

/*
 * A counter is a string in the format of Redis: `HYLL`, the encoding, three zeros, a cached count
 * of eight bytes, and the registers. Dense registers have six bits each, the lowest first. Sparse
 * ones are runs:
 *
 *     00llllll             up to 64 empty registers
 *     01llllll llllllll    up to 16,384 of them
 *     1vvvvvll             up to 4 registers with a value of up to 32
 */

export const ENCODING_AT = 4;
export const DENSE = 0;
export const SPARSE = 1;
export const CACHE_AT = 8;
export const HEADER_BYTES = 16;
export const DENSE_BYTES: number = HEADER_BYTES + (REGISTERS * 6) / 8;
/** This bit of the last byte of the header says that the cached count is out of date. */
export const STALE = 0x80;
/** The default of `hll-sparse-max-bytes`. */
const MAX_SPARSE_BYTES = 3_000;
const MAX_SPARSE_VALUE = 32;
const MAX_VALUE_RUN = 4;
/**
 * After a change, Redis merges adjacent runs of equal values in at most this many steps. dle uses
 * the same number, so that its bytes are the same.
 */
const JOIN_STEPS = 5;

export const EMPTY_COUNTER: Uint8Array = Buffer.concat([
  Buffer.from('HYLL\x01'.padEnd(HEADER_BYTES, '\0')),
  Buffer.from(runOf(0, REGISTERS)),
]);

export const CORRUPTED: Refusal = new Refusal('INVALIDOBJ Corrupted HLL object detected');

/**
 * Raises each of `registers` to the value that it has in `counter`. @throws Refusal if that is
 * corrupt
 */
export function mergeInto(registers: Uint8Array, counter: Uint8Array): void {
  let index = 0;
  if (counter[ENCODING_AT] === DENSE) {
    for (let at = HEADER_BYTES, end = DENSE_BYTES; at < end; at += 3, index += 4) {
      const four = counter[at]! | (counter[at + 1]! << 8) | (counter[at + 2]! << 16);
      raise(registers, index, four & 63);
      raise(registers, index + 1, (four >> 6) & 63);
      raise(registers, index + 2, (four >> 12) & 63);
      raise(registers, index + 3, four >> 18);
    }
    return;
  }
  for (let at = HEADER_BYTES; at < counter.length; at += sizeOf(counter[at]!)) {
    const value = valueIn(counter[at]!);
    const end = index + lengthAt(counter, at);
    if (end > REGISTERS) throw CORRUPTED;
    for (; value > 0 && index < end; index++) raise(registers, index, value);
    index = end;
  }
  if (index !== REGISTERS) throw CORRUPTED;
}

/** Returns the number of registers with each value. */
export function countValues(registers: Uint8Array): number[] {
  const counts = new Array<number>(64).fill(0);
  for (let at = 0; at < registers.length; at++) counts[registers[at]!]!++;
  return counts;
}

/** Does the same for the runs of a sparse counter. @throws Refusal if that is corrupt */
export function countRuns(sparse: Uint8Array): number[] {
  const counts = new Array<number>(64).fill(0);
  let registers = 0;
  for (let at = HEADER_BYTES; at < sparse.length; at += sizeOf(sparse[at]!)) {
    const length = lengthAt(sparse, at);
    counts[valueIn(sparse[at]!)]! += length;
    registers += length;
  }
  if (registers !== REGISTERS) throw CORRUPTED;
  return counts;
}

/**
 * Sets a register to the maximum of itself and `value`. It uses no branch, which the processor
 * would mispredict half of the time.
 */
function raise(registers: Uint8Array, index: number, value: number): void {
  const lead = registers[index]! - value;
  registers[index] = value + (lead & ~(lead >> 31));
}

/** Returns a dense counter with these registers, and the cached count of `counter`. */
export function denseOf(registers: Uint8Array, counter: Uint8Array): PlainString {
  const dense = Buffer.allocUnsafe(DENSE_BYTES);
  dense.set(counter.subarray(0, HEADER_BYTES));
  dense[ENCODING_AT] = DENSE;
  for (let index = 0, at = HEADER_BYTES; index < REGISTERS; at += 3) {
    let four = 0;
    for (let shift = 0; shift < 24; shift += 6) four |= registers[index++]! << shift;
    dense.writeUIntLE(four, at, 3);
  }
  return new PlainString(dense);
}

export function denseRegister(dense: Content, index: number): number {
  const at = HEADER_BYTES + ((index * 6) >> 3);
  return ((dense.byteAt(at) | (dense.byteAt(at + 1) << 8)) >> ((index * 6) & 7)) & 63;
}

export function setDenseRegister(dense: Content, index: number, value: number): void {
  const at = HEADER_BYTES + ((index * 6) >> 3);
  const shift = (index * 6) & 7;
  const two =
    ((dense.byteAt(at) | (dense.byteAt(at + 1) << 8)) & ~(63 << shift)) | (value << shift);
  dense.write(at, shift > 2 ? Uint8Array.of(two, two >> 8) : Uint8Array.of(two));
}

/**
 * Returns a copy of a sparse counter in which the register `index` is raised to `value`, or
 * `sparse` itself if the register is that high already. Returns undefined if the counter must
 * become dense.
 *
 * @throws Refusal if the counter is corrupt
 */
export function raiseSparse(
  sparse: Uint8Array,
  index: number,
  value: number,
): Uint8Array | undefined {
  if (value > MAX_SPARSE_VALUE) return undefined;
  let previous = HEADER_BYTES;
  let at = HEADER_BYTES;
  let first = 0;
  for (; ; at += sizeOf(sparse[at]!)) {
    if (at >= sparse.length) throw CORRUPTED;
    const next = first + lengthAt(sparse, at);
    if (next > index) break;
    first = next;
    previous = at;
  }
  const old = valueIn(sparse[at]!);
  if (old >= value) return sparse;
  const behind = first + lengthAt(sparse, at) - index - 1;
  const runs = [...runOf(old, index - first), ...runOf(value, 1), ...runOf(old, behind)];
  const rest = sparse.subarray(at + sizeOf(sparse[at]!));
  const length = at + runs.length + rest.length;
  if (length > sparse.length && length > MAX_SPARSE_BYTES) return undefined;
  const raised = Buffer.allocUnsafe(length);
  raised.set(sparse.subarray(0, at));
  raised.set(runs, at);
  raised.set(rest, at + runs.length);
  return joinRuns(raised, previous);
}

function joinRuns(sparse: Uint8Array, from: number): Uint8Array {
  let { length } = sparse;
  for (let at = from, step = 0; step < JOIN_STEPS && at + 1 < length; step++) {
    const value = valueIn(sparse[at]!);
    const joined = lengthAt(sparse, at) + lengthAt(sparse, at + 1);
    if (value > 0 && value === valueIn(sparse[at + 1]!) && joined <= MAX_VALUE_RUN) {
      sparse.copyWithin(at, at + 1, length--);
      sparse.set(runOf(value, joined), at);
    } else at += sizeOf(sparse[at]!);
  }
  return sparse.subarray(0, length);
}

function runOf(value: number, length: number): number[] {
  if (length === 0) return [];
  if (value > 0) return [0x80 | ((value - 1) << 2) | (length - 1)];
  return length <= 64 ? [length - 1] : [0x40 | ((length - 1) >> 8), (length - 1) & 255];
}

function sizeOf(first: number): number {
  return first >> 6 === 1 ? 2 : 1;
}

function valueIn(first: number): number {
  return first < 0x80 ? 0 : ((first >> 2) & 31) + 1;
}

function lengthAt(sparse: Uint8Array, at: number): number {
  const first = sparse[at]!;
  if (first >= 0x80) return (first & 3) + 1;
  return (first < 0x40 ? first : ((first & 63) << 8) | (sparse[at + 1] ?? 0)) + 1;
}
