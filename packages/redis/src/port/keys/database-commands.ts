import { type Command, DATABASES } from '../../backend.js';
import { NOT_AN_INTEGER } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { errorMessage, OK } from '../../protocol/replies.js';
import type { PortClient } from '../client.js';
import { type PortCommand, portCommand } from '../port-command.js';

const NO_DATABASE = errorMessage('ERR DB index is out of range');

export const DATABASE_COMMANDS: readonly PortCommand[] = [portCommand('select', 2, select)];

function select(words: Command, client: PortClient): Uint8Array {
  const database = parseInteger(words[1]!);
  if (Number.isNaN(database)) return NOT_AN_INTEGER;
  client.databaseRefusal = refusalOfDatabase(database);
  if (client.databaseRefusal === undefined) client.database = database;
  return client.databaseRefusal ?? OK;
}

/** Returns an error reply if there is no such database. */
export function refusalOfDatabase(database: number): Uint8Array | undefined {
  return database < 0 || database >= DATABASES ? NO_DATABASE : undefined;
}
