import { crc32, DleError, toText } from '@dle/common';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badRequest } from './field-reader.js';
import { MAX_CALL_KEYS, MAX_TTL_MS, SESSION_ID_BYTES } from './limits.js';
import {
  type Envelope,
  type Forwardable,
  UNKNOWN_CONDITION,
  UNKNOWN_LIFETIME,
  UNKNOWN_OPERATION,
} from './message.js';
import type { Ordered } from './order.js';
import {
  checkChecksum,
  checkKeyLength,
  checkValueLength,
  payloadChecksum,
  readKey,
} from './payload.js';
import { isPosition } from './queues.js';
import { type KeyBounds, readBounds, writeBounds } from './ranges.js';
import { encodeCall, isWriteSession, readCall, type SessionCall } from './session-calls.js';

export type Condition =
  /** Compare-and-swap: the key has this revision, or does not exist (0). */
  | { readonly type: 'revision'; readonly key: Uint8Array; readonly revision: number }
  | { readonly type: 'exists'; readonly key: Uint8Array }
  | { readonly type: 'value'; readonly key: Uint8Array; readonly value: Uint8Array }
  /** The lock `key` is held with this fencing token. */
  | { readonly type: 'held'; readonly key: Uint8Array; readonly token: number }
  /** The range has at least one key. */
  | { readonly type: 'some'; readonly range: KeyBounds }
  /** The range has no key. */
  | { readonly type: 'none'; readonly range: KeyBounds };

/**
 * How long a key lives: a number of milliseconds, until it is deleted, as long as before, as long
 * as the session of the call, or exactly as long as another key after the operations so far.
 */
export type Lifetime = number | 'unlimited' | 'keep' | 'session' | { readonly as: Uint8Array };

export type Operation =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** CRC-32 of key ‖ value. */
      readonly checksum: number;
      readonly lifetime: Lifetime;
    }
  | { readonly type: 'delete'; readonly key: Uint8Array }
  | { readonly type: 'deleteRange'; readonly range: KeyBounds }
  | {
      readonly type: 'increment';
      readonly key: Uint8Array;
      readonly by: number;
      /** Time to live of the key, if the increment creates it. */
      readonly ttlMs: number | undefined;
    }
  /** Extends the time to live of the key to at least `ttlMs`, if it has one. */
  | { readonly type: 'touch'; readonly key: Uint8Array; readonly ttlMs: number }
  | { readonly type: 'get'; readonly key: Uint8Array }
  /** Puts a new key: `key`, followed by the revision of the transaction as text. */
  | {
      readonly type: 'append';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly lifetime: Lifetime;
    }
  /** Replaces the beginning `from` of the first key that begins with it by `to`. */
  | { readonly type: 'move'; readonly from: Uint8Array; readonly to: Uint8Array }
  /**
   * Stores a job that is due after `delayMs`, unless its id is taken. `position` is the whole
   * position of a job that is put back, or only the priority digit for a new job. `id` is empty if
   * no id is to be reserved.
   */
  | {
      readonly type: 'putJob';
      readonly queue: string;
      readonly position: string;
      readonly id: string;
      readonly delayMs: number;
      readonly value: Uint8Array;
    }
  | { readonly type: 'findJob'; readonly queue: string; readonly id: string }
  /** An empty name counts the jobs of all queues. */
  | { readonly type: 'countJobs'; readonly queue: string }
  | { readonly type: 'openSession'; readonly ttlMs: number; readonly random: number }
  /** Opens the write session with this id, unless it is open. */
  | { readonly type: 'openWriteSession'; readonly id: Uint8Array }
  /** Ends the session of the call, and deletes its keys and locks. */
  | { readonly type: 'closeSession' }
  /** Releases the lock that the slot of the call holds, or stops waiting for it. */
  | { readonly type: 'release'; readonly key: Uint8Array };

/**
 * Runs `whenMet` if all conditions are met, otherwise `otherwise`. All changes have one
 * revision. Reads see the state before the transaction.
 */
export interface Transaction {
  readonly call: SessionCall | undefined;
  readonly conditions: readonly Condition[];
  readonly whenMet: readonly Operation[];
  readonly otherwise: readonly Operation[];
}

/** Transactions that are accepted or refused together. Each becomes a log entry. */
export interface TransactionsRequest extends Forwardable, Ordered {
  readonly op: 'txn';
  /** `readTransactions` decodes the transactions. */
  readonly raw: Uint8Array;
  /** Whether this is a retry: an earlier attempt may have arrived. */
  readonly repeated: boolean;
}

/** A transaction that the leader keeps until its conditions are met, for `waitMs` at most. */
export interface WaitRequest extends Forwardable {
  readonly op: 'wait';
  /** `readTransactions` decodes the single transaction. */
  readonly raw: Uint8Array;
  readonly repeated: boolean;
  readonly waitMs: number;
}

