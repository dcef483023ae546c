import { EMPTY_BYTES } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { CommandTable } from '../../commands/table.js';
import { SYNTAX_ERROR, unknownSubcommand } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { arrayReply, bulkReply, errorMessage, integerReply, OK } from '../../protocol/replies.js';
import type { Answer } from '../answers.js';
import type { PortClient } from '../client.js';
import { bytesOf } from '../peer-request-words.js';
import { NOT_IN_TRANSACTION, type PortCommand, portCommand } from '../port-command.js';
import type { SlowCall, SlowCalls, SlowLogRequest } from './slow-log.js';

const BAD_COUNT = errorMessage('ERR count should be greater than or equal to -1');

/** The commands with which operators see what the clients of all nodes do. */
export const OPERATOR_COMMANDS: readonly PortCommand[] = [
  portCommand('monitor', 1, monitor, NOT_IN_TRANSACTION),
  {
    ...portCommand('slowlog', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([
      portCommand('get', -2, listSlowCalls),
      portCommand('len', 2, (_words, client) =>
        ask(client, {}, ({ length }) => integerReply(length)),
      ),
      portCommand('reset', 2, (_words, client) => ask(client, { reset: true }, () => OK)),
    ]),
  },
];

function monitor(_words: Command, client: PortClient): Answer {
  const { backend, monitors } = client.port;
  return () => {
    backend.requireAdmin(client.caller!);
    if (monitors.clients.has(client)) return OK;
    monitors.add(client, client.replyMode === 'on' ? OK : EMPTY_BYTES);
    return EMPTY_BYTES;
  };
}

function listSlowCalls(words: Command, client: PortClient): Answer {
  if (words.length > 3) return unknownSubcommand('slowlog', words[1]!).reply;
  const count = words.length === 2 ? 10 : parseInteger(words[2]!);
  if (!(count >= -1)) return BAD_COUNT;
  const request = { count: count === -1 ? Number.MAX_SAFE_INTEGER : count };
  return ask(client, request, ({ calls }) => arrayReply(calls.map(replyOf)));
}

/**
 * Queries the slow logs of all nodes. Entries show keys and values, so only administrators see
 * those of other tokens.
 */
function ask(
  client: PortClient,
  request: SlowLogRequest,
  reply: (found: SlowCalls) => Uint8Array,
): Answer {
  const { backend, slowLog } = client.port;
  return async () => {
    const token = client.isAdmin ? undefined : (client.source.token ?? '');
    return reply(await slowLog.askAll({ ...request, token }, (words) => backend.ask(words)));
  };
}

/**
 * Encodes an entry of the slow log. Clients expect six fields, so the token and the cause of a
 * wait are appended to the client name, which contains no spaces.
 */
function replyOf({ id, micros, words, address, name, token, waitedFor }: SlowCall): Uint8Array {
  const notes = [token !== undefined && `token=${token}`, waitedFor && `waited=${waitedFor}`];
  const text = (one: string): Uint8Array => bulkReply(bytesOf(one));
  return arrayReply([
    ...[id, Math.floor(id / 1e6), micros].map(integerReply),
    arrayReply(words.map(text)),
    text(address),
    text([name, ...notes].filter(Boolean).join(' ')),
  ]);
}
