import { isDeepStrictEqual } from 'node:util';
import { type Codec, DleError, type StoredBytes } from '@dle/common';
import { transientValueOf } from '../base/bytes.js';
import { msgpack } from '../msgpack.js';
import type { Schema, SchemaIssue, SchemaResult } from './types.js';

export type Fields = Record<string, unknown>;

const ANY_RECORD: Schema = { '~standard': { validate: (value) => ({ value }) } };

/** A record that a program has given, in a form that the program can no longer change. */
export interface Checked {
  readonly record: Fields;
  /** The fields that the program has given, of which the schema may have dropped some. */
  readonly input: Fields;
}

/** Returns a schema for a table that only gives the type `Row`, and checks nothing. */
export function typed<Row extends object>(): Schema<Row> {
  return ANY_RECORD as Schema<Row>;
}

/**
 * Checks, encodes and decodes the records of a table. What the schema returns is stored, and no
 * read or update passes a stored field through its transformations a second time.
 */
export class Records {
  /** Decodes a record for the application. */
  readonly codec: Codec<Fields>;
  readonly #table: string;
  readonly #schema: Schema['~standard'];
  readonly #stored: Codec<unknown> = msgpack();
  /** An asynchronous schema may ask other systems, so reads leave it out. */
  #fillsDefaults: boolean;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(table: string, schema: Schema<unknown, unknown> = ANY_RECORD) {
    if (typeof schema?.['~standard']?.validate !== 'function') {
      const message = `table "${table}": schema must be a Standard Schema, such as one of Zod, or typed()`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#table = table;
    this.#schema = schema['~standard'];
    this.#fillsDefaults = schema !== ANY_RECORD;
    this.codec = {
      encode: (record) => this.encode(record),
      decode: (value) => this.withDefaults(this.#decode(value)),
    };
  }

  /** Returns the record to store for `input`. @throws DleError `DLE_INVALID_ARGUMENT` */
  check(input: unknown): Checked | Promise<Checked> {
    const result = this.#schema.validate(input);
    if (!isPending(result)) return this.#accept(result, input);
    return result.then((late) => this.#accept(late, input));
  }

  /**
   * Returns the record for a `put`, with the stored fields that the schema has dropped although the
   * program has left them as they were. They belong to a newer program.
   */
  afterPut({ record, input }: Checked, stored: Fields): Fields {
    return merged(record, input, stored, undefined);
  }

  /**
   * Like `afterPut`. A field that the program has left as it was also keeps its value if the schema
   * would change the stored record in that field. Otherwise the schema has derived it from others.
   */
  async afterUpdate(checked: Checked, stored: Fields): Promise<Fields> {
    const { record, input } = checked;
    if (this.#schema === ANY_RECORD['~standard'] || isDeepStrictEqual(record, input)) return record;
    const again = await Promise.try(() => this.#schema.validate(structuredClone(stored))).catch(
      () => undefined,
    );
    const isValid = again !== undefined && again.issues === undefined;
    return merged(record, input, stored, isValid ? (again.value as Fields) : undefined);
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_VALUE_TOO_LARGE` */
  encode(record: Fields): Uint8Array {
    let encoded: Uint8Array | string;
    try {
      encoded = this.#stored.encode(record);
    } catch (cause) {
      throw this.#invalid(messageOf(cause), cause);
    }
    return transientValueOf(encoded);
  }

  /** Returns the record as it is stored under the whole `key`. @throws DleError `DLE_FORMAT` */
  decode(key: string | Uint8Array, value: Uint8Array): Fields {
    try {
      return this.#decode(value);
    } catch (cause) {
      const message = `table "${this.#table}": "${Buffer.from(key)}" has no record: ${messageOf(cause)}`;
      throw new DleError('DLE_FORMAT', message, { cause });
    }
  }

  /** Returns undefined for a value that is no record. It has no entries, and can be replaced. */
  decodeIfRecord(value: Uint8Array): Fields | undefined {
    try {
      return this.#decode(value);
    } catch {
      return undefined;
    }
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

  /** Returns `record` with the defaults of those `fields` that it lacks, if there are any. */
  completed(record: Fields, fields: readonly string[]): Fields | undefined {
    const lacking = fields.filter((name) => !Object.hasOwn(record, name));
    if (lacking.length === 0) return undefined;
    const read = this.withDefaults({ ...record });
    const added = lacking.flatMap((name) => (read[name] === undefined ? [] : [[name, read[name]]]));
    return added.length === 0 ? undefined : { ...record, ...Object.fromEntries(added) };
  }

  #decode(value: Uint8Array): Fields {
    const record = this.#stored.decode(value as StoredBytes);
    if (isObject(record)) return record;
    throw new Error('the value is no object');
  }

  #accept(result: SchemaResult<unknown>, input: unknown): Checked {
    if (result.issues !== undefined) {
      throw this.#invalid(result.issues.map(describeIssue).join('; '), result.issues);
    }
    if (!isObject(result.value)) throw this.#invalid('it must be a plain object', undefined);
    return { record: this.#decode(this.encode(result.value)), input: { ...(input as Fields) } };
  }

  #invalid(why: string, cause: unknown): DleError {
    const message = `table "${this.#table}": the record is invalid: ${why}`;
    return new DleError('DLE_INVALID_ARGUMENT', message, { cause });
  }
}

/** `again`: what the schema makes of `stored`. Without it, only dropped fields are kept. */
function merged(record: Fields, input: Fields, stored: Fields, again: Fields | undefined): Fields {
  const result = { ...record };
  for (const name in stored) {
    const [next, given, old, twice] = [record[name], input[name], stored[name], again?.[name]];
    if (next === old) continue;
    if (isObject(next) && isObject(given) && isObject(old)) {
      result[name] = merged(next, given, old, isObject(twice) ? twice : undefined);
    } else if (isDeepStrictEqual(given, old)) {
      const isUnstable = again !== undefined && !isDeepStrictEqual(twice, old);
      if (isUnstable || (again === undefined && next === undefined)) result[name] = old;
    }
  }
  return result;
}

function messageOf(thrown: unknown): string {
  return Error.isError(thrown) ? thrown.message : String(thrown);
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
