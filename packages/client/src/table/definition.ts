/** The stored definition of a table, and the keys that follow from it. */
import { checkOptions, DleError, toBytes, toText } from '@dle/common';
import { MAX_OWNED_KEY_BYTES } from '@dle/protocol/internal';
import { transientKeyOf } from '../base/bytes.js';
import type { Fields } from './records.js';
import { encodePart, refuse } from './tuples.js';
import type { TableDefinition } from './types.js';

export const TABLES = 'table/';
/** This tells a definition from another value under its key. */
export const DEFINITION_START = '{"format":';
const FORMAT = 1;
const MAX_NAME_LENGTH = 200;

/** An index takes writes while it is `building`, and also reads once it is `ready`. */
export type IndexState = 'building' | 'ready' | 'dropping';

export interface IndexDefinition {
  readonly name: string;
  readonly fields: readonly string[];
  readonly isUnique: boolean;
  readonly state: IndexState;
}

export interface Definition {
  readonly key: readonly string[];
  readonly indexes: readonly IndexDefinition[];
}

export type GivenDefinition = TableDefinition<
  unknown,
  unknown,
  readonly string[],
  Readonly<Record<string, readonly string[]>>,
  Readonly<Record<string, readonly string[]>>
>;

/** The keys of one table. */
export class TableKeys {
  readonly name: string;
  readonly start: string;
  readonly definition: string;
  readonly records: string;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(name: string) {
    this.name = checkName(name, 'a table');
    this.start = `${TABLES}${name}/`;
    this.definition = `${this.start}definition`;
    this.records = `${this.start}record/`;
  }

  entries(index: string): string {
    return `${this.start}by/${index}/`;
  }

  progress(index: string): string {
    return `${this.start}build/${index}`;
  }

  /**
   * Returns the bytes of a key that may get a time to live. `what` names it in the error.
   *
   * @throws DleError `DLE_KEY_TOO_LARGE`
   */
  bytesOf(key: string, what: string): Uint8Array {
    if (fits(key)) return transientKeyOf(key);
    const message = `table "${this.name}": ${what} takes more than ${MAX_OWNED_KEY_BYTES} bytes: shorten its fields`;
    throw new DleError('DLE_KEY_TOO_LARGE', message);
  }

  /** Returns the encoded key of a record. @throws DleError `DLE_INVALID_ARGUMENT` */
  keyIn(record: Fields, fields: readonly string[]): string {
    let text = '';
    for (const name of fields) text += this.#partIn(record, name, undefined);
    return text;
  }

  /**
   * Returns the key of the entry that a record has in an index, or undefined if it lacks a field.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`
   */
  entryOf(record: Fields, index: IndexDefinition, key: readonly string[]): string | undefined {
    let text = this.entries(index.name);
    for (const name of index.fields) {
      if (!Object.hasOwn(record, name) || record[name] === undefined) return undefined;
      text += this.#partIn(record, name, index);
    }
    if (isExclusive(record, index)) return text;
    for (const name of key) if (!index.fields.includes(name)) text += encodePart(record[name]);
    return text;
  }

  /** Like `entryOf`, for a stored record. One that does not fit into the index has no entry. */
  storedEntryOf(
    record: Fields,
    index: IndexDefinition,
    key: readonly string[],
  ): string | undefined {
    try {
      const entry = this.entryOf(record, index, key);
      return entry !== undefined && fits(entry) ? entry : undefined;
    } catch {
      return undefined;
    }
  }

  #partIn(record: Fields, name: string, index: IndexDefinition | undefined): string {
    const part = encodePart(record[name]);
    if (part !== undefined) return part;
    const owner = index === undefined ? 'the key' : `the index "${index.name}"`;
    return refuse(record[name], `table "${this.name}": the field "${name}" of ${owner}`);
  }
}

/** Whether no other record can have the entry of this one. */
export function isExclusive(record: Fields, { isUnique, fields }: IndexDefinition): boolean {
  return isUnique && !fields.some((name) => record[name] === null);
}

function fits(key: string): boolean {
  return key.length * 3 <= MAX_OWNED_KEY_BYTES || Buffer.byteLength(key) <= MAX_OWNED_KEY_BYTES;
}

/** Returns the definition that a program gives. @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkDefinition(table: string, given: GivenDefinition): Definition {
  checkOptions(given, { schema: true, key: true, indexes: true, unique: true }, 'table');
  const fieldsOf = (fields: readonly string[], what: string): readonly string[] => {
    const isList = Array.isArray(fields) && fields.every((name) => typeof name === 'string');
    if (isList && fields.length > 0 && new Set(fields).size === fields.length) return [...fields];
    const message = `table "${table}": ${what} must be a list of different fields, such as ['id']`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  };
  const key = fieldsOf(given?.key, 'key');
  const indexes = [given.indexes, given.unique].flatMap((lists = {}, kind) =>
    Object.entries(lists).map(([name, fields]): IndexDefinition => {
      checkName(name, 'an index');
      const isUnique = kind === 1;
      return { name, fields: fieldsOf(fields, `the index "${name}"`), isUnique, state: 'building' };
    }),
  );
  const twice = indexes.find(({ name }, at) => indexes.findIndex((one) => one.name === name) < at);
  if (twice === undefined) return { key, indexes };
  const message = `table "${table}": "${twice.name}" is in both indexes and unique: remove one`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function checkName(name: string, what: string): string {
  const isText = typeof name === 'string' && name.isWellFormed();
  if (isText && name !== '' && name.length <= MAX_NAME_LENGTH && !name.includes('/')) return name;
  const message = `the name of ${what} must be text without a slash, of at most ${MAX_NAME_LENGTH} characters`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

export function isSameList(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((name, at) => name === other[at]);
}

export function isSameIndex(one: IndexDefinition, other: IndexDefinition): boolean {
  return one.isUnique === other.isUnique && isSameList(one.fields, other.fields);
}

/** Returns `definition` with another state of one index, or without that index. */
export function withState(
  { key, indexes }: Definition,
  name: string,
  state: IndexState | undefined,
): Definition {
  const changed = (one: IndexDefinition) => (state === undefined ? [] : { ...one, state });
  return { key, indexes: indexes.flatMap((one) => (one.name === name ? changed(one) : one)) };
}

export function encodeDefinition({ key, indexes }: Definition): Uint8Array {
  return toBytes(JSON.stringify({ format: FORMAT, key, indexes }));
}

/** @throws DleError `DLE_FORMAT` */
export function decodeDefinition({ definition }: TableKeys, value: Uint8Array): Definition {
  let parsed: (Definition & { readonly format?: number }) | undefined;
  try {
    parsed = JSON.parse(toText(value) ?? '');
  } catch {
    // Reported below.
  }
  if (parsed?.format === FORMAT) return parsed;
  const advice =
    typeof parsed?.format === 'number' ? 'upgrade dle' : 'choose another name for the table';
  const message = `the key ${definition} holds no definition that this release can read: ${advice}`;
  throw new DleError('DLE_FORMAT', message);
}
