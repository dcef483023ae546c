import { type Codec, DleError, toBytes } from '@dle/common';
import { pooledCopy, type TypedRecords } from '@dle/common/internal';
import type { FoundEntry } from '@dle/protocol';
import { checkRange, guardedBoundsOf, type KeyRange } from '../base/key-range.js';
import type { Test, TxnOperation, TxnResult } from './txn.js';

/** A `KeyRange` in a namespace. */
export type SpaceRange =
  | { readonly key: string }
  | { readonly prefix: string }
  | {
      readonly gt?: string | undefined;
      readonly gte?: string | undefined;
      readonly lt?: string | undefined;
      readonly lte?: string | undefined;
    };

/** The entry `Found` with its value decoded by the codec of the namespace. */
export type Typed<Found, Value> = Omit<Found, 'value'> & { readonly value: Value | undefined };

export type SpaceTest<Value> = Test<string, Value, SpaceRange>;
export type SpaceOperation<Value> = TxnOperation<string, Value, SpaceRange>;
/** The result of an operation in a namespace. */
export type SpaceTxnResult<Value> = TxnResult<
  Typed<Omit<FoundEntry, 'key'>, Value> & { readonly key?: string }
>;

const KEYS_OF_RANGE = ['key', 'prefix', 'gt', 'gte', 'lt', 'lte'] as const;

/**
 * Converts the ranges, tests and operations of a namespace to those of its client, and the results
 * back. It leaves invalid parts as they are, and the client reports them.
 */
export class SpaceConversion<Value> {
  readonly client: object;
  readonly records: TypedRecords<Value>;
  #readsCounters: boolean | undefined;

  constructor(client: object, records: TypedRecords<Value>) {
    this.client = client;
    this.records = records;
  }

  counterKeyOf(key: string): string {
    this.#readsCounters ??= readsDecimalText(this.records.codec);
    if (this.#readsCounters) return this.records.keyOf(key);
    const message =
      `space "${this.records.keyOf('')}": increment stores decimal text, which this codec does not read: ` +
      'use update, or keep counters in a space with json()';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  rangeOf(range: SpaceRange, call: string): KeyRange {
    // Without this check, an undefined prefix would become the whole space.
    checkRange(range, call);
    const given: Readonly<Record<string, string | undefined>> = range;
    const whole: Record<string, string> = 'key' in range ? {} : { prefix: this.records.prefix };
    for (const name of KEYS_OF_RANGE) {
      const key = given[name];
      if (key !== undefined) whole[name] = this.records.keyOf(key);
    }
    return whole;
  }

  guardedRangeOf(range: SpaceRange, call: 'deleteRange' | 'txn'): KeyRange {
    guardedBoundsOf(range, call);
    return this.rangeOf(range, call);
  }

  testOf(test: SpaceTest<Value>): Test {
    if ('held' in test) return test;
    if ('range' in test) return { ...test, range: this.guardedRangeOf(test.range, 'txn') };
    const key = this.records.keyOf(test.key);
    return 'value' in test
      ? { ...test, key, value: this.records.encode(test.key, test.value) }
      : { ...test, key };
  }

  operationOf(operation: SpaceOperation<Value>): TxnOperation {
    const records = this.records;
    if ('put' in operation) {
      const value = records.encode(operation.put, operation.value);
      return { ...operation, put: records.keyOf(operation.put), value };
    }
    if ('del' in operation) return { ...operation, del: records.keyOf(operation.del) };
    if ('touch' in operation) return { ...operation, touch: records.keyOf(operation.touch) };
    if ('get' in operation) return { ...operation, get: records.keyOf(operation.get) };
    if ('append' in operation) {
      const value = records.encode(operation.append, operation.value);
      return { ...operation, append: records.keyOf(operation.append), value };
    }
    if ('move' in operation) {
      return { move: records.keyOf(operation.move), to: records.keyOf(operation.to) };
    }
    if ('increment' in operation) {
      return { ...operation, increment: this.counterKeyOf(operation.increment) };
    }
    if (!('deleteRange' in operation)) return operation;
    return { ...operation, deleteRange: this.guardedRangeOf(operation.deleteRange, 'deleteRange') };
  }

  resultOf(operation: SpaceOperation<Value>, result: TxnResult): SpaceTxnResult<Value> {
    if (typeof result !== 'object') return result;
    const { key, ...found } = result;
    if (key === undefined) return this.typed('get' in operation ? operation.get : '', found);
    const moved = this.records.relative(key);
    return { ...this.typed(moved, found), key: moved };
  }

  typed<Found extends { readonly value: Uint8Array | undefined }>(
    key: string,
    found: Found,
  ): Typed<Found, Value> {
    return { ...found, value: this.records.decode(key, found.value) };
  }
}

function readsDecimalText(codec: Pick<Codec<unknown>, 'decode'>): boolean {
  try {
    return String(codec.decode(pooledCopy(toBytes('10')))) === '10';
  } catch {
    return false;
  }
}
