/**
 * Splits SQL into statements, finds their parameters, and refuses SQL whose result could differ
 * between replicas.
 */

import { refusal } from './result-codes.js';

export interface Statement {
  /** The text of the statement, with `?` for each parameter. */
  readonly sql: string;
  readonly parameters: readonly string[];
  /** Its tokens without comments. Names are in lower case, and have no quotes. */
  readonly words: readonly string[];
}

const NAME = String.raw`[\w$\u0080-\uffff]+`;
const BLANK = String.raw`[ \t\n\f\r]+|--[^\n]*|/\*.*?(?:\*/|$)`;
const QUOTED = ["'", '"', '`'].map((mark) => `(?:${mark}[^${mark}]*${mark})+`).join('|');
const TOKEN = new RegExp(String.raw`(${BLANK})|${QUOTED}|\[[^\]]*\]|[:@]?${NAME}|.`, 'gs');

const OF_COMMANDS = ['select', 'values', 'with', 'insert', 'replace', 'update', 'delete'];
const OF_MIGRATIONS = [...OF_COMMANDS, 'create', 'alter', 'drop', 'reindex'];
/** Functions and tables that describe one file, connection or build of SQLite. */
const LOCAL_FUNCTION =
  /^(total_changes|load_extension|fts5_source_id|sqlite_(version|source_id|offset|compileoption_\w+))$/;
const LOCAL_TABLE =
  /^(dle_progress|dle_migrations|dbstat|sqlite_(dbpage|stmt|memstat)|pragma_(?!table_x?info$)\w+)$/;

/** @throws Error with the code `SQLITE_ERROR` */
export function statementsOf(sql: string, isMigration: boolean): Statement[] {
  const statements = split(sql);
  if (statements.length === 0) throw refusal('there is no statement');
  const allowed = isMigration ? OF_MIGRATIONS : OF_COMMANDS;
  for (const { words, parameters } of statements) {
    if (!allowed.includes(words[0]!)) {
      const list = allowed.join(', ').toUpperCase();
      throw refusal(`a statement begins with one of ${list}, and not ${words[0]!.toUpperCase()}`);
    }
    if (words.includes('?')) throw refusal('a parameter needs a name, such as :id');
    if (isMigration && parameters.length > 0) throw refusal('a migration has no parameters');
    const local = words.find(
      (word, at) => LOCAL_TABLE.test(word) || (words[at + 1] === '(' && LOCAL_FUNCTION.test(word)),
    );
    if (local !== undefined) throw refusal(`${local} is not the same in all replicas`);
  }
  return statements;
}

export function split(text: string): Statement[] {
  const statements: Statement[] = [];
  let [sql, parameters, words] = ['', [] as string[], [] as string[]];
  const end = (): void => {
    if (words.length > 0) statements.push({ sql, parameters, words });
    [sql, parameters, words] = ['', [], []];
  };
  for (const [token, blank] of text.matchAll(TOKEN)) {
    if (blank !== undefined) sql += words.length > 0 ? blank : '';
    else if (token === ';' && !isInTrigger(words)) end();
    else if (token.length > 1 && /^[:@$]/.test(token)) {
      sql += '?';
      parameters.push(token.slice(1));
      words.push(token);
    } else {
      sql += token;
      words.push(token[0] === "'" ? token : token.replace(/^["`[]|["`\]]$/g, '').toLowerCase());
    }
  }
  end();
  return statements;
}

/**
 * Whether the tokens so far end inside a `CREATE TRIGGER`. Its body has semicolons, and ends with
 * `; END`.
 */
function isInTrigger(words: readonly string[]): boolean {
  const kind = words[1] === 'temp' || words[1] === 'temporary' ? words[2] : words[1];
  const isTrigger = words[0] === 'create' && kind === 'trigger';
  return isTrigger && !(words.at(-1) === 'end' && words.at(-2) === ';');
}
