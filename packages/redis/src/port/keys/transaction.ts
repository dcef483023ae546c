import { latin1 } from '@dle/common/internal';
import type { Command, Watch } from '../../backend.js';
import { ALL_KEYS } from '../../commands/command.js';
import { PUBLISH_COMMANDS } from '../../commands/publish.js';
import {
  abortedReply,
  arrayReply,
  errorMessage,
  MAX_REPLY_BYTES,
  OK,
} from '../../protocol/replies.js';
import { WORD_MEMORY } from '../../protocol/request-parser.js';
import { splitArray } from '../../protocol/split-array.js';
import { isWord } from '../../protocol/words.js';
import { type Answer, type PortWork, waitFor, workOf } from '../answers.js';
import type { PortClient } from '../client.js';
import { NAME_OVERHEAD } from '../names.js';
import { NOT_IN_TRANSACTION, type PortCommand, portCommand } from '../port-command.js';
import { withCursor, withPosition } from './scan-positions.js';
import { type Queued, TransactionQueue } from './transaction-queue.js';

const NESTED = errorMessage('ERR MULTI calls can not be nested');
const NO_MULTI = errorMessage('ERR EXEC without MULTI');
const NOTHING_TO_DISCARD = errorMessage('ERR DISCARD without MULTI');
const WATCH_INSIDE = errorMessage('ERR WATCH inside MULTI is not allowed');
const ABORTED = errorMessage('EXECABORT Transaction discarded because of previous errors.');
const NOT_RUN = errorMessage(
  'ERR the reply of the transaction is too large: this command has not run',
);

/** Limits for the keys that one connection watches. */
const MAX_WATCHED_KEYS = 100_000;
const MAX_WATCHED_BYTES = 16 * 1024 * 1024;
const TOO_MANY_KEYS = errorMessage(
  `ERR a connection can watch ${MAX_WATCHED_KEYS} keys with 16 MiB in all: watch fewer keys`,
);
/** The backend gets at most this many keys to watch at once. */
const KEYS_AT_ONCE = 1_000;
/**
 * A longer message is not made part of a step, whose slot would have to store it with the reply.
 */
const MAX_LOGGED_MESSAGE_BYTES = 4_096;

export const TRANSACTION_COMMANDS: readonly PortCommand[] = [
  portCommand('multi', 1, begin, NOT_IN_TRANSACTION),
  portCommand('exec', 1, execute),
  portCommand('discard', 1, discard),
  { ...portCommand('watch', -2, watch, NOT_IN_TRANSACTION), keys: ALL_KEYS },
  portCommand('unwatch', 1, (_words, client) => {
    client.unwatch();
    return OK;
  }),
];

function begin(_words: Command, client: PortClient): Uint8Array {
  if (client.transaction !== undefined) return NESTED;
  client.transaction = new TransactionQueue();
  return OK;
}

function discard(_words: Command, client: PortClient): Uint8Array {
  if (client.transaction === undefined) return NOTHING_TO_DISCARD;
  client.transaction = undefined;
  client.unwatch();
  return OK;
}

function watch(words: Command, client: PortClient): Answer {
  if (client.transaction !== undefined) return WATCH_INSIDE;
  return watchAll(words, client);
}

function* watchAll(words: Command, client: PortClient): PortWork {
  const hadLostWatch = client.hasLostWatch;
  // The flag is set in advance, so that it stays set if anything fails.
  client.hasLostWatch = true;
  const { watchedKeys, database } = client;
  // The database is encoded as a character above 255, which cannot occur in a Latin-1 key.
  const mark = database === 0 ? '' : String.fromCharCode(256 + database);
  for (let at = 1; at < words.length; at += KEYS_AT_ONCE) {
    const part = words.slice(at, at + KEYS_AT_ONCE);
    const names = [...new Set(part.map((key) => mark + latin1(key)))].filter(
      (name) => !watchedKeys.has(name),
    );
    const length = names.reduce((sum, name) => sum + name.length, 0);
    const isTooMany = watchedKeys.size + names.length > MAX_WATCHED_KEYS;
    if (isTooMany || watchedKeys.length + length > MAX_WATCHED_BYTES) return TOO_MANY_KEYS;
    const refusal = client.link.refusalOf(length + names.length * NAME_OVERHEAD);
    if (refusal !== undefined) return refusal;
    // The keys are copied, because a word keeps all bytes in memory that have arrived with it.
    const keys = names.map(
      (name) => new Uint8Array(Buffer.from(name.slice(mark.length), 'latin1')),
    );
    if (keys.length === 0) yield;
    else {
      const watching = client.port.backend.watch(keys, client.caller!, database);
      yield* waitFor(watching.then((watch) => client.addWatch(watch, names)));
    }
  }
  client.hasLostWatch = hadLostWatch;
  return OK;
}

