/** The types that follow from the definition of a table. */
import type { DELETE_KEY } from '@dle/common';

/** A value that can be a part of a key, or of an index. */
export type KeyPart = string | number | bigint | boolean | Date | null;

/** The values of the fields of a key or an index, in their order. */
export type Tuple = readonly unknown[];

/** What a table needs of a Standard Schema, such as those of Zod, Valibot and ArkType. */
export interface Schema<Input = unknown, Row = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Row> | Promise<SchemaResult<Row>>;
    readonly types?: { readonly input: Input; readonly output: Row } | undefined;
  };
}

export type SchemaResult<Row> =
  | { readonly value: Row; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The fields of `Row` that a key or an index can name. */
type KeyField<Row> = {
  [Name in FieldName<Row>]: unknown extends FieldType<Row, Name>
    ? Name
    : FieldType<Row, Name> extends KeyPart | undefined
      ? Name
      : never;
}[FieldName<Row>];

/** These two also cover the fields of only some members of a union. */
type FieldName<Row> = Row extends unknown ? keyof Row & string : never;
type FieldType<Row, Name> = Row extends unknown ? Row[Name & keyof Row] : never;

export type FieldList<Row> = readonly KeyField<Row>[];
export type FieldLists<Row> = Readonly<Record<string, FieldList<Row>>>;

/** The definition of a table. */
export interface TableDefinition<Input, Row, Key, Indexes, Unique> {
  /** Checks each record that is written, and gives the types. Default: any object is a record. */
  readonly schema?: Schema<Input, Row> | undefined;
  /** The fields that identify a record, and sort the table. */
  readonly key: Key;
  /** The fields of each index, by its name. */
  readonly indexes?: Indexes | undefined;
  /** Indexes in which no two records have the same values, unless one of these is `null`. */
  readonly unique?: Unique | undefined;
}

export type TupleOf<Row, Fields> = {
  readonly [At in keyof Fields]: Exclude<FieldType<Row, Fields[At]>, undefined>;
} extends infer Values extends Tuple
  ? Values
  : never;

/** A whole key. A key of one field can also be the value alone. */
export type KeyOf<Key extends Tuple> =
  Key | (Key extends readonly [infer Only] ? Only : number extends Key['length'] ? KeyPart : never);

/** The first values of `Key`. */
export type Prefix<Key extends Tuple> = number extends Key['length']
  ? Key
  : Key extends readonly [...infer First, unknown]
    ? Key | Prefix<Readonly<First>>
    : readonly [];

/** The type of the field behind a prefix. */
export type Next<Key extends Tuple, First extends Tuple> = number extends Key['length']
  ? KeyPart
  : Key[First['length'] & keyof Key];

/** Limits the field behind a prefix. Only values of the type of a bound lie within it. */
export interface Bounds<Value> {
  readonly gt?: Value | undefined;
  readonly gte?: Value | undefined;
  readonly lt?: Value | undefined;
  readonly lte?: Value | undefined;
}

/** The new record, or `DELETE_KEY`. */
export type Changed<Input> = Input | typeof DELETE_KEY;

/** Refuses a function whose result has an unknown field. TypeScript itself allows one there. */
export type OnlyFields<Change, Known> = Change extends (record: never) => infer Result
  ? [Exclude<FieldName<Exclude<Awaited<Result>, symbol>>, FieldName<Known>>] extends [never]
    ? unknown
    : { readonly unknownField: Exclude<FieldName<Awaited<Result>>, FieldName<Known>> }
  : never;

/** The time to live of a record or a key in a transaction. */
export interface TtlOptions {
  /**
   * A number of milliseconds, `'keep'` or `'unlimited'`. Default: `'keep'` in `update`, otherwise
   * `'unlimited'`.
   */
  readonly ttlMs?: number | 'keep' | 'unlimited' | undefined;
}
