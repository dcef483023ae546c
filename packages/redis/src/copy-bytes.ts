/** Up to this length, a loop takes less time than a call of `set`. */
const SHORT = 24;

export function copyBytes(source: Uint8Array, target: Uint8Array, offset: number): void {
  const length = source.length;
  if (length > SHORT) target.set(source, offset);
  else for (let at = 0; at < length; at++) target[offset + at] = source[at]!;
}

/** Up to this length, a loop takes less time than making a view and calling `set`. */
const SHORT_PART = 48;

export function copyBetween(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  start: number,
): void {
  if (to - from <= SHORT_PART) {
    for (let at = from; at < to; at++) target[start + at - from] = source[at]!;
  } else target.set(new Uint8Array(source.buffer, source.byteOffset + from, to - from), start);
}