const CONDITIONS = ['revision', 'value', 'held', 'exists', 'some', 'none'] as const;
const OPERATIONS = [
  'put',
  'delete',
  'deleteRange',
  'increment',
  'get',
  'openSession',
  'closeSession',
  'release',
  'append',
  'move',
  'putJob',
  'findJob',
  'countJobs',
  'touch',
  'openWriteSession',
] as const;
const NONE: readonly never[] = [];
const LIFETIMES = ['unlimited', 'keep', 'session'] as const;
/** The value after the other lifetimes. A number of milliseconds follows it. */
const TTL_LIFETIME: number = LIFETIMES.length;
/** A key follows it. */
const SHARED_LIFETIME: number = TTL_LIFETIME + 1;

/** `isRetry`: an earlier attempt may have arrived. */
export function transactionsRequest(raw: Uint8Array, isRetry: boolean): Envelope {
  return { control: { op: 'txn', repeated: isRetry }, raw: [raw] };
}

export function waitRequest(raw: Uint8Array, isRetry: boolean, waitMs: number): Envelope {
  return { control: { op: 'wait', repeated: isRetry, waitMs }, raw: [raw] };
}

/** `bytes`: the approximate size of the result. */
export function encodeTransactions(
  transactions: readonly Transaction[],
  bytes?: number,
): Uint8Array {
  const writer = new ByteWriter(bytes);
  for (const transaction of transactions) writeTransaction(writer, transaction);
  return writer.finish();
}

function writeTransaction(writer: ByteWriter, transaction: Transaction): void {
  const { call, conditions, whenMet, otherwise } = transaction;
  writer.uint8(call === undefined ? 0 : 1);
  if (call !== undefined) writer.bytes(encodeCall(call));
  writer.uint16(conditions.length);
  writer.uint16(whenMet.length);
  writer.uint16(otherwise.length);
  for (const condition of conditions) writeCondition(writer, condition);
  for (const operation of whenMet) writeOperation(writer, operation);
  for (const operation of otherwise) writeOperation(writer, operation);
}

/** Decodes and validates the transactions of a request. */
export function readTransactions(bytes: Uint8Array): Transaction[] {
  const reader = new ByteReader(bytes, badRequest);
  const transactions: Transaction[] = [];
  do transactions.push(readTransaction(reader));
  while (!reader.isAtEnd);
  return transactions;
}

function writeCondition(writer: ByteWriter, condition: Condition): void {
  writer.uint8(CONDITIONS.indexOf(condition.type));
  if ('range' in condition) {
    writeBounds(writer, condition.range);
    return;
  }
  writer.key(condition.key);
  switch (condition.type) {
    case 'revision':
      writer.uint64(condition.revision);
      break;
    case 'value':
      writer.value(condition.value);
      break;
    case 'held':
      writer.uint64(condition.token);
      break;
    case 'exists':
  }
}

function writeOperation(writer: ByteWriter, operation: Operation): void {
  writer.uint8(OPERATIONS.indexOf(operation.type));
  switch (operation.type) {
    case 'put':
      writeLifetime(writer, operation.lifetime);
      writer.uint32(operation.checksum);
      writer.key(operation.key);
      writer.value(operation.value);
      break;
    case 'increment':
      writer.float64(operation.by);
      writeLifetime(writer, operation.ttlMs ?? 'unlimited');
      writer.key(operation.key);
      break;
    case 'touch':
      writer.uint64(operation.ttlMs);
      writer.key(operation.key);
      break;
    case 'deleteRange':
      writeBounds(writer, operation.range);
      break;
    case 'openSession':
      writer.uint32(operation.ttlMs);
      writer.uint32(operation.random);
      break;
    case 'openWriteSession':
      writer.bytes(operation.id);
      break;
    case 'closeSession':
      break;
    case 'append':
      writeLifetime(writer, operation.lifetime);
      writer.uint32(crc32(operation.value));
      writer.key(operation.key);
      writer.value(operation.value);
      break;
    case 'move':
      writer.key(operation.from);
      writer.key(operation.to);
      break;
    case 'putJob':
      writer.value(Buffer.from(operation.queue));
      writer.value(Buffer.from(operation.id));
      writer.value(Buffer.from(operation.position));
      writer.uint64(operation.delayMs);
      writer.uint32(crc32(operation.value));
      writer.value(operation.value);
      break;
    case 'findJob':
      writer.value(Buffer.from(operation.queue));
      writer.value(Buffer.from(operation.id));
      break;
    case 'countJobs':
      writer.value(Buffer.from(operation.queue));
      break;
    default:
      writer.key(operation.key);
  }
}

function writeLifetime(writer: ByteWriter, lifetime: Lifetime): void {
  if (typeof lifetime === 'number') {
    writer.uint8(TTL_LIFETIME);
    writer.uint64(lifetime);
  } else if (typeof lifetime === 'object') {
    writer.uint8(SHARED_LIFETIME);
    writer.key(lifetime.as);
  } else writer.uint8(LIFETIMES.indexOf(lifetime));
}

