import { latin1 } from '@dle/common/internal';
import type { Endpoint, Protocol } from '../backend.js';
import { CommandTable } from '../commands/table.js';
import { SYNTAX_ERROR } from '../protocol/errors.js';
import {
  abortedReply,
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  mapReply,
  textReply,
} from '../protocol/replies.js';
import type { Client } from './client.js';
import { type PortCommand, portCommand } from './port-command.js';

const NO_MASTER = errorMessage('ERR No such master with that name');
const DEFAULT_NAME = 'dle';

/** Each node says that it is the master itself, whatever its name: all nodes take all commands. */
export const SENTINEL_COMMAND: PortCommand = {
  ...portCommand('sentinel', -2, () => SYNTAX_ERROR),
  subcommands: new CommandTable([
    portCommand('get-master-addr-by-name', 3, (words, client) => async () => {
      if (!(await becomesMaster(latin1(words[2]!), client))) return abortedReply(client.protocol);
      const { host, port } = client.port.backend.endpoints().own;
      return arrayReply([textReply(host), textReply(`${port}`)]);
    }),
    portCommand('master', 3, (words, client) => async () => {
      const name = latin1(words[2]!);
      return (await becomesMaster(name, client)) ? master(name, client) : NO_MASTER;
    }),
    portCommand('masters', 2, (_words, client) => async () => {
      if (!(await becomesMaster(DEFAULT_NAME, client))) return EMPTY_ARRAY;
      return arrayReply([master(DEFAULT_NAME, client)]);
    }),
    portCommand('sentinels', 3, (_words, { port, protocol }) => {
      const { others } = port.backend.endpoints();
      return arrayReply(others.map((other) => instance(other, { flags: 'sentinel' }, protocol)));
    }),
    portCommand('replicas', 3, () => EMPTY_ARRAY),
    portCommand('slaves', 3, () => EMPTY_ARRAY),
  ]),
};

/** Clients stay with the master that they are told, so only a node that reaches its cluster is one. */
async function becomesMaster(name: string, { port }: Client): Promise<boolean> {
  if (port.backend.isCutOff) return false;
  try {
    await port.backend.catchUp?.();
  } catch {
    return false;
  }
  port.subscriptions.masters.named(name);
  return true;
}

function master(name: string, client: Client): Uint8Array {
  const { own, others } = client.port.backend.endpoints();
  const facts = {
    flags: 'master',
    'num-slaves': '0',
    'num-other-sentinels': `${others.length}`,
    quorum: `${Math.floor((others.length + 1) / 2) + 1}`,
  };
  return instance(own, facts, client.protocol, name);
}

function instance(
  { host, port }: Endpoint,
  facts: Readonly<Record<string, string>>,
  protocol: Protocol,
  name = `${host}:${port}`,
): Uint8Array {
  const all = { name, ip: host, port: `${port}`, runid: `${host}:${port}`, ...facts };
  return mapReply(Object.entries(all).flat().map(textReply), protocol);
}
