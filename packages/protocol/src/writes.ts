import { crc32 } from '@dle/common';
import { EMPTY_CONTROL } from '@dle/net/internal';
import { badAnswer, FieldReader } from './field-reader.js';
import { readUint32, writeUint32 } from './integers.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';
import type { Ordered } from './order.js';
import { checkKeyLength } from './payload.js';
import { encodePuts, type Put, type Puts } from './puts.js';

const INDEX_BYTES = 8;
const TWO_32 = 0x1_0000_0000;

export interface PutRequest extends Forwardable, Ordered {
  readonly op: 'put';
  /**
   * The client computed the checksums. `parsePuts` has verified them, and the records store them
   * unchanged.
   */
  readonly puts: Puts;
}

export interface DelRequest extends Forwardable, Ordered {
  readonly op: 'del';
  readonly key: Uint8Array;
  /** CRC-32 of the key. */
  readonly checksum: number;
}

export interface PutResult extends LeaderHint {
  /** Log index of the first put. The others follow it. */
  readonly index: number;
}

export interface DelResult extends LeaderHint {
  /** Log index of the delete. Deleting a missing key creates an entry, too. */
  readonly index: number;
  /** Whether the key existed before. */
  readonly existed: boolean;
}

/**
 * Encodes at most `MAX_PUTS` puts. The cluster accepts or refuses them together, and applies them
 * in order.
 */
export function putRequest(puts: readonly Put[]): Envelope {
  return { control: EMPTY_CONTROL, raw: [encodePuts(puts)] };
}

/** @throws DleError `DLE_KEY_TOO_LARGE` */
export function delRequest(key: Uint8Array): Envelope {
  checkKeyLength(key.length);
  return { control: { op: 'del', keyLength: key.length, checksum: crc32(key) }, raw: [key] };
}

export function putResult({ index, leader }: PutResult): Envelope {
  const control = leader === undefined ? EMPTY_CONTROL : { leader };
  return { control, raw: [encodeIndex(index)] };
}

export function delResult(result: DelResult): Envelope {
  const { index, existed, leader } = result;
  return { control: { index, existed, leader }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parsePutResult(control: unknown, raw: Uint8Array): PutResult {
  const fields = new FieldReader(control, badAnswer);
  return { index: readIndex(raw), leader: readHint(fields) };
}

/** @throws DleError `DLE_FORMAT` */
export function parseDelResult(control: unknown): DelResult {
  const fields = new FieldReader(control, badAnswer);
  const index = fields.integer('index');
  return { index, existed: fields.flag('existed'), leader: readHint(fields) };
}

/** Encodes the log index of a put. */
function encodeIndex(index: number): Uint8Array {
  // V8 stores an array this short inside its object. A longer one needs a slower allocation.
  const bytes = new Uint8Array(INDEX_BYTES);
  writeUint32(bytes, 0, index);
  writeUint32(bytes, 4, Math.floor(index / TWO_32));
  return bytes;
}

function readIndex(raw: Uint8Array): number {
  if (raw.length !== INDEX_BYTES) throw badAnswer(`an index has ${raw.length} bytes`);
  const index = readUint32(raw, 4) * TWO_32 + readUint32(raw, 0);
  if (!Number.isSafeInteger(index)) throw badAnswer('an index is not a safe integer');
  return index;
}