function readTransaction(reader: ByteReader): Transaction {
  const call = reader.uint8() === 0 ? undefined : readCall(reader);
  const conditions = reader.uint16();
  const whenMet = reader.uint16();
  const otherwise = reader.uint16();
  if (Math.max(conditions, whenMet, otherwise) > MAX_CALL_KEYS) {
    const message = `a transaction has at most ${MAX_CALL_KEYS} conditions, and as many operations`;
    throw new DleError('DLE_LIMIT', message);
  }
  return {
    call,
    conditions: readList(reader, conditions, readCondition),
    whenMet: readList(reader, whenMet, readOperation),
    otherwise: readList(reader, otherwise, readOperation),
  };
}

function readList<T>(
  reader: ByteReader,
  count: number,
  read: (from: ByteReader) => T,
): readonly T[] {
  // Most lists have at most one item, for which `push` would allocate room for 17.
  if (count <= 1) return count === 0 ? NONE : [read(reader)];
  return Array.from({ length: count }, () => read(reader));
}

function readCondition(reader: ByteReader): Condition {
  const type = CONDITIONS[reader.uint8()];
  if (type === 'some' || type === 'none') return { type, range: readBounds(reader) };
  const key = readKey(reader);
  switch (type) {
    case 'revision':
      return { type, key, revision: reader.uint64() };
    case 'value':
      return { type, key, value: reader.value() };
    case 'held':
      return { type, key, token: reader.uint64() };
    case 'exists':
      return { type, key };
    default:
      throw reader.invalid(UNKNOWN_CONDITION);
  }
}

function readOperation(reader: ByteReader): Operation {
  const type = OPERATIONS[reader.uint8()];
  switch (type) {
    case 'put': {
      const lifetime = readLifetime(reader);
      const checksum = reader.uint32();
      const key = readKey(reader);
      const value = reader.value();
      checkValueLength(value.length);
      checkChecksum(checksum, payloadChecksum(key, value));
      return { type, key, value, checksum, lifetime };
    }
    case 'increment': {
      const by = reader.float64();
      if (!Number.isSafeInteger(by)) throw reader.invalid('an increment must be a safe integer');
      const lifetime = readLifetime(reader);
      const ttlMs = typeof lifetime === 'number' ? lifetime : undefined;
      return { type, key: readKey(reader), by, ttlMs };
    }
    case 'touch':
      return { type, ttlMs: readTtl(reader), key: readKey(reader) };
    case 'deleteRange':
      return { type, range: readBounds(reader) };
    case 'openSession':
      return { type, ttlMs: reader.uint32(), random: reader.uint32() };
    case 'openWriteSession': {
      const id = reader.bytes(SESSION_ID_BYTES);
      if (!isWriteSession(id)) throw reader.invalid('the id of a write session is invalid');
      return { type, id };
    }
    case 'closeSession':
      return { type };
    case 'append': {
      const lifetime = readLifetime(reader);
      const checksum = reader.uint32();
      const key = readKey(reader);
      const value = reader.value();
      checkValueLength(value.length);
      checkChecksum(checksum, crc32(value));
      return { type, key, value, lifetime };
    }
    case 'move':
      return { type, from: readKey(reader), to: readKey(reader) };
    case 'putJob':
      return readPutJob(reader);
    case 'findJob':
      return { type, queue: readQueue(reader, false), id: readText(reader) };
    case 'countJobs':
      return { type, queue: readQueue(reader, true) };
    case 'delete':
    case 'get':
    case 'release':
      return { type, key: readKey(reader) };
    default:
      throw reader.invalid(UNKNOWN_OPERATION);
  }
}

function readPutJob(reader: ByteReader): Operation {
  const [queue, id, position] = [readQueue(reader, false), readText(reader), readText(reader)];
  if (!/^\d$/.test(position) && !isPosition(position)) throw reader.invalid('bad position');
  const delayMs = reader.uint64();
  if (delayMs > MAX_TTL_MS) throw reader.invalid(`a delay is at most ${MAX_TTL_MS} ms`);
  const checksum = reader.uint32();
  const value = reader.value();
  checkValueLength(value.length);
  checkChecksum(checksum, crc32(value));
  return { type: 'putJob', queue, position, id, delayMs, value };
}

function readQueue(reader: ByteReader, mayBeEmpty: boolean): string {
  const name = readText(reader);
  if (name.includes('/') || (name === '' && !mayBeEmpty)) throw reader.invalid('bad queue name');
  return name;
}

/** Reads text that becomes a part of a key. */
function readText(reader: ByteReader): string {
  const bytes = reader.value();
  if (bytes.length === 0) return '';
  checkKeyLength(bytes.length);
  const text = toText(bytes);
  if (text === undefined) throw reader.invalid('text must be UTF-8');
  return text;
}

function readTtl(reader: ByteReader): number {
  const ttlMs = reader.uint64();
  if (ttlMs === 0) throw reader.invalid('the time to live must not be 0');
  return ttlMs;
}

function readLifetime(reader: ByteReader): Lifetime {
  const kind = reader.uint8();
  if (kind === TTL_LIFETIME) return readTtl(reader);
  if (kind === SHARED_LIFETIME) return { as: readKey(reader) };
  const lifetime = LIFETIMES[kind];
  if (lifetime === undefined) throw reader.invalid(UNKNOWN_LIFETIME);
  return lifetime;
}
