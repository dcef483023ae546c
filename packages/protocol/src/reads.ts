import { DleError, type StoredBytes } from '@dle/common';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, badRequest, FieldReader } from './field-reader.js';
import { MAX_CALL_BYTES, MAX_CALL_KEYS } from './limits.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';
import { type FoundEntry, foundBytes, readFound, writeFound } from './outcomes.js';
import { checkKeyLength, readKey } from './payload.js';

/**
 * The consistency level of a read.
 * - `linearizable`: sees every write that was acknowledged before the read began. The leader
 *   confirms with a majority that it still leads.
 * - `lease`: the same, as long as the clocks of the members run at about the same speed. The leader
 *   answers alone.
 * - `follower`: the same as `linearizable`, but any node can answer. It asks the leader which log
 *   index it must have applied.
 * - `stale`: any node answers with the state that it has applied.
 */
export type ReadLevel = 'linearizable' | 'lease' | 'follower' | 'stale';

export const READ_LEVELS: readonly ReadLevel[] = ['linearizable', 'lease', 'follower', 'stale'];

/** Whether the leader must answer a read of this consistency level. */
export function isLeadersRead(level: ReadLevel): boolean {
  return level === 'linearizable' || level === 'lease';
}

export interface GetRequest extends Forwardable {
  readonly op: 'get';
  readonly key: Uint8Array;
  readonly level: ReadLevel;
}

export interface GetResult extends LeaderHint {
  /** Undefined if the key does not exist. A view of the received message. */
  readonly value: StoredBytes | undefined;
}

/** Reads several keys at one revision. */
export interface ReadRequest extends Forwardable {
  readonly op: 'read';
  /** `readKeys` decodes the keys. */
  readonly raw: Uint8Array;
  readonly level: ReadLevel;
}

export interface ReadResult extends LeaderHint {
  /** The revision at which the entries were read. */
  readonly index: number;
  readonly entries: readonly FoundEntry[];
}

/** Created once, because thousands of reads may be queued. */
const GET_CONTROLS: ReadonlyMap<ReadLevel, Envelope['control']> = new Map(
  READ_LEVELS.map((level) => [level, Object.freeze({ op: 'get', level })]),
);

/** @throws DleError `DLE_KEY_TOO_LARGE` */
export function getRequest(key: Uint8Array, level: ReadLevel): Envelope {
  checkKeyLength(key.length);
  return { control: GET_CONTROLS.get(level) ?? { op: 'get', level }, raw: [key] };
}

export function getResult({
  value,
  leader,
}: LeaderHint & { readonly value: Uint8Array | undefined }): Envelope {
  const control = { found: value !== undefined, leader };
  return { control, raw: value === undefined ? [] : [value] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseGetResult(control: unknown, raw: StoredBytes): GetResult {
  const fields = new FieldReader(control, badAnswer);
  const found = fields.flag('found');
  if (!found && raw.length > 0) throw badAnswer('a value for a key that was not found');
  return { value: found ? raw : undefined, leader: readHint(fields) };
}

/** @throws DleError `DLE_LIMIT`, `DLE_KEY_TOO_LARGE` */
export function readRequest(keys: readonly Uint8Array[], level: ReadLevel): Envelope {
  if (keys.length > MAX_CALL_KEYS) throw tooManyKeys();
  let bytes = 0;
  for (const key of keys) {
    checkKeyLength(key.length);
    bytes += 2 + key.length;
    if (bytes > MAX_CALL_BYTES) throw tooManyBytes();
  }
  const writer = new ByteWriter(bytes);
  for (const key of keys) writer.key(key);
  return { control: { op: 'read', level }, raw: [writer.finish()] };
}

/** @throws DleError `DLE_LIMIT`, `DLE_KEY_TOO_LARGE`, `DLE_INVALID_ARGUMENT` */
export function readKeys(raw: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(raw, badRequest);
  const keys: Uint8Array[] = [];
  while (!reader.isAtEnd) {
    if (keys.length === MAX_CALL_KEYS) throw tooManyKeys();
    keys.push(readKey(reader));
  }
  return keys;
}

function tooManyKeys(): DleError {
  return new DleError('DLE_LIMIT', `one call reads at most ${MAX_CALL_KEYS} keys`);
}

/** Returns the error for a call that requests, or would return, more than `MAX_CALL_BYTES`. */
export function tooManyBytes(): DleError {
  const message = `one call reads at most ${MAX_CALL_BYTES} bytes: read fewer keys`;
  return new DleError('DLE_LIMIT', message);
}

export function readResult({ index, entries, leader }: ReadResult): Envelope {
  let bytes = 0;
  for (const entry of entries) bytes += foundBytes(entry);
  const writer = new ByteWriter(bytes);
  for (const entry of entries) writeFound(writer, entry);
  return { control: { index, leader }, raw: [writer.finish()] };
}

/** `count`: the number of keys that were asked for. @throws DleError `DLE_FORMAT` */
export function parseReadResult(control: unknown, raw: Uint8Array, count?: number): ReadResult {
  const fields = new FieldReader(control, badAnswer);
  const reader = new ByteReader(raw, badAnswer);
  const entries: FoundEntry[] = [];
  while (!reader.isAtEnd) entries.push(readFound(reader));
  if (count !== undefined && entries.length !== count) {
    throw badAnswer(`${entries.length} entries for ${count} keys`);
  }
  return { index: fields.integer('index'), entries, leader: readHint(fields) };
}
