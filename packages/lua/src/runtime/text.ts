import { SLICE, touch, work } from './budget.js';

/* Searches in strings of any length. They report their work slice by slice. */

/** `indexOf` gets needles of at most this length, because its worst case grows with it. */
const MAX_NEEDLE = 16;

/** A set of bytes: an array of 256 flags. */
export type ByteSet = Uint8Array;

/** Returns the bytes that `pattern` matches. */
export function byteSet(pattern: RegExp): ByteSet {
  return Uint8Array.from({ length: 256 }, (_, code) => +pattern.test(String.fromCharCode(code)));
}

/** Returns the first position from `start` on whose byte is not in the set, or the length. */
export function skip(text: string, start: number, set: ByteSet): number {
  for (let at = start; ;) {
    const from = at;
    const end = Math.min(at + SLICE, text.length);
    while (at < end && set[text.charCodeAt(at)] === 1) at++;
    work(5 + (at - from) * 2);
    if (at < end || at >= text.length) return at;
  }
}

/** Whether `text` has `part` at `start`. */
export function hasAt(text: string, part: string, start: number): boolean {
  if (start + part.length > text.length) return false;
  for (let at = 0; at < part.length; at += SLICE) {
    const piece = part.slice(at, at + SLICE);
    work(20 + (piece.length >> 2));
    if (text.slice(start + at, start + at + piece.length) !== piece) return false;
  }
  return true;
}

/** Does the same as `indexOf`. */
export function find(text: string, needle: string, start: number): number {
  touch(text);
  const head = needle.length > MAX_NEEDLE ? needle.slice(0, MAX_NEEDLE) : needle;
  for (let from = start; from + needle.length <= text.length;) {
    const end = from + SLICE + head.length;
    const at = (end < text.length ? text.slice(0, end) : text).indexOf(head, from);
    const next = at < 0 ? Math.min(from + SLICE, text.length) : at;
    work(20 + (next - from) * (head.length > 1 ? 4 : 1));
    if (at >= 0 && (needle.length <= MAX_NEEDLE || hasAt(text, needle, at))) return at;
    from = next + 1;
  }
  return -1;
}

/** Returns a string up to its first zero byte, which is all that C code sees of it. */
export function untilZero(text: string): string {
  const zero = find(text, '\0', 0);
  return zero < 0 ? text : text.slice(0, zero);
}
