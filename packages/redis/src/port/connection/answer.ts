import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { hasArity } from '../../commands/command.js';
import { commandAdvice, MAX_COMMAND_BYTES } from '../../protocol/command-limit.js';
import {
  errorReply,
  TOO_LONG,
  unknownCommand,
  unknownSubcommand,
  wrongArity,
} from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { errorMessage, QUEUED } from '../../protocol/replies.js';
import { Dropped } from '../../protocol/request-parser.js';
import { isWord } from '../../protocol/words.js';
import { answerAtPort } from '../admin/port-subcommands.js';
import { type Answer, isStep, type PortWork, workOf } from '../answers.js';
import { type PortClient, stepOf } from '../client.js';
import { block } from '../keys/blocking.js';
import { refusalOfDatabase } from '../keys/database-commands.js';
import { withCursor, withPosition } from '../keys/scan-positions.js';
import {
  type AnyCommand,
  BEFORE_KEYS,
  helpFor,
  isKeyCommand,
  NO_AUTH,
  NOT_IN_TRANSACTION,
  type PortCommand,
} from '../port-command.js';
import { COMMANDS } from './commands.js';
import { refusalOfLong } from './long-commands.js';

const NO_PASSWORD = errorMessage('NOAUTH Authentication required.');
const NOT_ALLOWED = errorMessage('ERR Command not allowed inside a transaction');
const ABORTED = errorMessage(
  "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
);

/** These commands run at once inside `MULTI`, and are not queued. */
const UNQUEUED = new Set(['multi', 'exec', 'discard', 'watch', 'quit', 'reset']);
/** The commands that a RESP2 subscriber may send. Other replies could be mistaken for messages. */
const SUBSCRIBER_COMMANDS = new Set([
  'subscribe',
  'unsubscribe',
  'psubscribe',
  'punsubscribe',
  'ssubscribe',
  'sunsubscribe',
  'ping',
  'quit',
  'reset',
]);
/**
 * The port's own commands that wait during `CLIENT PAUSE`, by mode. `CLIENT UNPAUSE` is not among
 * them, so an administrator can still end the pause.
 */
const PAUSED = { write: /^s?publish$/, all: /^(ping|echo|info|s?publish)$/ };
/**
 * These words begin lines of HTTP requests. They close the connection, so that a web page cannot
 * make a browser send commands.
 */
const BROWSER_WORDS = new Set(['post', 'host:']);

/** Decides how to answer a command. */
export function answer(words: Command, client: PortClient): Answer {
  client.kind = 'other';
  client.stats = undefined;
  const found = decide(words, client);
  const { monitors } = client.port;
  if (monitors.isOn && client.stats !== undefined) {
    monitors.show(client.database, client.addresses.remote, words);
  }
  client.tracker?.taken(isStep(found) ? found : undefined);
  return found;
}

function decide(words: Command, client: PortClient): Answer {
  if (words instanceof Dropped) return refuseDropped(words, client);
  let command = COMMANDS.find(words[0]!);
  if (command === undefined) return refuseUnknown(words, client);
  const { totals } = client.port;
  client.stats = totals.statsOf(command.name);
  if (!hasArity(command, words)) {
    return command.name === 'exec' ? abort(client) : refuse(client, wrongArity(command.name).reply);
  }
  const wrong = isKeyCommand(command) ? command.checkSubcommand?.(words)?.reply : undefined;
  if (wrong !== undefined) return refuse(client, wrong);
  let { name } = command;
  if (!isKeyCommand(command) && command.subcommands !== undefined && words.length > 1) {
    command = command.subcommands.find(words[1]!) ?? helpFor(command, words[1]!);
    if (command === undefined) {
      return refuse(client, unknownSubcommand(name, words[1]!).reply);
    }
    name += `|${command.name}`;
    client.stats = totals.statsOf(name);
    if (!hasArity(command, words)) return refuse(client, wrongArity(name).reply);
  }
  client.lastCommand = name;
  // The token is validated here only for the port's own commands. The backend checks the rest.
  const isKnown = isKeyCommand(command) ? client.caller !== undefined : client.mayRead();
  if (!isKnown && !command.flags.includes(NO_AUTH)) {
    // Only a missing password is counted here. The backend has counted a revoked one.
    const isMissing = client.caller === undefined;
    return refuse(client, isMissing ? client.unauthenticated(NO_PASSWORD) : NO_PASSWORD);
  }
  const tooLong = isKeyCommand(command) ? undefined : refusalOfLong(name, words, client);
  if (tooLong !== undefined) return refuse(client, tooLong);
  if (client.subscriptionCount > 0 && client.protocol === 2) {
    if (!SUBSCRIBER_COMMANDS.has(command.name)) return refuse(client, onlySubscriptions(name));
  }
  if (client.transaction !== undefined && !UNQUEUED.has(command.name)) {
    return command.flags.includes(NOT_IN_TRANSACTION)
      ? refuse(client, NOT_ALLOWED)
      : queue(command, words, client);
  }
  if (!isKeyCommand(command)) {
    const { mode } = client.port.pause;
    const waits = mode !== undefined && PAUSED[mode].test(name);
    return waits ? afterPause(command, words, client) : command.run(words, client);
  }
  const own = command.subcommands && answerAtPort(name, words, client);
  if (own !== undefined) return own;
  client.kind = command.isWrite ? 'write' : 'read';
  if (client.databaseRefusal !== undefined) return client.databaseRefusal;
  const wait = command.waits?.(words);
  if (wait !== undefined) return block(words, wait, client);
  return command.hasCursor ? () => scan(words, client) : stepOf(words, client.database);
}

