import { type StoredBytes, toBytes } from '@dle/common';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, FieldReader } from './field-reader.js';
import { type Envelope, type Forwardable, type LeaderHint, readHint } from './message.js';
import { type KeyBounds, writeBounds } from './ranges.js';

/** Maximum number of locks in one answer. */
export const LOCKS_PER_PAGE = 200;

/** Asks for the first locks that are held and whose names are in a range. */
export interface LocksRequest extends Forwardable {
  readonly op: 'locks';
  readonly range: KeyBounds;
}

/** A lock that is held. */
export interface LockStatus {
  readonly key: StoredBytes;
  /** The fencing token of the holder. */
  readonly token: number;
  /** Id of the holder's session, in hexadecimal. */
  readonly session: string;
  /** Host name and process id, if the holder has named them. */
  readonly holder: string | undefined;
  /** When the lock was granted, in milliseconds since 1970. Undefined if `holder` is undefined. */
  readonly since: number | undefined;
  /** Number of calls that wait for the lock at the leader. */
  readonly waiting: number;
}

export interface LocksResult extends LeaderHint {
  readonly locks: readonly LockStatus[];
}

export function locksRequest(range: KeyBounds): Envelope {
  const writer = new ByteWriter();
  writeBounds(writer, range);
  return { control: { op: 'locks' }, raw: [writer.finish()] };
}

export function locksResult(
  locks: readonly (Omit<LockStatus, 'key'> & { readonly key: Uint8Array })[],
): Envelope {
  const writer = new ByteWriter();
  for (const { key, token, session, holder = '', since = 0, waiting } of locks) {
    writer.key(key);
    writer.uint64(token);
    writer.key(toBytes(session));
    writer.key(toBytes(holder));
    writer.uint64(since);
    writer.uint32(waiting);
  }
  return { control: {}, raw: [writer.finish()] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseLocksResult(control: unknown, raw: Uint8Array): LocksResult {
  const reader = new ByteReader(raw, badAnswer);
  const locks: LockStatus[] = [];
  while (!reader.isAtEnd) {
    locks.push({
      key: reader.key(),
      token: reader.uint64(),
      session: reader.key().toString(),
      holder: reader.key().toString() || undefined,
      since: reader.uint64() || undefined,
      waiting: reader.uint32(),
    });
  }
  return { locks, leader: readHint(new FieldReader(control, badAnswer)) };
}
