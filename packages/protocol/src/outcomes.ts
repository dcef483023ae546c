import { DleError, type DleErrorCode, toBytes, toText } from '@dle/common';
import { isBytes, pooledCopy } from '@dle/common/internal';
import { EMPTY_CONTROL } from '@dle/net/internal';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { badAnswer, FieldReader } from './field-reader.js';
import { type Envelope, type LeaderHint, readHint } from './message.js';

/** The value of a key. */
export interface FoundEntry {
  /** Undefined if the key does not exist. */
  readonly value: Uint8Array | undefined;
  /** The revision of the write that stored the value, or 0 if the key does not exist. */
  readonly revision: number;
  /**
   * Minimum remaining time to live in milliseconds. Undefined if the key has none.
   */
  readonly ttlMs: number | undefined;
  /** The new key of an entry that was moved. */
  readonly key?: Uint8Array;
}

/**
 * The result of an operation. `delete`, `touch`: whether the key existed. `deleteRange`: the number of
 * deleted keys. `increment`: the new value. `get`: the entry. `append`: nothing. `move`: the
 * entry with its new key, or nothing if there was none. `openSession`: the id of the session. `release`: whether the
 * lock was held.
 */
export type OperationResult = undefined | boolean | number | Uint8Array | FoundEntry;

/** The answer to a transaction. */
export interface Outcome {
  /** The first condition that was not met. Undefined if all were met. */
  readonly failed?: FailedCondition | undefined;
  /** Undefined for a retry if the cluster could not keep the results. */
  readonly results?: readonly OperationResult[] | undefined;
  /** Why the transaction was refused. The other fields are then undefined. */
  readonly refusal?: DleError | undefined;
}

/** An outcome in the format of the network and of the session's slot. */
export interface EncodedOutcome {
  /**
   * Log index of the transaction's entry. For a transaction without changes, the index of the state
   * that it read.
   */
  readonly revision: number;
  /** `encodeOutcome` creates it. */
  readonly outcome: Uint8Array;
}

export interface TransactionsResult extends LeaderHint {
  /** One outcome for each transaction of the request, in order. */
  readonly outcomes: readonly { readonly revision: number; readonly outcome: Outcome }[];
}

export interface FailedCondition {
  /** Index of the condition in the transaction. */
  readonly place: number;
  /** Current revision of its key, or 0 if the key does not exist. */
  readonly revision: number;
}

const MET = 0;
const FAILED = 1;
const REFUSED = 2;
/** The size of the status, the place and the revision of a failed condition. */
const FAILED_BYTES = 11;
/** Replaces the number of results if they were not kept. */
const NOT_KEPT = 0xffff;

/** The most frequent outcome: one successful put. */
const DONE: Uint8Array = Uint8Array.of(MET, 1, 0, 0);

const Kind = { nothing: 0, no: 1, yes: 2, number: 3, bytes: 4, entry: 5, moved: 6 } as const;

