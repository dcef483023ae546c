import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { errorReply } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { bulkReply, errorMessage, OK, statusReply } from '../../protocol/replies.js';
import { encodeReply } from '../../protocol/resp-writer.js';
import { isWord } from '../../protocol/words.js';
import type { Answer, PortWork } from '../answers.js';
import { DEFAULT_USER, type PortClient } from '../client.js';
import { NO_AUTH, NOT_IN_TRANSACTION, type PortCommand, portCommand } from '../port-command.js';

const RESET = statusReply('RESET');
const NO_PROTOCOL = errorMessage('NOPROTO unsupported protocol version');
const PROTOCOL_NOT_INTEGER = errorMessage('ERR Protocol version is not an integer or out of range');
const NO_PASSWORD_SET = errorMessage(
  'ERR AUTH <password> called without any password configured for the default user. ' +
    'Are you sure your configuration is correct?',
);
const WRONG_PASSWORD = errorMessage(
  'WRONGPASS invalid username-password pair or user is disabled.',
);
const NO_HELLO = errorMessage(
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> ' +
    'AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol ' +
    'version at the same time',
);
const BAD_NAME = errorMessage(
  'ERR Client names cannot contain spaces, newlines or special characters.',
);
/** Client names are limited, because `CLIENT LIST` shows all of them in one reply. */
export const MAX_NAME_BYTES = 1_024;
const LONG_NAME = errorMessage(`ERR Client names have at most ${MAX_NAME_BYTES} characters.`);
/** `CLIENT LIST` shows this many characters of a user name. */
const SHOWN_USER = 128;

/** The commands with which a connection begins and ends. */
export const GREETING_COMMANDS: readonly PortCommand[] = [
  portCommand('hello', -1, hello, NO_AUTH, NOT_IN_TRANSACTION),
  portCommand('auth', -2, authenticate, NO_AUTH, NOT_IN_TRANSACTION),
  portCommand('echo', 2, (words) => bulkReply(words[1]!)),
  portCommand('quit', -1, leave, NO_AUTH),
  portCommand('reset', 1, (_words, client) => reset(client), NO_AUTH),
];

function hello(words: Command, client: PortClient): Answer {
  let protocol = client.protocol;
  if (words.length > 1) {
    const version = parseInteger(words[1]!);
    if (Number.isNaN(version)) return PROTOCOL_NOT_INTEGER;
    if (version !== 2 && version !== 3) return NO_PROTOCOL;
    protocol = version;
  }
  let credentials: readonly [user: Uint8Array, password: Uint8Array] | undefined;
  let name: Uint8Array | undefined;
  for (let at = 2; at < words.length; at++) {
    const option = words[at]!;
    if (isWord(option, 'auth') && at + 2 < words.length) {
      credentials = [words[at + 1]!, words[at + 2]!];
      at += 2;
    } else if (isWord(option, 'setname') && at + 1 < words.length) {
      name = words[++at]!;
    } else {
      return errorMessage(`ERR Syntax error in HELLO option '${latin1(option)}'`);
    }
  }
  const greet = (): Uint8Array => {
    if (client.caller === undefined) return client.unauthenticated(NO_HELLO);
    const refusal = name && rename(client, name);
    if (refusal !== undefined) return refusal;
    client.protocol = protocol;
    return facts(client);
  };
  if (credentials === undefined) return greet;
  const [user, password] = credentials;
  return async () => (await enter(client, utf8(user), utf8(password))) ?? greet();
}

function facts({ id, protocol, port }: PortClient): Uint8Array {
  return encodeReply(protocol, (to) => {
    to.map(7);
    for (const text of ['server', 'redis', 'version', port.backend.redisVersion]) to.text(text);
    to.text('proto');
    to.integer(protocol);
    to.text('id');
    to.integer(id);
    for (const text of ['mode', 'standalone', 'role', 'master', 'modules']) to.text(text);
    return to.array(0);
  });
}

function authenticate(words: Command, client: PortClient): Answer {
  if (words.length > 3) return errorMessage('ERR syntax error');
  const password = utf8(words.at(-1)!);
  if (words.length === 2 && client.port.backend.anonymous !== undefined) return NO_PASSWORD_SET;
  const user = words.length === 2 ? DEFAULT_USER : utf8(words[1]!);
  return async () => (await enter(client, user, password)) ?? OK;
}

/** Authenticates the client. Returns an error reply if the password is wrong. */
async function enter(
  client: PortClient,
  user: string,
  password: string,
): Promise<Uint8Array | undefined> {
  const { backend } = client.port;
  try {
    const needsNone = user === DEFAULT_USER && backend.anonymous !== undefined;
    client.caller = needsNone ? backend.anonymous : await backend.authenticate(user, password);
    client.user = user.slice(0, SHOWN_USER).replace(/[^!-~]/g, '?');
    return undefined;
  } catch (thrown) {
    const error = DleError.from(thrown);
    if (error.code !== 'DLE_UNAUTHENTICATED') return errorReply(error);
    // The backend has already counted the failure, unless it has no passwords to check.
    return backend.anonymous === undefined
      ? WRONG_PASSWORD
      : client.unauthenticated(WRONG_PASSWORD);
  }
}

/** Clients send passwords in UTF-8, as they send tokens to the other ports. */
function utf8(word: Uint8Array): string {
  return Buffer.from(word.buffer, word.byteOffset, word.length).toString();
}

/** Sets the name of the client. Returns an error reply if the name is not allowed. */
function rename(client: PortClient, name: Uint8Array): Uint8Array | undefined {
  if (name.length > MAX_NAME_BYTES) return LONG_NAME;
  if (!isPrintable(name)) return BAD_NAME;
  client.name = latin1(name);
  return undefined;
}

/** Whether the word can stand in a line of `CLIENT LIST`. */
export function isPrintable(word: Uint8Array): boolean {
  return word.every((byte) => byte >= 33 && byte <= 126);
}

export function setName(words: Command, client: PortClient): Uint8Array {
  return rename(client, words[2]!) ?? OK;
}

function leave(_words: Command, client: PortClient): Answer {
  return () => {
    client.isLeaving = true;
    return OK;
  };
}

function* reset(client: PortClient): PortWork {
  while (client.unsubscribeSome()) yield;
  client.reset();
  return RESET;
}
