import { createReadStream, createWriteStream, readdirSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { checkOptions, DleError, isDleError } from '@dle/common';
import { originOf } from '../layout.js';
import { ADAPTER, type Adapter, type StateMachine } from '../machine.js';
import { messageOf } from '../replica-errors.js';
import { Connection, type DatabaseClass } from './connection.js';
import { isAnswer } from './result-codes.js';
import { checkedStatements, type Logged, Migration, sqlCodec } from './sql-codec.js';
import { type SqlResult, SqlRunner } from './sql-runner.js';
import { split } from './statements.js';

export type { SqlResult };

/** Options of `sqliteMachine`. */
export interface SqliteOptions<Database, Name extends string> {
  /** `Database` of `better-sqlite3`, or `DatabaseSync` of `node:sqlite`. */
  readonly Database: DatabaseClass<Database>;
  /** Each replica needs a file of its own. */
  readonly file: string;
  /** SQL by number, from 1 on. Each runs once for all replicas, and must then stay as it is. */
  readonly migrations: Readonly<Record<number, string>>;
  /** SQL by name: one statement or several, with parameters such as `:id`. */
  readonly commands: Readonly<Record<Name, string>>;
}

/** The name of a command, and the values of its parameters. */
export type SqlCommand<Name extends string = string> = readonly [name: Name, parameters?: object];

/** The state machine that `sqliteMachine` returns. */
export interface SqliteMachine<Database, Name extends string = string>
  extends StateMachine<SqlCommand<Name>, SqlResult>,
    Disposable {
  /** A connection for your queries. It cannot write. */
  readonly db: Database;
  /** Closes the file. Close the replica first. Idempotent. */
  close(): void;
}

const OPTIONS = { Database: true, file: true, migrations: true, commands: true } as const;
/** The temporary files of snapshots are named after the database file, followed by this. */
const SCRATCH = '.dle-snapshot-';
const CHUNK_BYTES: number = 1024 * 1024;

/**
 * Opens a SQLite file as a machine for `client.replicate`.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT` and the errors of the driver
 */
export function sqliteMachine<Database, Name extends string>(
  options: SqliteOptions<Database, Name>,
): SqliteMachine<Database, Name> {
  checkOptions(options, OPTIONS, 'sqliteMachine');
  const { Database, file: given, commands } = options ?? {};
  if (typeof Database !== 'function') {
    throw invalid('Database must be the class of better-sqlite3, or DatabaseSync of node:sqlite');
  }
  if (typeof given !== 'string' || given === '' || given === ':memory:') {
    throw invalid('file must be the path of a file');
  }
  if (typeof commands !== 'object' || commands === null)
    throw invalid('commands must be an object');
  const file = resolve(given);
  const migrations = migrationsOf(options.migrations);
  const codec = sqlCodec(commands);
  const connections: Connection[] = [];
  const open = (path: string): Connection<Database> => {
    const connection = new Connection(Database, path);
    connections.push(connection);
    return connection;
  };
  const close = (): void => {
    for (const connection of connections.splice(0).reverse()) connection.close();
  };
  try {
    const plain = open(':memory:');
    const runner = new SqlRunner(open(file), plain);
    const reader = open(file);
    reader.exec('PRAGMA query_only = ON');
    removeAll(file + SCRATCH);
    const start: Adapter['start'] = (replica) => migrate(runner, migrations, replica);
    const adapter: Adapter = { codec, start, read: () => runner.content() };
    const machine = { ...membersOf(runner, Database, file), [ADAPTER]: adapter };
    return { ...machine, db: reader.database, close, [Symbol.dispose]: close };
  } catch (thrown) {
    close();
    throw thrown;
  }
}

function membersOf(
  runner: SqlRunner,
  Database: DatabaseClass<unknown>,
  file: string,
): StateMachine<SqlCommand, SqlResult> {
  let scratches = 0;
  const newScratch = (): string => `${file}${SCRATCH}${++scratches}.db`;
  return {
    // The codec has turned the command into its SQL.
    apply: (command, context) => runner.apply(command as unknown as Logged, context) as SqlResult,
    applied: runner.applied,
    transaction(applied, run) {
      // Store the origin before the first command, so that the file cannot be used with another
      // cluster afterwards.
      if (runner.applied === undefined) runner.storeApplied(originOf(applied));
      run();
      runner.storeApplied(applied);
    },
    isFatal: (error) => !isAnswer(error),
    async *snapshot({ resume }) {
      const scratch = newScratch();
      try {
        await withConnection(Database, file, (source) => {
          // Begin a read transaction. It does not see later commands, so the replica can resume.
          source.exec('BEGIN; SELECT * FROM dle_progress');
          resume();
          return source.copyTo(scratch);
        });
        yield* createReadStream(scratch, { highWaterMark: CHUNK_BYTES });
      } finally {
        removeAll(scratch);
      }
    },
    async restoreChunks(chunks) {
      const scratch = newScratch();
      try {
        await pipeline(chunks, createWriteStream(scratch));
        await withConnection(Database, scratch, (source) => {
          // Clear `applied`, which may name the cluster from before a backup. If the process
          // crashes before the new value is stored, the replica restores again.
          source.exec('UPDATE dle_progress SET applied = NULL');
          return source.copyTo(file);
        });
        runner.load();
      } finally {
        removeAll(scratch);
      }
    },
  };
}

/** Submits the migrations that have not run, and makes sure that the others were the same. */
async function migrate(
  runner: SqlRunner,
  migrations: readonly Migration[],
  replica: Parameters<Adapter['start']>[0],
): Promise<void> {
  for (const migration of migrations) {
    const { number, sql } = migration;
    if (runner.migration(number) === undefined) {
      try {
        await replica.submit(migration);
      } catch (cause) {
        if (isDleError(cause, 'DLE_RESULT_LOST')) await replica.sync();
        const why = `migration ${number} has failed, and changed nothing: ${messageOf(cause)}`;
        const error = isDleError(cause) ? cause : invalid(why, cause);
        if (runner.migration(number) === undefined) throw error;
      }
    }
    const ran = runner.migration(number)!;
    if (wordsOf(ran) !== wordsOf(sql)) {
      throw invalid(`migration ${number} has run with other SQL. Add a new one, and keep: ${ran}`);
    }
  }
}

function wordsOf(sql: string): string {
  return JSON.stringify(split(sql).map(({ words }) => words));
}

function migrationsOf(given: Readonly<Record<number, string>>): Migration[] {
  const entries = Object.entries(given ?? {});
  if (entries.length === 0 || entries.some(([number], at) => number !== `${at + 1}`)) {
    throw invalid("migrations must have the numbers from 1 on, as in { 1: 'CREATE TABLE …' }");
  }
  return entries.map(([number, sql]) => {
    checkedStatements(`migration ${number}`, sql, true);
    return new Migration(Number(number), sql);
  });
}

async function withConnection(
  Database: DatabaseClass<unknown>,
  file: string,
  work: (connection: Connection) => Promise<void>,
): Promise<void> {
  const connection = new Connection(Database, file);
  try {
    await work(connection);
  } finally {
    connection.close();
  }
}

/**
 * Removes all files whose paths begin with `start`. SQLite keeps several files beside a database.
 */
function removeAll(start: string): void {
  const folder = dirname(start);
  for (const name of readdirSync(folder)) {
    if (name.startsWith(basename(start))) rmSync(join(folder, name), { force: true });
  }
}

function invalid(message: string, cause?: unknown): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', `sqliteMachine: ${message}`, { cause });
}
