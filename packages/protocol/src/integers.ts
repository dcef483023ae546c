// Plain array accesses are faster than a DataView for a few numbers.

export function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
  bytes[offset + 2] = value >>> 16;
  bytes[offset + 3] = value >>> 24;
}

export function readUint32(bytes: Uint8Array, offset: number): number {
  const low = bytes[offset]! + bytes[offset + 1]! * 0x100;
  return low + bytes[offset + 2]! * 0x1_0000 + bytes[offset + 3]! * 0x100_0000;
}

/** Writes a safe integer as an unsigned 64-bit little-endian number. */
export function writeNumber(bytes: Uint8Array, offset: number, value: number): void {
  const high = value / 2 ** 32;
  for (let at = 0; at < 4; at++) {
    bytes[offset + at] = value >>> (8 * at);
    bytes[offset + 4 + at] = high >>> (8 * at);
  }
}

/** Reads what `writeNumber` writes. Untrusted bytes may hold a number that is no safe integer. */
export function readNumber(bytes: Uint8Array, offset: number): number {
  let low = 0;
  let high = 0;
  for (let at = 0; at < 4; at++) {
    low |= bytes[offset + at]! << (8 * at);
    high |= bytes[offset + 4 + at]! << (8 * at);
  }
  return (high >>> 0) * 2 ** 32 + (low >>> 0);
}
