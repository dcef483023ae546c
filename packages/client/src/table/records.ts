import { isDeepStrictEqual } from 'node:util';
import { type Codec, DleError } from '@dle/common';
import { TypedRecords } from '@dle/common/internal';
import { transientValueOf } from '../base/bytes.js';
import { msgpack } from '../msgpack.js';
import type { Schema, SchemaIssue, SchemaResult } from './types.js';

export type Fields = Record<string, unknown>;

const ANY_RECORD: Schema = { '~standard': { validate: (value) => ({ value }) } };

/** Returns a schema for a table that only gives the type `Row`, and checks nothing. */
export function typed<Row extends object>(): Schema<Row> {
  return ANY_RECORD as Schema<Row>;
}

/**
 * Checks, encodes and decodes the records of a table. What the schema returns is stored, and no
 * stored field passes through its transformations a second time.
 */
export class Records {
  /** Decodes a record for the application. */
  readonly codec: Codec<Fields>;
  readonly #table: string;
  readonly #schema: Schema['~standard'];
  readonly #stored: TypedRecords<Fields>;
  /** An asynchronous schema may ask other systems, so reads leave it out. */
  #fillsDefaults: boolean;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(table: string, prefix: string, schema: Schema<unknown, unknown> = ANY_RECORD) {
    if (typeof schema?.['~standard']?.validate !== 'function') {
      const message = `table "${table}": schema must be a Standard Schema, such as one of Zod, or typed()`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#table = table;
    this.#schema = schema['~standard'];
    this.#fillsDefaults = schema !== ANY_RECORD;
    const { encode, decode } = msgpack<Fields>();
    const decodeObject = (value: Uint8Array): Fields => {
      const record = decode(value);
      if (isObject(record)) return record;
      throw new Error('it is no record');
    };
    this.#stored = new TypedRecords(prefix, { encode, decode: decodeObject });
    this.codec = { encode, decode: (value) => this.withDefaults(decodeObject(value)) };
  }

  /** Returns the record to store for `input`. @throws DleError `DLE_INVALID_ARGUMENT` */
  check(input: unknown): Fields | Promise<Fields> {
    const result = this.#schema.validate(input);
    return isPending(result) ? result.then((late) => this.#accept(late)) : this.#accept(result);
  }

  /** `key` names the record in an error. @throws DleError `DLE_INVALID_ARGUMENT` */
  encode(key: string, record: Fields): Uint8Array {
    return transientValueOf(this.#stored.encode(key, record));
  }

  /** Returns the record as it is stored. @throws DleError `DLE_FORMAT` */
  decode(key: string | Uint8Array, value: Uint8Array): Fields {
    return this.#stored.decode(key, value)!;
  }

  /** Adds the fields that a stored record lacks, and for which the schema has a default. */
  withDefaults(record: Fields): Fields {
    if (!this.#fillsDefaults) return record;
    let result: ReturnType<Schema['~standard']['validate']>;
    try {
      result = this.#schema.validate(record);
    } catch {
      // A transformation may not take its own result.
      return record;
    }
    if (isPending(result)) {
      this.#fillsDefaults = false;
      result.catch(() => {});
    } else if (result.issues === undefined) {
      const filled = result.value as Fields;
      for (const name in filled) if (!Object.hasOwn(record, name)) record[name] = filled[name];
    }
    return record;
  }

  #accept(result: SchemaResult<unknown>): Fields {
    // The copy keeps the record from changing between its call and the commit.
    if (result.issues === undefined && isObject(result.value)) return { ...result.value };
    const why = result.issues?.map(describeIssue).join('; ') ?? 'it must be a plain object';
    const message = `table "${this.#table}": the record is invalid: ${why}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message, { cause: result.issues });
  }
}

/**
 * Gives `record`, the checked form of `input`, the fields of `stored` that `input` has left as they
 * were. The schema of an older program drops the fields of a newer one. In an update, it would also
 * transform a field a second time.
 */
export function keepUnchanged(
  record: Fields,
  input: Fields,
  stored: Fields,
  isUpdate: boolean,
): void {
  for (const name in stored) {
    const value = stored[name];
    if (record[name] === value || (!isUpdate && Object.hasOwn(record, name))) continue;
    if (isDeepStrictEqual(input[name], value)) record[name] = value;
  }
}

function isPending<Result>(result: Result | Promise<Result>): result is Promise<Result> {
  return typeof (result as Partial<Promise<Result>>).then === 'function';
}

function isObject(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function describeIssue({ message, path = [] }: SchemaIssue): string {
  const names = path.map((part) => String(typeof part === 'object' ? part.key : part));
  return names.length === 0 ? message : `${names.join('.')}: ${message}`;
}
