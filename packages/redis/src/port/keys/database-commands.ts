import { DleError } from '@dle/common';
import { type Command, DATABASES } from '../../backend.js';
import { errorReply, NOT_AN_INTEGER } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { errorMessage, OK } from '../../protocol/replies.js';
import type { PortClient } from '../client.js';
import { type PortCommand, portCommand } from '../port-command.js';

const NO_DATABASE = errorMessage('ERR DB index is out of range');

export const DATABASE_COMMANDS: readonly PortCommand[] = [portCommand('select', 2, select)];

function select(words: Command, client: PortClient): Uint8Array {
  const database = parseInteger(words[1]!);
  if (Number.isNaN(database)) return NOT_AN_INTEGER;
  client.databaseRefusal = refusalOfDatabase(database, client);
  if (client.databaseRefusal === undefined) client.database = database;
  return client.databaseRefusal ?? OK;
}

/** Returns an error reply if the client cannot select `database`. */
export function refusalOfDatabase(database: number, { port }: PortClient): Uint8Array | undefined {
  if (database < 0 || database >= DATABASES) return NO_DATABASE;
  try {
    if (database > 0) port.backend.requireDatabases();
    return undefined;
  } catch (thrown) {
    return errorReply(DleError.from(thrown));
  }
}
