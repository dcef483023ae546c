import { type Command, DATABASES } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { BAD_INTEGER, refusal } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { type KeyCommand, NO_KEYS, read } from './command.js';

const NO_DATABASE = refusal('DB index is out of range');
const NO_NUMBER = BAD_INTEGER;

/** @throws Refusal */
export function databaseIn(word: Uint8Array): number {
  const database = parseInteger(word);
  if (Number.isNaN(database)) throw NO_NUMBER;
  if (database < 0 || database >= DATABASES) throw NO_DATABASE;
  return database;
}

/** Runs `work` with another database selected, and then selects the previous one again. */
export function inDatabase<T>(keyspace: Keyspace, database: number, work: () => T): T {
  const own = keyspace.database;
  keyspace.database = database;
  try {
    return work();
  } finally {
    keyspace.database = own;
  }
}

/** Runs `SELECT` in a transaction or a script. The choice lasts for the rest of the step. */
function select(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  keyspace.database = databaseIn(words[1]!);
  return to.ok();
}

/** Outside a transaction, the port answers `SELECT` itself. */
export const SELECT_COMMAND: KeyCommand = read('select', 2, NO_KEYS, select);
