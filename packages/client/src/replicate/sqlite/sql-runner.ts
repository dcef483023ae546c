import { DleError } from '@dle/common';
import { ANSWER_UNKNOWN, type CommandContext } from '../machine.js';
import { messageOf } from '../replica-errors.js';
import type { Connection, Row, Stored } from './connection.js';
import { SharedFunctions } from './functions.js';
import { isAnswer, refusal } from './result-codes.js';
import { LAST_ROWID, quoted, Schema } from './schema.js';
import { type Logged, parametersOf } from './sql-codec.js';
import { type Statement, statementsOf } from './statements.js';

/** What a command has done. An integer is a number, or a bigint if it is too large for one. */
export interface SqlResult {
  /** The rows of the last statement. */
  readonly rows: Record<string, null | number | bigint | string | Uint8Array>[];
  /** How many rows the last `INSERT`, `UPDATE` or `DELETE` has changed. */
  readonly changes: number;
  /** The rowid of the last row that the command has inserted, or 0. */
  readonly lastInsertRowid: number | bigint;
}

/** Identifies a command by its revision, and its number within that revision. */
type Position = readonly [revision: number, number: number];

const OWN_TABLES = `
  CREATE TABLE dle_progress (id INTEGER PRIMARY KEY, applied TEXT, revision INT, number INT);
  CREATE TABLE dle_migrations (number INTEGER PRIMARY KEY, sql TEXT);
  INSERT INTO dle_progress VALUES (0, NULL, 0, 0)`;
const CACHED_COMMANDS = 1_000;

/**
 * Runs each command in a transaction of its own. A savepoint would not do: only a commit checks
 * deferred foreign keys, and `ON CONFLICT ROLLBACK` would undo the commands before.
 */
export class SqlRunner {
  readonly #writer: Connection;
  readonly #functions: SharedFunctions;
  readonly #commands = new Map<string, { statements: Statement[]; names: string[] }>();
  #schema!: Schema;
  #applied: string | undefined;
  /** The last command that has changed the file. After a crash, it may come after `applied`. */
  #stored!: Position;
  #current!: Position;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(writer: Connection, plain: Connection) {
    this.#writer = writer;
    this.#functions = new SharedFunctions(writer, plain, (name) => this.#schema.isIndexed(name));
    const names = writer.query('SELECT name FROM sqlite_schema').map(({ name }) => name);
    if (names.length > 0 && !names.includes('dle_progress')) {
      const message =
        'sqliteMachine: the file has tables that other replicas lack: begin with a new file, and ' +
        'submit the data';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    // `synchronous = NORMAL` is enough: the cluster still has any commands that a power failure
    // loses.
    writer.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA foreign_keys = ON');
    if (names.length === 0) writer.exec(`BEGIN; ${OWN_TABLES}; COMMIT`);
    this.load();
  }

  get applied(): string | undefined {
    return this.#applied;
  }

  /** Reads the progress and the schema from the file, at the start and after a restore. */
  load(): void {
    const { applied, revision, number } = this.#writer.query('SELECT * FROM dle_progress')[0]!;
    this.#applied = (applied as string | null) ?? undefined;
    this.#stored = [Number(revision), Number(number)];
    this.#current = [0, 0];
    this.#readSchema();
  }

  storeApplied(applied: string): void {
    this.#writer.query('UPDATE dle_progress SET applied = ?', applied);
    this.#applied = applied;
  }

  /** Returns the SQL of the migration with this number, if it has run. */
  migration(number: number): string | undefined {
    const [row] = this.#writer.query('SELECT sql FROM dle_migrations WHERE number = ?', number);
    return row?.sql as string | undefined;
  }

