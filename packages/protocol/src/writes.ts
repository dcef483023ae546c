import { crc32 } from '@dle/common';
import { EMPTY_CONTROL } from '@dle/net/internal';
import { badAnswer, FieldReader } from './field-reader.js';
import { readNumber, readUint32, writeNumber, writeUint32 } from './integers.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';
import type { Ordered } from './order.js';
import { checkKeyLength } from './payload.js';
import { type Put, type Puts, PutsEncoder, putBytes } from './puts.js';
import { encodeCall, type Repeatable } from './session-calls.js';

const INDEX_BYTES = 8;
/** A `PutRun`: its index, and its place as u32. */
const RUN_BYTES = 12;

export interface PutRequest extends Forwardable, Ordered, Repeatable {
  readonly op: 'put';
  /**
   * The client computed the checksums. `parsePuts` has verified them, and the records store them
   * unchanged.
   */
  readonly puts: Puts;
}

export interface DelRequest extends Forwardable, Ordered, Repeatable {
  readonly op: 'del';
  readonly key: Uint8Array;
  /** CRC-32 of the key. */
  readonly checksum: number;
}

/** Puts whose entries follow each other, beginning with the put at `place` of the request. */
interface PutRun {
  readonly place: number;
  readonly index: number;
}

export interface PutResult extends LeaderHint {
  /** Log index of the first put. The others follow it, up to the first of `resumed`. */
  readonly index: number;
  /** Where retries have gone on, after a leader that had committed only some of the puts. */
  readonly resumed?: readonly PutRun[];
}

export interface DelResult extends LeaderHint {
  /** Log index of the delete. Deleting a missing key creates an entry, too. */
  readonly index: number;
  /** Whether the key existed before. */
  readonly existed: boolean;
  /** Set for a `call` if the old record may be damaged. `existed` then says nothing. */
  readonly isUnsure?: boolean | undefined;
}

/**
 * Encodes at most `MAX_PUTS` puts. The cluster accepts or refuses them together, and applies them
 * in order.
 */
export function putRequest(puts: readonly Put[], repeatable: Repeatable = {}): Envelope {
  const encoder = new PutsEncoder(puts.reduce((bytes, put) => bytes + putBytes(put), 0));
  for (const put of puts) encoder.add(put);
  return encodedPutRequest(encoder, repeatable);
}

export function encodedPutRequest(puts: PutsEncoder, { call, repeated }: Repeatable): Envelope {
  return { control: EMPTY_CONTROL, raw: puts.finish(call, repeated === true) };
}

/** @throws DleError `DLE_KEY_TOO_LARGE` */
export function delRequest(key: Uint8Array, repeatable: Repeatable = {}): Envelope {
  checkKeyLength(key.length);
  return checkedDelRequest({ key, checksum: crc32(key), ...repeatable });
}

/** Like `delRequest`, with the checksum of the client. */
export function checkedDelRequest(request: Omit<DelRequest, 'op' | 'forwarded'>): Envelope {
  const { key, checksum, call, repeated } = request;
  const control = { op: 'del', keyLength: key.length, checksum };
  return { control: call ? { ...control, call: encodeCall(call), repeated } : control, raw: [key] };
}

export function putResult(result: PutResult): Envelope {
  const { leader } = result;
  const control = leader === undefined ? EMPTY_CONTROL : { leader };
  return { control, raw: [encodePutIndexes(result)] };
}

export function delResult(result: DelResult): Envelope {
  const { index, existed, isUnsure, leader } = result;
  return { control: { index, existed, isUnsure, leader }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parsePutResult(control: unknown, raw: Uint8Array): PutResult {
  const leader =
    control === EMPTY_CONTROL ? undefined : readHint(new FieldReader(control, badAnswer));
  const result = readPutIndexes(raw);
  return leader === undefined ? result : { ...result, leader };
}

/** @throws DleError `DLE_FORMAT` */
export function parseDelResult(control: unknown): DelResult {
  const fields = new FieldReader(control, badAnswer);
  const [index, isUnsure] = [fields.integer('index'), fields.optionalFlag('isUnsure')];
  return { index, existed: fields.flag('existed'), isUnsure, leader: readHint(fields) };
}

/** Returns the log index of the put at `place` of the request. */
export function indexOfPut({ index, resumed }: PutResult, place: number): number {
  if (resumed === undefined) return index + place;
  const run = resumed.findLast((one) => one.place <= place) ?? { place: 0, index };
  return run.index + place - run.place;
}

/** Encodes the indexes of a result, for the answer and for the slot of its call. */
export function encodePutIndexes({ index, resumed }: PutResult): Uint8Array {
  // V8 stores an array this short inside its object. A longer one needs a slower allocation.
  const bytes = new Uint8Array(INDEX_BYTES + RUN_BYTES * (resumed?.length ?? 0));
  writeNumber(bytes, 0, index);
  for (let at = INDEX_BYTES, next = 0; at < bytes.length; at += RUN_BYTES, next++) {
    writeNumber(bytes, at, resumed![next]!.index);
    writeUint32(bytes, at + INDEX_BYTES, resumed![next]!.place);
  }
  return bytes;
}

/** @throws DleError `DLE_FORMAT` */
export function readPutIndexes(raw: Uint8Array): PutResult {
  if (raw.length % RUN_BYTES !== INDEX_BYTES) throw badAnswer(`an index has ${raw.length} bytes`);
  const index = readIndex(raw, 0);
  if (raw.length === INDEX_BYTES) return { index };
  const resumed: PutRun[] = [];
  for (let at = INDEX_BYTES; at < raw.length; at += RUN_BYTES) {
    resumed.push({ index: readIndex(raw, at), place: readUint32(raw, at + INDEX_BYTES) });
  }
  return { index, resumed };
}

function readIndex(raw: Uint8Array, at: number): number {
  const index = readNumber(raw, at);
  if (!Number.isSafeInteger(index)) throw badAnswer('an index is not a safe integer');
  return index;
}
