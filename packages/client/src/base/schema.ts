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

/** The schema of a table that takes any record. */
export const ANY_RECORD: Schema = { '~standard': { validate: (value) => ({ value }) } };

/** Returns a schema for a table that only gives the type `Row`, and checks nothing. */
export function typed<Row extends object>(): Schema<Row> {
  return ANY_RECORD as Schema<Row>;
}
