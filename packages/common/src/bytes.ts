import { TextDecoder, TextEncoder, types } from 'node:util';
import { markAsUntransferable } from 'node:worker_threads';
import { DleError, failedAssertion } from './errors.js';
import { StoredBytes } from './stored-bytes.js';

const TWO_32 = 0x1_0000_0000;

const encoder = new TextEncoder();
// A byte order mark is part of the text. Removing it would change a key.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Whether `value` is a `Uint8Array`, also one that was made in another context: by `node:vm`, a REPL,
 * or a test runner that has its own globals. `instanceof` does not recognize those.
 */
export const isBytes: (value: unknown) => value is Uint8Array = types.isUint8Array;

/**
 * Prevents the transfer of `bytes` to another thread, and returns `bytes`. For memory that several
 * arrays share: if an application transfers one of the arrays (`structuredClone`, `postMessage`),
 * the others would become empty. Node refuses the transfer, as it does for its own small Buffers.
 *
 * Not for the memory of a native addon. Node already refuses to transfer it, and can end the
 * process if such a mark is present when a thread ends.
 */
export function untransferable<Bytes extends Uint8Array | ArrayBuffer>(bytes: Bytes): Bytes {
  markAsUntransferable(isBytes(bytes) ? bytes.buffer : bytes);
  return bytes;
}

export const EMPTY_BYTES: StoredBytes = untransferable(new StoredBytes(0));

/** Returns a string as UTF-8, and bytes unchanged. */
export function toBytes(value: Uint8Array | string): Uint8Array {
  return typeof value === 'string' ? encoder.encode(value) : value;
}

/**
 * Checks a key or value of a user, and returns it as bytes: a string as UTF-8, bytes unchanged.
 * `name` describes the argument in errors.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: it is neither a string nor bytes; a string contains half
 *   a surrogate pair, which UTF-8 cannot represent, so that different strings could become the same
 *   key; or the bytes were transferred to another thread
 */
export function bytesOf(value: Uint8Array | string, name: string): Uint8Array {
  if (typeof value === 'string') {
    checkWellFormed(value, name);
    return toBytes(value);
  }
  if (!isBytes(value)) throw notBytes(name, describeOther(value));
  if (value.length === 0) checkPresent(value, name);
  return value;
}

/**
 * Does the same as `bytesOf` in a quarter of the time, for bytes that no user gets and that are
 * soon forgotten: the bytes of short strings share memory.
 */
export function transientBytesOf(value: Uint8Array | string, name: string): Uint8Array {
  if (typeof value !== 'string') return bytesOf(value, name);
  checkWellFormed(value, name);
  return Buffer.from(value);
}

/** @throws DleError `DLE_INVALID_ARGUMENT`, as `bytesOf` does */
export function checkWellFormed(text: string, name: string): void {
  if (!text.isWellFormed()) throw notBytes(name, 'it holds half a surrogate pair');
}

/** Throws if the bytes were transferred or their buffer was resized. They would look empty. */
function checkPresent(bytes: Uint8Array, name: string): void {
  try {
    bytes.slice();
  } catch (cause) {
    throw notBytes(
      name,
      'its ArrayBuffer was detached (transferred to another thread) or has shrunk',
      cause,
    );
  }
}

/** Says what the value is, and how to make bytes or a string of it without losing its content. */
function describeOther(value: unknown): string {
  if (value === null || value === undefined) return `it is ${value}`;
  if (typeof value !== 'object') {
    const isSimple = ['number', 'bigint', 'boolean'].includes(typeof value);
    return `it is of type ${typeof value}${isSimple ? '; convert it with String()' : ''}`;
  }
  if (types.isAnyArrayBuffer(value)) return 'it is an ArrayBuffer: pass new Uint8Array(it)';
  if (ArrayBuffer.isView(value)) {
    return 'it is another view of bytes: pass new Uint8Array(it.buffer, it.byteOffset, it.byteLength)';
  }
  if (has(value, 'then'))
    return 'it is a promise: await it first, outside of synchronous functions';
  if (types.isMap(value) || types.isSet(value)) {
    return 'it is a Map or a Set: convert it to an array first, with [...it]';
  }
  if (has(value, 'arrayBuffer')) {
    return 'its content must be read first: pass new Uint8Array(await it.arrayBuffer())';
  }
  if (has(value, 'pipe') || has(value, 'getReader')) {
    return 'it is a stream: read it first, for example with buffer() of node:stream/consumers';
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  // JSON.stringify makes {} of most other objects, such as errors.
  const isJson = isPlain || has(value, 'toJSON') || Object.keys(value).length > 0;
  return `it is of type object${isJson ? '; convert it with JSON.stringify()' : ''}`;
}

function has(value: object, method: string): boolean {
  return typeof (value as Readonly<Record<string, unknown>>)[method] === 'function';
}

function notBytes(name: string, what: string, cause?: unknown): DleError {
  const message = `${name} must be a string or a Uint8Array: ${what}`;
  return new DleError('DLE_INVALID_ARGUMENT', message, { cause });
}

/**
 * Returns the text that `bytes` contain as UTF-8. Returns undefined if they are not valid UTF-8.
 */
export function toText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/**
 * Writes a safe integer as an unsigned 64-bit little-endian number. A BigInt would allocate memory.
 */
export function writeUint64(view: DataView, offset: number, value: number): void {
  if (!(Number.isSafeInteger(value) && value >= 0))
    throw failedAssertion('not an unsigned safe integer');
  view.setUint32(offset, value >>> 0, true);
  view.setUint32(offset + 4, Math.floor(value / TWO_32), true);
}

/**
 * Reads an unsigned 64-bit little-endian number. Returns `NaN` for numbers above 2^53 - 1.
 * Comparisons with `NaN` are false, so readers of untrusted data must check for it.
 */
export function readUint64(view: DataView, offset: number): number {
  const high = view.getUint32(offset + 4, true);
  if (high >= 0x20_0000) return Number.NaN;
  return high * TWO_32 + view.getUint32(offset, true);
}

/** Copies `parts` into one array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

/** Up to this length, a loop is faster than a call of `Buffer.compare`. */
const FEW_BYTES = 32;

/**
 * Compares byte by byte. Returns a negative number if `a` comes before `b`, 0 if they are equal,
 * and a positive number otherwise.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shorter = Math.min(a.length, b.length);
  if (shorter > FEW_BYTES) return Buffer.compare(a, b);
  for (let at = 0; at < shorter; at++) {
    if (a[at] !== b[at]) return a[at]! < b[at]! ? -1 : 1;
  }
  return Math.sign(a.length - b.length);
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** Whether all bytes are 0. */
export function isZero(bytes: Uint8Array): boolean {
  const { length } = bytes;
  const first = Math.min(length, FEW_BYTES);
  for (let at = 0; at < first; at++) if (bytes[at] !== 0) return false;
  // The first bytes are zeros, so all are if the array equals itself shifted by that many bytes.
  return length === first || equalBytes(bytes.subarray(0, -first), bytes.subarray(first));
}

/**
 * Returns the first key after all keys that start with `prefix`. Returns undefined if there is no
 * such key.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array | undefined {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return undefined;
  // `slice` of a Buffer would share its memory.
  const end = new Uint8Array(length);
  for (let at = 0; at < length; at++) end[at] = prefix[at]!;
  end[length - 1]!++;
  return end;
}