  /** Returns the rows of all tables. */
  content(): Record<string, Row[]> {
    const rowsOf = (name: string): Row[] => this.#writer.query(`SELECT * FROM ${quoted(name)}`);
    return Object.fromEntries(this.#schema.tables.map((name) => [name, rowsOf(name)]));
  }

  apply([kind, sql, values]: Logged, { revision, now }: CommandContext): unknown {
    const number = revision === this.#current[0] ? this.#current[1] + 1 : 1;
    this.#current = [revision, number];
    if ((revision - this.#stored[0] || number - this.#stored[1]) <= 0) return ANSWER_UNKNOWN;
    this.#functions.begin(now, `${revision}/${number}/${now}`);
    return kind === 0 ? this.#command(sql, values) : this.#migrate(kind, sql);
  }

  #command(sql: string, values: readonly Stored[]): SqlResult {
    let command = this.#commands.get(sql);
    if (command === undefined) {
      if (this.#commands.size >= CACHED_COMMANDS) this.#commands.clear();
      const statements = statementsOf(sql, false);
      command = { statements, names: parametersOf(statements) };
      this.#commands.set(sql, command);
    }
    const { statements, names } = command;
    return this.#atomically(() => {
      let [rows, state] = [[] as Row[], {} as Row];
      for (const { sql, parameters } of statements) {
        const bound = parameters.map((name) => boundOf(values[names.indexOf(name)] ?? null));
        rows = this.#writer.query(sql, ...bound);
        state = this.#checkRowids();
      }
      const lastInsertRowid = shownOf(state.rowid!) as number | bigint;
      return { rows: rows.map(shownRowOf), changes: Number(state.changes), lastInsertRowid };
    });
  }

  #migrate(number: number, sql: string): void {
    const writer = this.#writer;
    // Replicas that start together all submit the same migration. Only the first one runs.
    if (this.migration(number) !== undefined) return;
    const statements = statementsOf(sql, true);
    // Turn foreign keys off, so that a migration can rebuild a table. Otherwise dropping the old
    // one would delete the rows that refer to it.
    writer.exec('PRAGMA foreign_keys = OFF');
    try {
      this.#atomically(() => {
        for (const statement of statements) {
          this.#schema.note(statement.words);
          writer.exec(statement.sql);
          this.#readSchema();
          this.#checkRowids();
        }
        if (writer.query('SELECT 1 FROM sqlite_temp_schema').length > 0) {
          throw refusal('a migration must drop what it has created as TEMP');
        }
        const [broken] = writer.query('SELECT "table" FROM pragma_foreign_key_check LIMIT 1');
        if (broken !== undefined) {
          const message = `FOREIGN KEY constraint failed in ${broken.table}`;
          throw refusal(message, 'SQLITE_CONSTRAINT_FOREIGNKEY');
        }
        writer.query('INSERT INTO dle_migrations VALUES (?, ?)', number, sql);
      });
    } finally {
      writer.exec('PRAGMA foreign_keys = ON');
      this.#readSchema();
    }
  }

  #atomically<Result>(change: () => Result): Result {
    const writer = this.#writer;
    try {
      this.#begin();
      const result = change();
      writer.query('COMMIT');
      this.#stored = this.#current;
      return result;
    } catch (error) {
      try {
        writer.query('ROLLBACK');
      } catch (failure) {
        // SQLite may have rolled back by itself.
        if (isAnswer(error) && !isAnswer(failure)) throw failure;
      }
      throw error;
    }
  }

  /**
   * Begins the transaction of a command. It also resets `last_insert_rowid()` and `changes()` to 0,
   * because they would otherwise depend on the history of the connection.
   */
  #begin(): void {
    const writer = this.#writer;
    let rows: Row[];
    try {
      writer.query('BEGIN IMMEDIATE');
      rows = writer.query('SELECT revision, number FROM dle_progress');
      writer.query(
        'REPLACE INTO dle_progress VALUES (0, ?, ?, ?)',
        this.#applied ?? null,
        ...this.#current,
      );
      writer.query('DELETE FROM dle_progress WHERE 0');
    } catch (cause) {
      // Wrap the error, so that it does not count as the answer of the command, whatever its code
      // is.
      throw new Error(`the file takes no command: ${messageOf(cause)}`, { cause });
    }
    const [revision, number] = this.#stored;
    if (Number(rows[0]?.revision) !== revision || Number(rows[0]?.number) !== number) {
      throw new Error('another replica has changed the file: give each replica a file of its own');
    }
  }

  #checkRowids(): Row {
    const state = this.#writer.query(this.#schema.afterStatement)[0]!;
    if (!state.isFull) return state;
    throw refusal(`a rowid must be less than ${LAST_ROWID}`, 'SQLITE_CONSTRAINT_ROWID');
  }

  #readSchema(): void {
    this.#writer.forgetQueries();
    this.#schema = new Schema(this.#writer);
  }
}

/**
 * Turns an integer into a bigint. The drivers bind a number as a real, so a text column would get
 * `1.0`.
 */
function boundOf(value: Stored): Stored {
  return Number.isSafeInteger(value) ? BigInt(value as number) : value;
}

function shownOf(value: Stored): Stored {
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

function shownRowOf(row: Row): Row {
  return Object.fromEntries(Object.entries(row).map(([name, value]) => [name, shownOf(value)]));
}
