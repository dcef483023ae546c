import { numberAt } from '../runtime/arguments.js';
import { allocate } from '../runtime/budget.js';
import type { Native, Values } from '../runtime/values.js';

/** Adding this number rounds to an integer, ties to even, and leaves it in the lowest bits. */
const ROUNDER = 2 ** 52 + 2 ** 51;
const bytes = new DataView(new ArrayBuffer(8));

function bitsAt(args: Values, at: number): number {
  bytes.setFloat64(0, numberAt(args, at) + ROUNDER);
  return bytes.getInt32(4);
}

function fold(combine: (a: number, b: number) => number): Native {
  return (args) => {
    let bits = bitsAt(args, 0);
    for (let at = args.length - 1; at > 0; at--) bits = combine(bits, bitsAt(args, at));
    return bits;
  };
}

function shift(move: (bits: number, count: number) => number): Native {
  return (args) => move(bitsAt(args, 0), bitsAt(args, 1) & 31) | 0;
}

export const BIT_LIBRARY: Record<string, Native> = {
  tobit: (args) => bitsAt(args, 0),
  bnot: (args) => ~bitsAt(args, 0),
  band: fold((a, b) => a & b),
  bor: fold((a, b) => a | b),
  bxor: fold((a, b) => a ^ b),
  lshift: shift((bits, count) => bits << count),
  rshift: shift((bits, count) => bits >>> count),
  arshift: shift((bits, count) => bits >> count),
  rol: shift((bits, count) => (bits << count) | (bits >>> (32 - count))),
  ror: shift((bits, count) => (bits >>> count) | (bits << (32 - count))),
  bswap: (args) => {
    bytes.setInt32(0, bitsAt(args, 0));
    return bytes.getInt32(0, true);
  },
  tohex: (args) => {
    allocate(100);
    const digits = (bitsAt(args, 0) >>> 0).toString(16).padStart(8, '0');
    const count = args.length < 2 ? 8 : bitsAt(args, 1);
    const shown = digits.slice(8 - Math.min(Math.abs(count), 8));
    return count < 0 ? shown.toUpperCase() : shown;
  },
};
