/** Does the same as `Buffer.toString('latin1')`, without creating a `Buffer` for each key. */
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string;
};

/**
 * Returns a string with one character for each byte. Use it to make a key the key of a `Map`:
 * different bytes give different strings, and the strings sort as the bytes do.
 */
export function latin1(bytes: Uint8Array): string {
  return latin1Slice.call(bytes, 0, bytes.length);
}

/** Does the same for the bytes from `start` to below `end`. */
export function latin1Between(bytes: Uint8Array, start: number, end: number): string {
  return latin1Slice.call(bytes, start, end);
}

/** Whether `latin1(bytes)` is `text`. For short keys, this is faster than making the string. */
export function isLatin1Of(text: string, bytes: Uint8Array): boolean {
  if (text.length !== bytes.length) return false;
  // Similar keys differ at their ends.
  for (let at = bytes.length - 1; at >= 0; at--) {
    if (text.charCodeAt(at) !== bytes[at]) return false;
  }
  return true;
}
