import { crc32Between } from '@dle/common/internal';
import { badRequest } from './field-reader.js';
import { readUint32, writeUint32 } from './integers.js';
import { TOKEN_HASH_BYTES } from './limits.js';
import { type Forwardable, UNKNOWN_OP } from './message.js';
import {
  ORDER_MARK_BYTES,
  type Ordered,
  type OrderMark,
  readOrderMark,
  writeOrderMark,
} from './order.js';
import { checkChecksum, checkKeyLength, checkValueLength, payloadChecksum } from './payload.js';
import {
  CALL_BYTES,
  encodeCall,
  type Repeatable,
  readWriteCall,
  type SessionCall,
} from './session-calls.js';

/*
 * The raw part of a put request, as described in FORMAT.md ("Client protocol"). It holds all
 * puts of one turn of the event loop. Separate requests would spend most of their time on headers
 * and checksums.
 *
 *    0    1       2      28       60      85
 *    ├ op ┼ flags ┼ call ┼ caller ┼ order ┤    `call`, `caller` and `order` only with their flags
 *
 *    0          4           8             12
 *    ├ checksum ┼ keyLength ┼ valueLength ┼ key ┼ value ┤
 */
const HEAD_BYTES = 2;
const PUT_HEADER_BYTES = 12;
const OP_PUT = 1;
const FLAG_FORWARDED = 1;
/** The SHA-256 of the client's token follows the header. */
const FLAG_CALLER = 2;
/** An order mark follows. */
const FLAG_ORDER = 4;
/** The call of a session follows. All puts of the request share its slot. */
const FLAG_CALL = 8;
/** An earlier attempt of the call may have arrived. */
const FLAG_REPEATED = 16;

/**
 * Maximum number of puts in one request. Each becomes a log entry. They are accepted or refused
 * together.
 */
export const MAX_PUTS = 1_024;

export interface Put {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly checksum: number;
}

/** @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE` */
export function newPut(key: Uint8Array, value: Uint8Array): Put {
  checkKeyLength(key.length);
  checkValueLength(value.length);
  return { key, value, checksum: payloadChecksum(key, value) };
}

/** Returns the size of a put in a request, in bytes. */
export function putBytes({ key, value }: Put): number {
  return PUT_HEADER_BYTES + key.length + value.length;
}

/**
 * The puts of one request. Reads them from the received bytes, without creating an object for each.
 */
export class Puts implements Iterable<Put> {
  /** All puts, one after the other. */
  readonly bytes: Uint8Array;
  readonly count: number;
  /** Offset of each put in `bytes`. */
  readonly #starts: readonly number[];

  /** `starts`: the offsets that `parsePuts` has validated. */
  constructor(bytes: Uint8Array, starts: readonly number[]) {
    this.bytes = bytes;
    this.count = starts.length;
    this.#starts = starts;
  }

