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
