import { createRequire } from 'node:module';
import { join } from 'node:path';

/** The part of `node:sqlite` that is used. The types of the oldest supported Node lack it. */
interface Database {
  exec(sql: string): void;
  prepare<Row>(sql: string): {
    get(...values: unknown[]): Row;
    all(...values: unknown[]): Row[];
    run(...values: unknown[]): unknown;
  };
  close(): void;
}

/** Opens SQLite with the fastest settings that flush each commit. */
export function openSqlite(directory: string): Database {
  const { DatabaseSync } = createRequire(import.meta.url)('node:sqlite');
  const database: Database = new DatabaseSync(join(directory, 'data.sqlite'));
  database.exec(
    'pragma journal_mode = wal; pragma synchronous = full; pragma mmap_size = 2000000000',
  );
  return database;
}
