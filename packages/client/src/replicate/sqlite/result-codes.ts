/**
 * Distinguishes the errors of SQLite that are the same in every replica, and so are the answer of a
 * command, from those that depend on one disk or process.
 */

/** All primary result codes of SQLite that are errors, from 1 on, and whether they are answers. */
const CODES: readonly (readonly [name: string, isAnswer: boolean])[] = [
  ['ERROR', true], // syntax, an unknown column, malformed JSON, an overflow of integers
  ['INTERNAL', false],
  ['PERM', false],
  ['ABORT', true], // a rollback has ended the statement
  ['BUSY', false],
  ['LOCKED', true], // a conflict within the connection, which runs nothing but commands
  ['NOMEM', false],
  ['READONLY', false],
  ['INTERRUPT', false],
  ['IOERR', false],
  ['CORRUPT', false],
  ['NOTFOUND', false],
  ['FULL', false], // also when AUTOINCREMENT runs out, which `Schema` prevents
  ['CANTOPEN', false],
  ['PROTOCOL', false],
  ['EMPTY', false],
  ['SCHEMA', false], // another connection keeps changing the schema
  ['TOOBIG', true],
  ['CONSTRAINT', true],
  ['MISMATCH', true], // text for an integer key, or for LIMIT
  ['MISUSE', false],
  ['NOLFS', false],
  ['AUTH', true],
  ['FORMAT', false],
  ['RANGE', true],
  ['NOTADB', false],
];

/** The extended codes that are classified differently from their primary code. */
const EXCEPTIONS: readonly (readonly [name: string, number: number, isAnswer: boolean])[] = [
  ['CORRUPT_VTAB', 267, true], // a full-text index was told to delete what it does not have
  ['LOCKED_SHAREDCACHE', 262, false],
];

/** Whether every replica that runs the same SQL on the same data gets this error. */
export function isAnswer(error: unknown): boolean {
  // `node:sqlite` gives the number, and `better-sqlite3` the name.
  const { code, errcode } = Object(error) as { code?: unknown; errcode?: unknown };
  const exception = EXCEPTIONS.find(([name, at]) => errcode === at || code === `SQLITE_${name}`);
  if (exception !== undefined) return exception[2];
  if (typeof errcode === 'number') return CODES[(errcode & 0xff) - 1]?.[1] ?? false;
  const primary = /^SQLITE_([A-Z]+)/.exec(String(code))?.[1];
  return CODES.find(([name]) => name === primary)?.[1] ?? false;
}

/** Returns an error that looks like one of SQLite, and so becomes the answer of the command. */
export function refusal(message: string, code = 'SQLITE_ERROR'): Error {
  return Object.assign(new Error(message), { code });
}
