import { MAX_VALUE_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { Checksum, CODES, encodingOf, Input, RdbError, type Visitor } from '@dle/redis/internal';
import type { Deadline, Parts } from './entry.js';
import { Refused } from './replies.js';
import {
  claimWrites,
  countsWrite,
  EMPTY_STREAM,
  groupWrite,
  type Pending,
} from './source-stream.js';
import { longStringWrites, memberWrites, PART_BYTES, type Take, type Write } from './writes.js';

/** A payload ends with the RDB version, and the checksum of all bytes before that checksum. */
export const FOOTER_BYTES = 10;
const PIECE_BYTES = 256 * 1024;
const SHORT_BYTES = 4 * 1024;
const PENDING_PAGE = 1_000;
const ADD = { list: 'RPUSH', set: 'SADD', hash: 'HSET', zset: 'ZADD' } as const;

/** A value in the RDB format. `length` and `read` cover its bytes after the type code. */
export interface Encoded {
  readonly code: number;
  readonly version: number;
  readonly length: number;
  read(at: number, most: number): Buffer;
}

export function payloadOf(code: number, pieces: readonly Buffer[], version: number): string {
  const bytes = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + length, 11));
  let at = bytes.writeUInt8(code);
  for (const piece of pieces) at += piece.copy(bytes, at);
  at = bytes.writeUInt16LE(version, at);
  bytes.set(new Checksum().add(bytes.subarray(0, at)).bytes, at);
  return bytes.toString('latin1');
}

export function encodedIn(payload: string): Encoded {
  const end = payload.length - FOOTER_BYTES;
  return {
    code: payload.charCodeAt(0),
    version: payload.charCodeAt(end) + 256 * payload.charCodeAt(end + 1),
    length: end - 1,
    read: (at, most) => Buffer.from(payload.slice(1 + at, Math.min(1 + at + most, end)), 'latin1'),
  };
}

/**
 * Returns the value in a payload if it is a short string. Such a value is written with `SET`, which
 * is faster than `RESTORE`.
 */
export function shortStringIn(payload: string): string | undefined {
  if (payload.charCodeAt(0) !== CODES.string || payload.length > SHORT_BYTES) return undefined;
  const first = payload.charCodeAt(1);
  if (first < 0x80) return payload.slice(first < 0x40 ? 2 : 3, -FOOTER_BYTES);
  const input = new Input();
  input.feed(Buffer.from(payload.slice(1, -FOOTER_BYTES), 'latin1'), true);
  const text = input.string();
  return text.length > SHORT_BYTES ? undefined : text;
}

/**
 * Turns an encoded value into the writes that build it. `onLoss` is called for a hash whose fields
 * expire: they are written without their expiry.
 */
export function partsIn(value: Encoded, deadline: Deadline, onLoss = (): void => {}): Parts {
  return async (take) => {
    try {
      const { type } = encodingOf(value.code, value.version);
      if (type === 'string') await takeString(value, take);
      else if (type === 'stream') await takeStream(value, take);
      else if (await takeMembers(value, ADD[type], take)) onLoss();
    } catch (thrown) {
      throw thrown instanceof RdbError ? new Refused(thrown.message) : thrown;
    }
    return deadline;
  };
}

/** Parses a value, and passes its parts to `visitor`. It yields after each piece of the input. */
function* visit(value: Encoded, visitor: Visitor): Generator<void> {
  const input = new Input();
  const reading = encodingOf(value.code, value.version).read(input, visitor);
  for (let at = 0, isDone = false; !isDone; yield) {
    const piece = value.read(at, Math.max(PIECE_BYTES, 2 * input.left));
    at += piece.length;
    input.feed(piece, at >= value.length);
    isDone = reading.next().done === true;
  }
}

async function takeString(value: Encoded, take: Take): Promise<void> {
  let bytes: Uint8Array = new Uint8Array();
  Array.from(visit(value, { string: (all) => (bytes = all) }));
  if (bytes.length <= MAX_VALUE_BYTES) return await take([['SET', latin1(bytes)]]);
  for (let start = 0; start < bytes.length; start += PART_BYTES) {
    const part = latin1(bytes.subarray(start, start + PART_BYTES));
    await take(longStringWrites(start, part, bytes.length));
  }
}

/**
 * Passes the writes for the members of a collection to `take`. Returns whether a hash field has an
 * expiry.
 */
async function takeMembers(value: Encoded, add: string, take: Take): Promise<boolean> {
  const members: string[][] = [];
  let expires = false;
  const visitor: Visitor = {
    member: (member) => members.push([member]),
    field: (field, text) => members.push([field, text]),
    scored: (member, score) => members.push([`${score}`.replace('Infinity', 'inf'), member]),
    fieldExpiry: () => (expires = true),
  };
  for (const _ of visit(value, visitor)) await take(memberWrites(add, members.splice(0)));
  return expires;
}

/**
 * Passes the writes for a stream to `take`. The groups follow the entries in RDB, but must be
 * written first, so this reads the value twice.
 */
async function takeStream(value: Encoded, take: Take): Promise<void> {
  const groups: { name: string; writes: Write[]; pending: Map<string, Pending> }[] = [];
  const writes: Write[] = [];
  let counts: Write | undefined;
  const ofGroups: Visitor = {
    counts(last, deleted, added) {
      counts = countsWrite(idOf(last), added, deleted && idOf(deleted));
    },
    group(name, last, read) {
      groups.push({ name, writes: [groupWrite(name, idOf(last), read)], pending: new Map() });
    },
    pending(id, deliveredAt, deliveries) {
      const idleMs = Math.max(0, Date.now() - deliveredAt);
      groups.at(-1)!.pending.set(id, [idOf(id), '', idleMs, deliveries]);
    },
    consumer: (name) =>
      groups.at(-1)!.writes.push(['XGROUP CREATECONSUMER', groups.at(-1)!.name, name]),
    owner(id, consumer = '') {
      const pending = groups.at(-1)!.pending.get(id);
      if (pending !== undefined) pending[1] = consumer;
    },
  };
  Array.from(visit(value, ofGroups));
  await take([...EMPTY_STREAM, ...groups.flatMap((group) => group.writes)]);
  for (const { name, pending } of groups) {
    const all = [...pending.values()];
    for (let at = 0; at < all.length; at += PENDING_PAGE) {
      await take(claimWrites(name, all.slice(at, at + PENDING_PAGE)));
    }
  }
  const ofEntries: Visitor = { entry: (id, fields) => writes.push(['XADD', idOf(id), ...fields]) };
  for (const _ of visit(value, ofEntries)) await take(writes.splice(0));
  await take([counts!]);
}

function idOf(id: string): string {
  const bytes = Buffer.from(id, 'latin1');
  return `${bytes.readBigUInt64BE(0)}-${bytes.readBigUInt64BE(8)}`;
}
