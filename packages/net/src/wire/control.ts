import { DleError } from '@dle/common';
import { Packr, Unpackr } from 'msgpackr';
import { MAX_CONTROL_BYTES } from './limits.js';
import { type Control, EMPTY_CONTROL } from './types.js';

/**
 * Encoding flags of msgpackr, whose types do not allow to combine them: write into the shared
 * buffer, from its start.
 */
const INTO_OWN_BUFFER = 512 | 1024;

/**
 * msgpackr has fast paths (cached keys, no native call) for input up to this size, but only if the
 * input starts at the beginning of its buffer. Most control parts are this small, so they are
 * copied to the start of a buffer.
 */
const SMALL_BYTES = 176;

/**
 * The size of the buffer that replaces the one of msgpackr after a control part was too large. The
 * large buffer is released.
 */
const FRESH_BUFFER_BYTES = 8 * 1024;

// Plain maps only. Records would need state that both sides share. Cycles are not supported.
// Decoded values must not refer to the input.
const options = {
  useRecords: false,
  mapsAsObjects: true,
  structuredClone: false,
  copyBuffers: true,
} as const;
// An integer above 2^53 - 1 is decoded as a bigint, which no reader accepts as a number.
const decoder = new Unpackr({ ...options, int64AsType: 'auto' as 'number' });
const encoder = new Packr({ ...options, skipValues: [undefined] } as ConstructorParameters<
  typeof Packr
>[0]);
const small = Buffer.alloc(SMALL_BYTES);

/**
 * An encoded control part. It lies in the buffer of msgpackr, so it is valid only until the next
 * call of `encodeControl`.
 */
export interface EncodedControl {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

const NOTHING: EncodedControl = { bytes: new Uint8Array(0), start: 0, end: 0 };

/**
 * Encodes a control part without a copy. Throws DLE_FRAME_TOO_LARGE, or DLE_INVALID_ARGUMENT if
 * msgpack cannot represent a value.
 */
export function encodeControl(control: Control): EncodedControl {
  if (control === EMPTY_CONTROL) return NOTHING;
  let bytes: Uint8Array & { readonly start: number; readonly end: number };
  try {
    bytes = encoder.encode(control, INTO_OWN_BUFFER) as unknown as typeof bytes;
  } catch (error) {
    throw DleError.from(error, 'DLE_INVALID_ARGUMENT');
  }
  const { start, end } = bytes;
  if (end - start <= MAX_CONTROL_BYTES) return { bytes, start, end };
  encoder.useBuffer(Buffer.allocUnsafeSlow(FRESH_BUFFER_BYTES));
  throw new DleError(
    'DLE_FRAME_TOO_LARGE',
    `a control part of ${end - start} bytes is over the limit of ${MAX_CONTROL_BYTES}`,
  );
}

/**
 * Decodes a control part whose checksum is verified. Throws DLE_BAD_FRAME if it is not a single
 * map.
 */
export function decodeControl(bytes: Uint8Array, start: number, end: number): Control {
  if (start === end) return EMPTY_CONTROL;
  let value: unknown;
  try {
    value = decode(bytes, start, end);
  } catch (error) {
    throw new DleError('DLE_BAD_FRAME', 'its control part is not msgpack', { cause: error });
  }
  if (!isPlainMap(value)) throw new DleError('DLE_BAD_FRAME', 'its control part is not a map');
  return value;
}

function decode(bytes: Uint8Array, start: number, end: number): unknown {
  const length = end - start;
  if (length > SMALL_BYTES) {
    refuseExtensions(bytes, start, end);
    return decoder.decode(bytes.subarray(start, end));
  }
  for (let index = 0; index < length; index++) small[index] = bytes[start + index]!;
  return decoder.decode(small, length);
}

function isPlainMap(value: unknown): value is Control {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}

/**
 * The sizes of msgpack values whose first byte determines the size, for first bytes from 0xc0 on. 0
 * means that the first byte does not determine it.
 */
const SIZES: readonly number[] = [
  ...[1, 0, 1, 1, 0, 0, 0, 0, 0, 0, 5, 9, 2, 3, 5, 9],
  ...[2, 3, 5, 9, 0, 0, 0, 0, 0, 0, 0, 0, 3, 5, 3, 5],
];

/**
 * Scans msgpack data and throws if it contains an extension type. Control parts never contain any.
 * With some extensions of msgpackr, six bytes produce a long string, so a small message could block
 * the thread for minutes.
 */
function refuseExtensions(bytes: Uint8Array, start: number, end: number): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, end);
  for (let at = start; at < end;) at += sizeAt(view, at);
}

/**
 * Returns the size of the value at `at`, without the elements of a map or an array, which follow.
 * Throws if the value is truncated.
 */
function sizeAt(view: DataView, at: number): number {
  const type = view.getUint8(at);
  // Small integers, maps and arrays; short strings.
  if (type < 0xa0 || type >= 0xe0) return 1;
  if (type < 0xc0) return 1 + (type & 0x1f);
  switch (type) {
    case 0xc4:
    case 0xd9:
      return 2 + view.getUint8(at + 1);
    case 0xc5:
    case 0xda:
      return 3 + view.getUint16(at + 1);
    case 0xc6:
    case 0xdb:
      return 5 + view.getUint32(at + 1);
  }
  const size = SIZES[type - 0xc0]!;
  if (size === 0) throw new Error('extension types are not allowed');
  return size;
}
