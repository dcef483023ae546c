import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { CommandTable } from '../../commands/table.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import {
  errorMessage,
  integerReply,
  nullReply,
  OK,
  textReply,
  verbatimReply,
} from '../../protocol/replies.js';
import { isWord } from '../../protocol/words.js';
import { type Answer, type PortWork, waitFor } from '../answers.js';
import { DEFAULT_USER, type PortClient } from '../client.js';
import { refusalOfTimeout } from '../keys/replica-wait.js';
import {
  bytesOf,
  numberIn,
  numberWord,
  type PeerRequestName,
  peerRequest,
} from '../peer-request-words.js';
import { askAll } from '../peer-requests.js';
import { NOT_IN_TRANSACTION, type PortCommand, portCommand } from '../port-command.js';
import { TRACKING_COMMANDS } from '../tracking/tracking-commands.js';
import { describeClient, listClients } from './client-list.js';
import { isPrintable, MAX_NAME_BYTES, setName } from './greeting.js';

const TYPES = ['normal', 'pubsub', 'master', 'replica', 'slave'];
const NO_SUCH_CLIENT = errorMessage('ERR No such client');
const BAD_ID = errorMessage('ERR client-id should be greater than 0');
const BAD_REASON = errorMessage('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
const BAD_PAUSE = errorMessage('ERR CLIENT PAUSE mode must be WRITE or ALL');
const NOT_EVERYWHERE = errorMessage('ERR not all nodes have confirmed it: try again');
const INVALID_ID = errorMessage('ERR Invalid client ID');
/** The usual length of a line of `CLIENT LIST`, without the name. */
const LINE_BYTES = 300;
/** Longer values of a filter match no client. */
const MAX_VALUE_BYTES = 128;

const SUBCOMMANDS = new CommandTable([
  portCommand('id', 2, (_words, client) => integerReply(client.id)),
  portCommand('getname', 2, (_words, client) =>
    client.name === '' ? nullReply(client.protocol) : textReply(client.name),
  ),
  portCommand('setname', 3, setName),
  portCommand('setinfo', 4, setLibrary),
  portCommand('no-evict', 3, (words, client) => setSwitch(words, client, 'noEvict')),
  portCommand('no-touch', 3, (words, client) => setSwitch(words, client, 'noTouch')),
  portCommand('info', 2, (_words, client) =>
    verbatimReply(describeClient(client), client.protocol),
  ),
  portCommand('list', -2, list),
  portCommand('reply', 3, setReplyMode, NOT_IN_TRANSACTION),
  portCommand('kill', -3, kill),
  portCommand('unblock', -3, unblock),
  portCommand('pause', -3, pause),
  portCommand('unpause', 2, (_words, client) => () => tellAll(client, 'unpause', [])),
  ...TRACKING_COMMANDS,
]);

/** The command `CLIENT` with its subcommands. */
export const CLIENT_COMMAND: PortCommand = {
  ...portCommand('client', -2, () => SYNTAX_ERROR),
  subcommands: SUBCOMMANDS,
};

function setSwitch(words: Command, client: PortClient, name: 'noEvict' | 'noTouch'): Uint8Array {
  if (!isWord(words[2]!, 'on') && !isWord(words[2]!, 'off')) return SYNTAX_ERROR;
  client[name] = isWord(words[2]!, 'on');
  return OK;
}

function setLibrary(words: Command, client: PortClient): Uint8Array {
  const [option, value] = [words[2]!, words[3]!];
  const shown = latin1(option.subarray(0, MAX_VALUE_BYTES));
  const isName = isWord(option, 'lib-name');
  if (!isName && !isWord(option, 'lib-ver')) {
    return errorMessage(`ERR Unrecognized option '${shown}'`);
  }
  if (value.length > MAX_NAME_BYTES) {
    return errorMessage(`ERR ${shown} has at most ${MAX_NAME_BYTES} characters.`);
  }
  if (!isPrintable(value)) {
    return errorMessage(`ERR ${shown} cannot contain spaces, newlines or special characters.`);
  }
  client[isName ? 'libraryName' : 'libraryVersion'] = latin1(value);
  return OK;
}

function setReplyMode(words: Command, client: PortClient): Answer {
  const [mode] = textsOf(words);
  if (mode !== 'on' && mode !== 'off' && mode !== 'skip') return SYNTAX_ERROR;
  return () => {
    if (mode !== 'skip') client.replyMode = mode;
    else if (client.replyMode !== 'off') client.replyMode = 'willSkip';
    return OK;
  };
}

function list(words: Command, client: PortClient): Answer {
  const [name, ...values] = textsOf(words);
  const isByType = name === 'type' && values.length === 1;
  const isById = name === 'id' && values.length > 0;
  if (name !== undefined && !isByType && !isById) return SYNTAX_ERROR;
  if (isByType && !TYPES.includes(values[0]!)) return unknownType(values[0]!);
  if (isById && words.slice(3).some((id) => Number.isNaN(parseInteger(id)))) return INVALID_ID;
  const filter = values.flatMap((value) => [name!, value]).map(bytesOf);
  return listAll(filter, isById, client);
}

function* listAll(filter: Command, isById: boolean, client: PortClient): PortWork {
  const { clients, backend } = client.port;
  const expected = isById ? 0 : sizeOfList(client);
  const refusal = client.link.refusalOf(expected);
  if (refusal !== undefined) return refusal;
  client.runningBytes += expected;
  const own = yield* listClients(clients, filter);
  const others = yield* waitFor(backend.ask(peerRequest('clients', filter)));
  return verbatimReply([own, ...others].flat().map(latin1).join(''), client.protocol);
}

/** Estimates the bytes of the list of all clients, from those of this node. */
function sizeOfList({ port }: PortClient): number {
  let bytes = 0;
  for (const { name, libraryName, libraryVersion } of port.clients.values()) {
    bytes += LINE_BYTES + name.length + libraryName.length + libraryVersion.length;
  }
  return bytes * (1 + port.backend.endpoints().others.length);
}

function kill(words: Command, client: PortClient): Answer {
  const texts = textsOf(words);
  const isByAddress = texts.length === 1;
  const options = isByAddress ? ['addr', texts[0]!, 'skipme', 'no'] : texts;
  if (options.length % 2 !== 0) return SYNTAX_ERROR;
  const filter = new Map([['except', `${client.id}`]]);
  for (let at = 0; at < options.length; at += 2) {
    const [name, value] = [options[at]!, options[at + 1]!];
    if (name === 'user') {
      const user = latin1(words[at + 3]!.subarray(0, MAX_VALUE_BYTES));
      const hasUsers = client.port.backend.anonymous === undefined;
      if (!hasUsers && user !== DEFAULT_USER) return errorMessage(`ERR No such user '${user}'`);
      filter.set(name, user);
      continue;
    }
    if (name === 'id' && !(parseInteger(bytesOf(value)) > 0)) return BAD_ID;
    if (name === 'type' && !TYPES.includes(value)) return unknownType(value);
    if (['id', 'type', 'addr', 'laddr'].includes(name)) filter.set(name, value);
    else if (name !== 'skipme' || (value !== 'yes' && value !== 'no')) return SYNTAX_ERROR;
    else filter.set('except', value === 'yes' ? `${client.id}` : '');
  }
  return async () => {
    const request = [`${client.id}`, ...[...filter].flat()].map(bytesOf);
    const count = await countEverywhere(client, filter.has('user') ? 'killUser' : 'kill', request);
    return isByAddress ? (count > 0 ? OK : NO_SUCH_CLIENT) : integerReply(count);
  };
}

function unknownType(type: string): Uint8Array {
  return errorMessage(`ERR Unknown client type '${type}'`);
}

function unblock(words: Command, client: PortClient): Answer {
  const [, reason = 'timeout', ...more] = textsOf(words);
  if (more.length > 0) return SYNTAX_ERROR;
  if (reason !== 'timeout' && reason !== 'error') return BAD_REASON;
  if (Number.isNaN(parseInteger(words[2]!))) return NOT_AN_INTEGER;
  const request = [words[2]!, numberWord(Number(reason === 'error'))];
  return async () => integerReply(await countEverywhere(client, 'unblock', request));
}

function pause(words: Command, client: PortClient): Answer {
  const [, mode = 'all', ...more] = textsOf(words);
  if (more.length > 0) return SYNTAX_ERROR;
  if (mode !== 'all' && mode !== 'write') return BAD_PAUSE;
  const request = [words[2]!, numberWord(Number(mode === 'all'))];
  return refusalOfTimeout(words[2]!) ?? (() => tellAll(client, 'pause', request));
}

async function tellAll(
  client: PortClient,
  name: PeerRequestName,
  words: Command,
): Promise<Uint8Array> {
  const ports = 1 + client.port.backend.endpoints().others.length;
  return (await countEverywhere(client, name, words)) >= ports ? OK : NOT_EVERYWHERE;
}

/** Sends a request to all ports, and returns the total number of clients that it has affected. */
async function countEverywhere(
  client: PortClient,
  name: PeerRequestName,
  words: Command,
): Promise<number> {
  client.port.backend.requireAdmin(client.caller!);
  const answers = await askAll(client.port, peerRequest(name, words));
  return answers.reduce((sum, [count]) => sum + numberIn(count), 0);
}

/** Returns the arguments in lower case. */
function textsOf(words: Command): string[] {
  return words.slice(2).map((word) => latin1(word.subarray(0, MAX_VALUE_BYTES)).toLowerCase());
}
