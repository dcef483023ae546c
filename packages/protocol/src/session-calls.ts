import type { ByteReader } from './byte-reader.js';
import type { InvalidMessage } from './field-reader.js';
import { readNumber, readUint32, writeNumber, writeUint32 } from './integers.js';
import { MAX_SESSION_TTL_MS, MAX_SLOTS, MAX_WRITE_SLOTS, SESSION_ID_BYTES } from './limits.js';

/*
 * A call of a session, as described in FORMAT.md.
 *
 *    0         12     14         22       26
 *    ├ session ┼ slot ┼ sequence ┼ random ┤
 */
export const CALL_BYTES = 26;

/** A write session ends after this many milliseconds. It has no keep-alives. */
export const WRITE_SESSION_TTL_MS: number = MAX_SESSION_TTL_MS;

/**
 * The mark of the write session of a client in the process that holds a directory. The next holder
 * ends such sessions, so that client needs no socket that shows whether it lives.
 */
export const HOLDER_MARK = 0;

/** The id of any other session begins with a log index, whose highest byte is 0. */
const KIND_AT = 7;
const WRITE_SESSION = 1;

/**
 * Identifies one call of a session. It makes the call idempotent: the call takes effect at most
 * once, and each retry gets the same answer.
 */
export interface SessionCall {
  /** Id of the session. */
  readonly session: Uint8Array;
  /** The slot of the call. Each slot has at most one call in progress. */
  readonly slot: number;
  /** Rises with each call of the slot. In a write session, it rises in the order of all calls. */
  readonly sequence: number;
  /**
   * A random number for each call. It distinguishes a retry from a different call of a cloned
   * client, such as one in a restored virtual machine.
   */
  readonly random: number;
}

/** The fields with which a plain put or delete is safe to retry. */
export interface Repeatable {
  /** A call of a write session. */
  readonly call?: SessionCall | undefined;
  /** Whether an earlier attempt of the call may have arrived. */
  readonly repeated?: boolean | undefined;
}

/**
 * Returns the id of a write session: a session that only makes the writes of a client safe to
 * retry. The client chooses the id from two random numbers, so that a retry of the opening finds
 * the session. `mark` is the `random` of `openSession`.
 */
export function writeSessionId(low: number, high: number, mark: number): Uint8Array {
  const id = Buffer.alloc(SESSION_ID_BYTES);
  id.writeUInt32LE(low, 0);
  id.writeUInt32LE(high, 4);
  id[KIND_AT] = WRITE_SESSION;
  id.writeUInt32BE(mark, 8);
  return id;
}

export function isWriteSession(id: Uint8Array): boolean {
  return id[KIND_AT] === WRITE_SESSION;
}

/** Writes `call` into `bytes` from `at` on, and returns `bytes`. */
export function encodeCall(
  call: SessionCall,
  bytes: Uint8Array = new Uint8Array(CALL_BYTES),
  at: number = 0,
): Uint8Array {
  bytes.set(call.session, at);
  bytes[at + 12] = call.slot;
  bytes[at + 13] = call.slot >>> 8;
  writeNumber(bytes, at + 14, call.sequence);
  writeUint32(bytes, at + 22, call.random);
  return bytes;
}

/** Reads the call at `at`. `bytes` must have `CALL_BYTES` from there on. */
function callAt(bytes: Uint8Array, at: number, invalid: InvalidMessage): SessionCall {
  const session = new Uint8Array(bytes.buffer, bytes.byteOffset + at, SESSION_ID_BYTES);
  const slot = bytes[at + 12]! | (bytes[at + 13]! << 8);
  if (slot >= (isWriteSession(session) ? MAX_WRITE_SLOTS : MAX_SLOTS)) {
    throw invalid(`a session has no slot ${slot}`);
  }
  const sequence = readNumber(bytes, at + 14);
  if (!Number.isSafeInteger(sequence)) throw invalid('a number is above 2^53 - 1');
  return { session, slot, sequence, random: readUint32(bytes, at + 22) };
}

export function readCall(reader: ByteReader): SessionCall {
  return callAt(reader.bytes(CALL_BYTES), 0, reader.invalid);
}

/** Reads the call of a plain put or delete, whose slots no limit counts. */
export function readWriteCall(bytes: Uint8Array, at: number, invalid: InvalidMessage): SessionCall {
  const call = callAt(bytes, at, invalid);
  if (!isWriteSession(call.session)) throw invalid('the call needs a write session');
  return call;
}