export function transactionsResult(outcomes: readonly EncodedOutcome[]): Envelope {
  let bytes = 0;
  for (const { outcome } of outcomes) bytes += 12 + outcome.length;
  const writer = new ByteWriter(bytes);
  for (const { revision, outcome } of outcomes) {
    writer.uint64(revision);
    writer.value(outcome);
  }
  return { control: EMPTY_CONTROL, raw: [writer.finish()] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseTransactionsResult(control: unknown, raw: Uint8Array): TransactionsResult {
  const reader = new ByteReader(raw, badAnswer);
  const outcomes: TransactionsResult['outcomes'][number][] = [];
  while (!reader.isAtEnd) {
    const revision = reader.uint64();
    const end = reader.at + 4 + reader.uint32();
    outcomes.push({ revision, outcome: readOutcome(reader) });
    if (reader.at !== end) throw badAnswer('an outcome has the wrong length');
  }
  return { outcomes, leader: readHint(new FieldReader(control, badAnswer)) };
}

/** Reused for all outcomes, because most have only a few bytes. The result is copied. */
let scratch: ByteWriter = new ByteWriter();
const MAX_SCRATCH_BYTES = 64 * 1024;

export function encodeOutcome(outcome: Outcome): Uint8Array {
  const { refusal, failed, results } = outcome;
  const isDone = refusal === undefined && failed === undefined;
  if (isDone && results?.length === 1 && results[0] === undefined) return DONE;
  scratch.restart();
  writeOutcome(scratch, outcome);
  const bytes = scratch.finish();
  if (bytes.length <= MAX_SCRATCH_BYTES) return pooledCopy(bytes);
  scratch = new ByteWriter();
  return bytes;
}

/** Whether an encoded outcome is without its results. */
export function lacksResults(outcome: Uint8Array): boolean {
  const at = outcome[0] === FAILED ? FAILED_BYTES : 1;
  return outcome[0] !== REFUSED && outcome[at]! + 256 * outcome[at + 1]! === NOT_KEPT;
}

function writeOutcome(writer: ByteWriter, { failed, results, refusal }: Outcome): void {
  if (refusal !== undefined) {
    writer.uint8(REFUSED);
    writer.key(toBytes(refusal.code));
    writer.key(toBytes(refusal.message));
    return;
  }
  writer.uint8(failed === undefined ? MET : FAILED);
  if (failed !== undefined) {
    writer.uint16(failed.place);
    writer.uint64(failed.revision);
  }
  writer.uint16(results?.length ?? NOT_KEPT);
  for (const result of results ?? []) writeResult(writer, result);
}

function readOutcome(reader: ByteReader): Outcome {
  const status = reader.uint8();
  if (status === REFUSED) {
    const code = toText(reader.key()) as DleErrorCode;
    const effect = code === 'DLE_OUTCOME_UNKNOWN' ? 'unknown' : 'none';
    return { refusal: new DleError(code, toText(reader.key()) ?? '', { effect }) };
  }
  const isMet = status === MET;
  const failed = isMet ? undefined : { place: reader.uint16(), revision: reader.uint64() };
  const count = reader.uint16();
  if (count === NOT_KEPT) return { failed };
  const results: OperationResult[] = [];
  while (results.length < count) results.push(readResult(reader));
  return { failed, results };
}

/** Returns the number of bytes that `writeFound` writes. */
export function foundBytes({ value }: FoundEntry): number {
  return value === undefined ? 8 : 20 + value.length;
}

export function writeFound(writer: ByteWriter, { value, revision, ttlMs }: FoundEntry): void {
  writer.uint64(revision);
  if (value === undefined) return;
  writer.float64(ttlMs ?? -1);
  writer.value(value);
}

export function readFound(reader: ByteReader): FoundEntry {
  const revision = reader.uint64();
  if (revision === 0) return { value: undefined, revision, ttlMs: undefined };
  const ttlMs = reader.float64();
  return { revision, ttlMs: ttlMs < 0 ? undefined : ttlMs, value: reader.value() };
}

function writeResult(writer: ByteWriter, result: OperationResult): void {
  if (result === undefined) writer.uint8(Kind.nothing);
  else if (typeof result === 'boolean') writer.uint8(result ? Kind.yes : Kind.no);
  else if (typeof result === 'number') {
    writer.uint8(Kind.number);
    writer.float64(result);
  } else if (isBytes(result)) {
    writer.uint8(Kind.bytes);
    writer.value(result);
  } else if (result.key !== undefined) {
    writer.uint8(Kind.moved);
    writer.key(result.key);
    writeFound(writer, result);
  } else {
    writer.uint8(Kind.entry);
    writeFound(writer, result);
  }
}

function readResult(reader: ByteReader): OperationResult {
  switch (reader.uint8()) {
    case Kind.nothing:
      return undefined;
    case Kind.no:
      return false;
    case Kind.yes:
      return true;
    case Kind.number:
      return reader.float64();
    case Kind.bytes:
      return reader.value();
    case Kind.entry:
      return readFound(reader);
    case Kind.moved: {
      const key = reader.key();
      return { ...readFound(reader), key };
    }
    default:
      throw badAnswer('unknown kind of result');
  }
}
