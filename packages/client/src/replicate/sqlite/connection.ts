/** Hides the differences between `better-sqlite3` and `node:sqlite`. */

/** `Database` of `better-sqlite3`, or `DatabaseSync` of `node:sqlite`. */
export type DatabaseClass<Database> = new (file: string) => Database;

/** A value in SQLite. An integer is a bigint, and a number is a real. */
export type Stored = null | bigint | number | string | Uint8Array;
export type Row = Record<string, Stored>;
type Query = (...values: Stored[]) => Row[];

interface Driver {
  exec(sql: string): unknown;
  prepare(sql: string): DriverStatement;
  function(name: string, options: object, call: (...values: Stored[]) => Stored): unknown;
  backup?(file: string): Promise<unknown>;
  close(): unknown;
}

interface DriverStatement {
  /** In `better-sqlite3`: whether the statement returns rows. */
  readonly reader?: boolean;
  safeIntegers?(isOn: boolean): unknown;
  setReadBigInts?(isOn: boolean): unknown;
  all(...values: Stored[]): Row[];
  run(...values: Stored[]): unknown;
}

const CACHED_QUERIES = 1_000;
/** How long a statement waits for a lock of another process, in milliseconds. */
const BUSY_MS = 5_000;

export class Connection<Database = unknown> {
  readonly database: Database;
  readonly #driver: Driver;
  readonly #queries = new Map<string, Query>();

  constructor(Database: DatabaseClass<Database>, file: string) {
    this.database = new Database(file);
    this.#driver = this.database as Driver;
    this.exec(`PRAGMA busy_timeout = ${BUSY_MS}`);
  }

  exec(sql: string): void {
    this.#driver.exec(sql);
  }

  /** Runs one statement, and keeps it prepared. */
  query(sql: string, ...values: Stored[]): Row[] {
    let query = this.#queries.get(sql);
    if (query === undefined) {
      if (this.#queries.size >= CACHED_QUERIES) this.forgetQueries();
      query = this.#prepare(sql);
      this.#queries.set(sql, query);
    }
    return query(...values);
  }

  /**
   * Drops the prepared statements. After a change of the schema, a driver may keep the old column
   * names in them.
   */
  forgetQueries(): void {
    this.#queries.clear();
  }

  /**
   * Defines an SQL function, or replaces a built-in one. Only a pure function can be used in an
   * index.
   */
  define(name: string, isPure: boolean, call: (...values: Stored[]) => Stored): void {
    const integers = { safeIntegers: true, useBigIntArguments: true };
    this.#driver.function(name, { ...integers, varargs: true, deterministic: isPure }, call);
  }

  /** Copies the database over `file` in one transaction. The event loop keeps running meanwhile. */
  async copyTo(file: string): Promise<void> {
    const driver = this.#driver;
    if (driver.backup !== undefined) await driver.backup(file);
    else await process.getBuiltinModule('node:sqlite').backup(driver as never, file);
  }

  close(): void {
    this.#driver.close();
  }

  #prepare(sql: string): Query {
    const statement = this.#driver.prepare(sql);
    statement.safeIntegers?.(true);
    statement.setReadBigInts?.(true);
    if (statement.reader !== false) return (...values) => statement.all(...values);
    return (...values) => {
      statement.run(...values);
      return [];
    };
  }
}