  checksumAt(place: number): number {
    return readUint32(this.bytes, this.#starts[place]!);
  }

  keyLengthAt(place: number): number {
    return readUint32(this.bytes, this.#starts[place]! + 4);
  }

  /** Returns the length of key and value together. */
  lengthAt(place: number): number {
    return (this.#starts[place + 1] ?? this.bytes.length) - this.#starts[place]! - PUT_HEADER_BYTES;
  }

  /** Returns the offset of the key in `bytes`. The value follows the key. */
  payloadAt(place: number): number {
    return this.#starts[place]! + PUT_HEADER_BYTES;
  }

  /** Returns the puts from `place` on. */
  from(place: number): Puts {
    return place === 0 ? this : new Puts(this.bytes, this.#starts.slice(place));
  }

  *[Symbol.iterator](): Generator<Put, void, undefined> {
    for (let place = 0; place < this.count; place++) {
      const start = this.payloadAt(place);
      const middle = start + this.keyLengthAt(place);
      const key = this.bytes.subarray(start, middle);
      const value = this.bytes.subarray(middle, start + this.lengthAt(place));
      yield { key, value, checksum: this.checksumAt(place) };
    }
  }
}

/** Collects puts in their encoded form. It copies them at once, so a caller may reuse the bytes. */
export class PutsEncoder {
  count = 0;
  /** The size of the puts, in bytes. */
  length = 0;
  #bytes: Uint8Array;

  /** `capacity`: the expected size of the puts. */
  constructor(capacity: number) {
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  add(put: Put): void {
    const { key, value, checksum } = put;
    const at = this.length;
    this.length += putBytes(put);
    this.count++;
    if (this.length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.length, 2 * at));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    const bytes = this.#bytes;
    writeUint32(bytes, at, checksum);
    writeUint32(bytes, at + 4, key.length);
    writeUint32(bytes, at + 8, value.length);
    bytes.set(key, at + PUT_HEADER_BYTES);
    bytes.set(value, at + PUT_HEADER_BYTES + key.length);
  }

  /** Returns the raw parts of a request with the 1 to `MAX_PUTS` puts that were added. */
  finish(call: SessionCall | undefined, isRetry: boolean): readonly Uint8Array[] {
    const bytes = this.#bytes;
    const puts = bytes.length === this.length ? bytes : bytes.subarray(0, this.length);
    return [headOf(isRetry ? FLAG_REPEATED : 0, call, undefined), puts];
  }
}

/** Returns the puts as a member forwards them. `caller`: SHA-256 of the client's token. */
export function forwardPuts(
  { puts, call, repeated }: ParsedPuts,
  caller: Uint8Array | undefined,
): readonly Uint8Array[] {
  return [headOf(FLAG_FORWARDED | (repeated ? FLAG_REPEATED : 0), call, caller), puts.bytes];
}

/** Adds a mark to the result of `PutsEncoder.finish` or `forwardPuts`. */
export function markPuts(
  [head, puts]: readonly Uint8Array[],
  order: OrderMark,
): readonly Uint8Array[] {
  const marked = new Uint8Array(head!.length + ORDER_MARK_BYTES);
  marked.set(head!);
  marked[1]! |= FLAG_ORDER;
  return [writeOrderMark(marked, head!.length, order), puts!];
}

function headOf(
  flags: number,
  call: SessionCall | undefined,
  caller: Uint8Array | undefined,
): Uint8Array {
  const callerAt = HEAD_BYTES + (call === undefined ? 0 : CALL_BYTES);
  const head = new Uint8Array(callerAt + (caller?.length ?? 0));
  head[0] = OP_PUT;
  head[1] = flags | (call === undefined ? 0 : FLAG_CALL) | (caller === undefined ? 0 : FLAG_CALLER);
  if (call !== undefined) encodeCall(call, head, HEAD_BYTES);
  if (caller !== undefined) head.set(caller, callerAt);
  return head;
}

interface ParsedPuts extends Forwardable, Ordered, Repeatable {
  readonly puts: Puts;
}

/**
 * Validates the lengths and the checksum of every put. Refuses unknown ops and flags.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`,
 * `DLE_CORRUPT`
 */
export function parsePuts(raw: Uint8Array): ParsedPuts {
  if (raw.length < HEAD_BYTES) throw badRequest('the header is missing');
  if (raw[0] !== OP_PUT) throw badRequest(`${UNKNOWN_OP}${raw[0]}`);
  const flags = raw[1]!;
  if (flags > (FLAG_FORWARDED | FLAG_CALLER | FLAG_ORDER | FLAG_CALL | FLAG_REPEATED))
    throw badRequest(`unknown flags: ${flags}`);
  const hasCall = (flags & FLAG_CALL) !== 0;
  const hasCaller = (flags & FLAG_CALLER) !== 0;
  const hasOrder = (flags & FLAG_ORDER) !== 0;
  const callerAt = HEAD_BYTES + (hasCall ? CALL_BYTES : 0);
  const orderAt = callerAt + (hasCaller ? TOKEN_HASH_BYTES : 0);
  const head = orderAt + (hasOrder ? ORDER_MARK_BYTES : 0);
  if (raw.length < head) throw badRequest('a put is truncated');
  const call = hasCall ? readWriteCall(raw, HEAD_BYTES, badRequest) : undefined;
  const caller = hasCaller ? raw.subarray(callerAt, orderAt) : undefined;
  const order = hasOrder ? readOrderMark(raw, orderAt) : undefined;
  const bytes = new Uint8Array(raw.buffer, raw.byteOffset + head, raw.length - head);
  const starts: number[] = [];
  let at = 0;
  do {
    if (starts.length === MAX_PUTS) throw badRequest(`more than ${MAX_PUTS} puts at once`);
    if (bytes.length - at < PUT_HEADER_BYTES) throw badRequest('a put is truncated');
    starts.push(at);
    at = checkPut(bytes, at);
  } while (at < bytes.length);
  const forwarded = (flags & FLAG_FORWARDED) !== 0;
  const repeated = (flags & FLAG_REPEATED) !== 0;
  return { puts: new Puts(bytes, starts), call, repeated, forwarded, caller, order };
}

/** Returns the offset after the put at `at`. */
function checkPut(bytes: Uint8Array, at: number): number {
  const keyLength = readUint32(bytes, at + 4);
  const valueLength = readUint32(bytes, at + 8);
  checkKeyLength(keyLength);
  checkValueLength(valueLength);
  const start = at + PUT_HEADER_BYTES;
  const length = keyLength + valueLength;
  if (length > bytes.length - start) throw badRequest('a put is truncated');
  checkChecksum(readUint32(bytes, at), crc32Between(bytes, start, start + length));
  return start + length;
}