function* afterPause(command: PortCommand, words: Command, client: PortClient): PortWork {
  yield client.port.pause.whenOver();
  return yield* workOf(command.run(words, client));
}

function queue(command: AnyCommand, words: Command, client: PortClient): Uint8Array {
  const transaction = client.transaction!;
  const isForBackend = isKeyCommand(command);
  const forbidden = isForBackend ? undefined : command.refusal?.(words, client);
  if (forbidden !== undefined) return refuse(client, forbidden);
  const database = command.name === 'select' ? parseInteger(words[1]!) : Number.NaN;
  const selects = Number.isNaN(database) ? undefined : database;
  if (selects !== undefined) {
    // A refused `SELECT` aborts the transaction. In Redis, the later commands would run in the
    // previous database.
    const refusal = refusalOfDatabase(selects);
    if (refusal !== undefined) client.databaseRefusal = refusal;
    if (refusal !== undefined) return refuse(client, refusal);
    transaction.hasSelected = true;
  }
  if (isForBackend && client.databaseRefusal !== undefined && !transaction.hasSelected) {
    return refuse(client, client.databaseRefusal);
  }
  const reply = transaction.add({
    words,
    hasCursor: isForBackend && command.hasCursor,
    answer: isForBackend ? undefined : () => command.run(words, client),
    isEarly: command.flags.includes(BEFORE_KEYS),
    selects,
  });
  const refusal = reply === QUEUED && !transaction.isBroken ? client.link.refusalOf(0) : undefined;
  return refusal === undefined ? reply : refuse(client, refusal);
}

async function scan(words: Command, client: PortClient): Promise<Uint8Array> {
  const step = stepOf(await withPosition(words, client), client.database);
  return withCursor(await client.runOne(step), client);
}

/** Counts a refused command and returns `error`. An open transaction is aborted by its `EXEC`. */
function refuse(client: PortClient, error: Uint8Array): Uint8Array {
  client.transaction?.break();
  if (client.stats !== undefined) client.stats.rejected++;
  client.stats = undefined;
  return error;
}

function refuseDropped({ name, isOversized, size }: Dropped, client: PortClient): Uint8Array {
  client.lastCommand = COMMANDS.find(name)?.name ?? 'NULL';
  if (isWord(name, 'watch')) client.hasLostWatch = true;
  return refuse(client, isOversized ? tooLarge(size) : errorReply(client.link.memory.shortage()));
}

/**
 * Returns the error for a command that is too large. If the limit is below that of Redis because
 * the node has little memory, the error says so.
 */
function tooLarge(size: number): Uint8Array {
  const advice = commandAdvice(size);
  if (advice === '') return TOO_LONG.reply;
  const text = TOO_LONG.message;
  return errorMessage(`${text}: a command can have ${MAX_COMMAND_BYTES} bytes${advice}`);
}

/** Discards the transaction after an `EXEC` with the wrong number of arguments. */
function abort(client: PortClient): Uint8Array {
  client.transaction = undefined;
  client.unwatch();
  return ABORTED;
}

function refuseUnknown(words: Command, client: PortClient): Answer {
  if (!BROWSER_WORDS.has(latin1(words[0]!).toLowerCase())) {
    return refuse(client, unknownCommand(words).reply);
  }
  return () => {
    client.isLeaving = true;
    return new Uint8Array(0);
  };
}

function onlySubscriptions(name: string): Uint8Array {
  return errorMessage(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are ` +
      'allowed in this context',
  );
}
