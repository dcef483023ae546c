import type { Command } from '../backend.js';
import { abortedReply, arrayReply, errorMessage, OK } from '../protocol/replies.js';
import { splitArray } from '../protocol/split-array.js';
import { type Answer, Message } from './answers.js';
import type { Client } from './client.js';
import { NOT_IN_TRANSACTION, type PortCommand, portCommand } from './port-command.js';
import { withCursor, withPosition } from './scan-positions.js';
import { type Queued, TransactionQueue } from './transaction-queue.js';

const NESTED = errorMessage('ERR MULTI calls can not be nested');
const NO_MULTI = errorMessage('ERR EXEC without MULTI');
const NOTHING_TO_DISCARD = errorMessage('ERR DISCARD without MULTI');
const WATCH_INSIDE = errorMessage('ERR WATCH inside MULTI is not allowed');
const ABORTED = errorMessage('EXECABORT Transaction discarded because of previous errors.');

export const TRANSACTION_COMMANDS: readonly PortCommand[] = [
  portCommand('multi', 1, begin, NOT_IN_TRANSACTION),
  portCommand('exec', 1, execute),
  portCommand('discard', 1, discard),
  portCommand('watch', -2, watch, NOT_IN_TRANSACTION),
  portCommand('unwatch', 1, (_words, client) => {
    client.unwatch();
    return OK;
  }),
];

function begin(_words: Command, client: Client): Uint8Array {
  if (client.transaction !== undefined) return NESTED;
  client.transaction = new TransactionQueue();
  return OK;
}

function discard(_words: Command, client: Client): Uint8Array {
  if (client.transaction === undefined) return NOTHING_TO_DISCARD;
  client.transaction = undefined;
  client.unwatch();
  return OK;
}

function watch(words: Command, client: Client): Answer {
  if (client.transaction !== undefined) return WATCH_INSIDE;
  return async () => {
    try {
      client.addWatch(await client.port.backend.watch(words.slice(1), client.caller!));
      return OK;
    } catch (thrown) {
      client.hasLostWatch = true;
      throw thrown;
    }
  };
}

function execute(_words: Command, client: Client): Answer {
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
  const watches = client.takeWatches();
  const queued = transaction.commands;
  const isSimple = queued.every(({ answer, hasCursor }) => answer === undefined && !hasCursor);
  if (isSimple) {
    return { commands: queued.map(({ words }) => words), isTransaction: true, watches };
  }
  return async () => {
    const forBackend = queued.filter(({ answer }) => answer === undefined);
    const commands = await Promise.all(
      forBackend.map(({ words, hasCursor }) => (hasCursor ? withPosition(words, client) : words)),
    );
    const reply = await client.runOne({ commands, isTransaction: true, watches });
    const replies = splitArray(reply);
    return replies instanceof Uint8Array ? reply : await complete(queued, replies, client);
  };
}

/** Adds the replies of the commands that the port answers itself. They run after the others. */
async function complete(
  queued: readonly Queued[],
  replies: readonly Uint8Array[],
  client: Client,
): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  let next = 0;
  for (const { answer, hasCursor } of queued) {
    if (answer === undefined) {
      const reply = replies[next++]!;
      all.push(hasCursor ? withCursor(reply, client) : reply);
      continue;
    }
    const found = answer();
    if (found instanceof Uint8Array) all.push(found);
    else if (typeof found === 'function') all.push(await found());
    else if (found instanceof Message) all.push(await found.send());
  }
  return arrayReply(all);
}