function execute(_words: Command, client: PortClient): Answer {
  const { transaction } = client;
  if (transaction === undefined) return NO_MULTI;
  client.transaction = undefined;
  if (transaction.isBroken) {
    client.unwatch();
    return ABORTED;
  }
  if (client.hasLostWatch) {
    client.unwatch();
    return abortedReply(client.protocol);
  }
  client.kind = 'write';
  client.runningBytes += transaction.bytes + client.watchedKeys.bytes;
  const watches = client.takeWatches();
  const queued = withMessagesInOrder(transaction.commands, client);
  const isSimple = queued.every(({ answer, hasCursor }) => answer === undefined && !hasCursor);
  if (isSimple) {
    const commands = queued.map(({ words }) => words);
    return { commands, isTransaction: true, watches, database: client.database, runMs: 0 };
  }
  return executeMixed(queued, watches, client);
}

/**
 * Makes the `PUBLISH` commands of a transaction part of its step, so that the transaction can share
 * a commit with its neighbours. The port sends the messages itself if one is too long for the log.
 * With a script in the transaction, they always join the step, to keep their order with the
 * script's messages.
 */
function withMessagesInOrder(queued: readonly Queued[], { port }: PortClient): readonly Queued[] {
  const isMessage = ({ words, answer }: Queued): boolean =>
    answer !== undefined && PUBLISH_COMMANDS.some(({ name }) => isWord(words[0]!, name));
  const isScript = ({ words }: Queued): boolean => isWord(words[0]!.subarray(0, 4), 'eval');
  const staysOut = ({ words: [, channel, message] }: Queued): boolean =>
    channel!.length + message!.length > MAX_LOGGED_MESSAGE_BYTES;
  if (!queued.some(isMessage) || !port.backend.publishesInSteps) return queued;
  const hasKeys = queued.some(({ answer }) => answer === undefined);
  if (!queued.some(isScript) && (!hasKeys || queued.filter(isMessage).some(staysOut)))
    return queued;
  return queued.map((one) => (isMessage(one) ? { ...one, answer: undefined } : one));
}

/** Runs a transaction with cursors, or with commands that the port answers itself. */
function* executeMixed(
  queued: readonly Queued[],
  watches: readonly Watch[],
  client: PortClient,
): PortWork {
  const commands: Command[] = [];
  const { database } = client;
  // The backend gets only a `SELECT` that changes the database.
  const switches = new Set<Queued>();
  const early = new Map<Queued, Uint8Array>();
  let selected = database;
  for (const one of queued) {
    if (one.isEarly) early.set(one, yield* workOf(one.answer!()));
    const { words, answer, hasCursor, selects = selected } = one;
    if (selects !== selected) switches.add(one);
    if (hasCursor) commands.push(yield* waitFor(withPosition(words, client)));
    else if (answer === undefined || selects !== selected) commands.push(words);
    selected = selects;
  }
  const reply = yield* waitFor(client.runOne({ commands, isTransaction: true, watches, database }));
  const replies = splitArray(reply);
  if (replies instanceof Uint8Array) return reply;
  // The port's own commands run after the commands of the backend.
  const all: Uint8Array[] = [];
  let size = reply.length;
  let next = 0;
  for (const one of queued) {
    const { answer, hasCursor, selects } = one;
    if (switches.has(one)) next++;
    if (answer === undefined) {
      const reply = replies[next++]!;
      all.push(hasCursor ? withCursor(reply, client) : reply);
      if (hasCursor) yield;
      continue;
    }
    const fits = size < MAX_REPLY_BYTES && client.link.refusalOf(0) === undefined;
    const runs = fits || selects !== undefined;
    const own = early.get(one) ?? (runs ? yield* workOf(answer()) : NOT_RUN);
    all.push(own);
    size += own.length;
    client.runningBytes += own.length + WORD_MEMORY;
    yield;
  }
  const whole = arrayReply(all);
  client.deliveries?.replace(reply, whole);
  return whole;
}
