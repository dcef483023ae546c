import { work } from '../runtime/budget.js';

const view = new DataView(new ArrayBuffer(8));

/** Returns the lowest `size` bytes of an integer of 64 bits. Further bytes are zero. */
export function packInteger(value: number, size: number, isLittle: boolean): string {
  const high = Math.floor(value / 2 ** 32);
  view.setInt32(0, high | 0);
  view.setInt32(4, value | 0);
  const zeros = '\0'.repeat(Math.max(size - 8, 0));
  const bytes = read(8 - Math.min(size, 8), 8, isLittle);
  return isLittle ? bytes + zeros : zeros + bytes;
}

export function packFloat(value: number, size: number, isLittle: boolean): string {
  if (size === 4) view.setFloat32(0, value);
  else view.setFloat64(0, value);
  return read(0, size, isLittle);
}

function read(from: number, to: number, isLittle: boolean): string {
  work(80);
  let bytes = '';
  for (let at = from; at < to; at++) {
    bytes += String.fromCharCode(view.getUint8(isLittle ? from + to - 1 - at : at));
  }
  return bytes;
}

/** Reads the lowest 64 bits of an integer. */
export function unpackInteger(
  text: string,
  start: number,
  size: number,
  isLittle: boolean,
  isSigned: boolean,
): number {
  const used = Math.min(size, 8);
  write(text, isLittle ? start : start + size - used, used, isLittle);
  const fill = isSigned && view.getInt8(8 - used) < 0 ? 255 : 0;
  for (let at = 0; at < 8 - used; at++) view.setUint8(at, fill);
  return (isSigned ? view.getInt32(0) : view.getUint32(0)) * 2 ** 32 + view.getUint32(4);
}

export function unpackFloat(text: string, start: number, size: number, isLittle: boolean): number {
  write(text, start, size, isLittle);
  return size === 4 ? view.getFloat32(4) : view.getFloat64(0);
}

/** Copies bytes of `text` to the end of the scratch view, in big-endian order. */
function write(text: string, start: number, size: number, isLittle: boolean): void {
  work(30);
  for (let at = 0; at < size; at++) {
    view.setUint8(isLittle ? 7 - at : 8 - size + at, text.charCodeAt(start + at));
  }
}
