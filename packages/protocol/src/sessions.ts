import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, badRequest, FieldReader } from './field-reader.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';
import { checkValueLength, readKey } from './payload.js';
import { encodeCall, readCall, type SessionCall } from './session-calls.js';

/** Maximum length of the name of a lock's holder, in bytes. */
export const MAX_HOLDER_BYTES = 128;

/** Keeps a session alive. */
export interface KeepAliveRequest extends Forwardable {
  readonly op: 'keepAlive';
  /** Id of the session. */
  readonly session: Uint8Array;
  /** The node refuses the request unless its leader is busy. */
  readonly ifBusy?: true;
}

/**
 * Takes a lock for a slot of a session, or waits for it. An answer without a token means that
 * another session holds the lock. A retry keeps its place in the queue.
 */
export interface LockRequest extends Forwardable {
  readonly op: 'lock';
  /** `readLock` decodes it. */
  readonly raw: Uint8Array;
}

export interface LockCall {
  readonly call: SessionCall;
  readonly key: Uint8Array;
  /**
   * Stored under the key with the grant, so that other clients can read which leader was elected.
   */
  readonly value: Uint8Array | undefined;
  /** Names the process in lists of locks. */
  readonly holder?: Uint8Array | undefined;
}

export interface LockResult extends LeaderHint {
  /**
   * The fencing token: the revision of the grant, which is higher for each holder. Undefined while
   * the request waits.
   */
  readonly token?: number | undefined;
}

export function keepAliveRequest(session: Uint8Array, ifBusy = false): Envelope {
  return { control: { op: 'keepAlive', ...(ifBusy && { ifBusy }) }, raw: [session] };
}

export function lockRequest({ call, key, value, holder }: LockCall): Envelope {
  if (value !== undefined) checkValueLength(value.length);
  const writer = new ByteWriter();
  writer.bytes(encodeCall(call));
  writer.key(key);
  writer.uint8(value === undefined ? 0 : 1);
  if (value !== undefined) writer.value(value);
  if (holder !== undefined) writer.key(holder);
  return { control: { op: 'lock' }, raw: [writer.finish()] };
}

export function readLock(raw: Uint8Array): LockCall {
  const reader = new ByteReader(raw, badRequest);
  const call = readCall(reader);
  const key = readKey(reader);
  const value = reader.uint8() === 0 ? undefined : reader.value();
  const holder = reader.isAtEnd ? undefined : reader.key();
  if (holder !== undefined && holder.length > MAX_HOLDER_BYTES) {
    throw badRequest(`the name of a holder must have at most ${MAX_HOLDER_BYTES} bytes`);
  }
  return { call, key, value, holder };
}

export function lockResult({ token, leader }: LockResult): Envelope {
  return { control: { token, leader }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseLockResult(control: unknown): LockResult {
  const fields = new FieldReader(control, badAnswer);
  const token = fields.optionalInteger('token');
  return { token, leader: readHint(fields) };
}
