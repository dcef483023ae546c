import type { Connection } from './connection.js';
import { split } from './statements.js';

/**
 * The highest rowid. After it, SQLite chooses random rowids, or with AUTOINCREMENT reports a full
 * disk.
 */
export const LAST_ROWID: bigint = 2n ** 63n - 1n;

/** What the commands need to know about the tables of the application. */
export class Schema {
  readonly tables: readonly string[];
  /**
   * The query to run after each statement. It returns `changes`, `rowid`, and `isFull`, which says
   * whether a table has reached `LAST_ROWID`.
   */
  readonly afterStatement: string;
  readonly #indexed = new Set<string>();

  constructor(connection: Connection) {
    const tables = connection.query(
      `SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'shadow')
       AND name NOT IN ('sqlite_schema', 'dle_progress') ORDER BY name`,
    );
    this.tables = tables.map(({ name }) => String(name));
    const tests = tables.map(({ name, wr }) => {
      const column = name === 'sqlite_sequence' ? 'seq' : '_rowid_';
      const rows = `SELECT 1 FROM ${quoted(String(name))} WHERE ${column} = ${LAST_ROWID}`;
      return wr ? '' : `WHEN EXISTS (${rows}) THEN 1`;
    });
    this.afterStatement = `SELECT changes() AS changes, last_insert_rowid() AS rowid,
      CASE WHEN 0 THEN 0 ${tests.join(' ')} END AS isFull`;
    for (const { sql } of connection.query('SELECT sql FROM sqlite_schema WHERE sql NOT NULL')) {
      for (const { words } of split(String(sql))) this.note(words);
    }
  }

  /** Whether an index or a generated column calls the function. */
  isIndexed(name: string): boolean {
    return this.#indexed.has(name);
  }

  /** Records the functions that a statement uses in an index or a generated column. */
  note(words: readonly string[]): void {
    const isIndex = words[0] === 'create' && words.slice(1, 3).includes('index');
    if (!isIndex && words[1] !== 'table') return;
    /** The depth of parentheses within `AS (…)`. */
    let depth = 0;
    for (const [at, word] of words.entries()) {
      if (word === '(' && (depth > 0 || words[at - 1] === 'as')) depth++;
      else if (word === ')' && depth > 0) depth--;
      else if ((isIndex || depth > 0) && words[at + 1] === '(') this.#indexed.add(word);
    }
  }
}

export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
