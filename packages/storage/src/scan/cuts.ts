import { latin1 } from '@dle/common/internal';
import type { Bound } from './range.js';

/**
 * A cut is a position between two keys, which divides the keys below it from all others. It is a
 * string with one character for each byte, which takes far less memory than a `Uint8Array` and has
 * the same order.
 */
export type Cut = string;

export const BEFORE_ALL: Cut = '';
/** The cut after all keys. Its character is greater than any byte. */
export const AFTER_ALL: Cut = '\u0100';

export function cutOf(bound: Bound | undefined, isUpper: boolean): Cut {
  if (bound === undefined) return isUpper ? AFTER_ALL : BEFORE_ALL;
  const key = latin1(bound.key);
  return bound.inclusive === isUpper ? `${key}\0` : key;
}

export function boundOf(cut: Cut, isUpper: boolean): Bound | undefined {
  return cut === AFTER_ALL ? undefined : { key: Buffer.from(cut, 'latin1'), inclusive: !isUpper };
}

/** Whether a read comes to `one` before it comes to `other`. */
export function precedes(one: Cut, other: Cut, reverse: boolean): boolean {
  return reverse ? one > other : one < other;
}

/** Returns the cut to which a read comes first. */
export function nearer(one: Cut, other: Cut, reverse: boolean): Cut {
  return precedes(one, other, reverse) ? one : other;
}

/** Returns the key that a read finds directly after `cut`, if the cut was made at a key. */
export function keyBehind(cut: Cut, reverse: boolean): Uint8Array {
  return Buffer.from(reverse ? cut.slice(0, -1) : cut, 'latin1');
}
