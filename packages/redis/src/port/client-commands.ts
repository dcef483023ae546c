import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { CommandTable } from '../commands/table.js';
import { SYNTAX_ERROR } from '../protocol/errors.js';
import { integerReply, nullReply, OK, textReply, verbatimReply } from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { type Answer, Task, type TaskWork } from './answers.js';
import { type Client, NAMES_AT_ONCE } from './client.js';
import { setName } from './greeting.js';
import { type PortCommand, portCommand } from './port-command.js';

/** Some libraries fail without these facts. */
const NOT_MEASURED = 'age=0 idle=0 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0';

const SUBCOMMANDS = new CommandTable([
  portCommand('id', 2, (_words, client) => integerReply(client.id)),
  portCommand('getname', 2, (_words, client) =>
    client.name === '' ? nullReply(client.protocol) : textReply(client.name),
  ),
  portCommand('setname', 3, setName),
  portCommand('setinfo', 4, () => OK),
  portCommand('no-evict', 3, acceptSwitch),
  portCommand('no-touch', 3, acceptSwitch),
  portCommand('info', 2, (_words, client) =>
    verbatimReply(`${describe(client)}\n`, client.protocol),
  ),
  portCommand('list', -2, list),
]);

/** `CLIENT` and what follows it. */
export const CLIENT_COMMAND: PortCommand = {
  ...portCommand('client', -2, () => SYNTAX_ERROR),
  subcommands: SUBCOMMANDS,
};

/** Clients switch on what spares them in a cache. Here nothing is evicted. */
function acceptSwitch(words: Command): Uint8Array {
  return isWord(words[2]!, 'on') || isWord(words[2]!, 'off') ? OK : SYNTAX_ERROR;
}

function list(words: Command, client: Client): Answer {
  const [filter, ...values] = words.slice(2).map((word) => latin1(word).toLowerCase());
  const isByType = filter === 'type' && values.length === 1;
  const isById = filter === 'id' && values.length > 0;
  if (filter !== undefined && !isByType && !isById) return SYNTAX_ERROR;
  const wanted = new Set(values);
  const isWanted = (one: Client): boolean => {
    if (isByType) return wanted.has(one.subscriptionCount > 0 ? 'pubsub' : 'normal');
    return !isById || wanted.has(`${one.id}`);
  };
  return new Task(describeAll(isWanted, client));
}

function* describeAll(isWanted: (one: Client) => boolean, client: Client): TaskWork {
  const all = [...client.port.clients.values()];
  const parts: string[] = [];
  for (let at = 0; at < all.length; at += NAMES_AT_ONCE) {
    const wanted = all.slice(at, at + NAMES_AT_ONCE).filter(isWanted);
    const part = wanted.map((one) => `${describe(one)}\n`).join('');
    const refusal = client.link.refusalOf(part.length);
    if (refusal !== undefined) return refusal;
    client.runningBytes += part.length;
    parts.push(part);
    yield;
  }
  return verbatimReply(parts.join(''), client.protocol);
}

function describe(client: Client): string {
  const { id, name, addresses, channels, patterns, transaction, protocol } = client;
  const flags = client.subscriptionCount > 0 ? 'P' : 'N';
  return (
    `id=${id} addr=${addresses.remote} laddr=${addresses.local} name=${name} flags=${flags} db=${client.database} ` +
    `sub=${channels.size} psub=${patterns.size} ssub=${client.shardChannels.size} multi=${transaction?.commands.length ?? -1} ` +
    `resp=${protocol} ${NOT_MEASURED}`
  );
}
