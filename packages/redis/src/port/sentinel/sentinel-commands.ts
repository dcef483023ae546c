import { isDleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Endpoint, Master, Protocol } from '../../backend.js';
import { CommandTable } from '../../commands/table.js';
import { SYNTAX_ERROR } from '../../protocol/errors.js';
import {
  abortedReply,
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  mapReply,
  OK,
  textReply,
} from '../../protocol/replies.js';
import type { PortClient } from '../client.js';
import { type PortCommand, portCommand } from '../port-command.js';
import { DEFAULT_NAME, quorumWith } from './masters.js';

const NO_MASTER = errorMessage('ERR No such master with that name');

/** The command `SENTINEL`. All nodes name the same master under any name: see `Masters`. */
export const SENTINEL_COMMAND: PortCommand = {
  ...portCommand('sentinel', -2, () => SYNTAX_ERROR),
  subcommands: new CommandTable([
    portCommand('get-master-addr-by-name', 3, (words, client) => async () => {
      const master = await client.port.masters.find(latin1(words[2]!));
      if (master === undefined) return abortedReply(client.protocol);
      return arrayReply([textReply(master.host), textReply(`${master.port}`)]);
    }),
    portCommand('master', 3, (words, client) => async () => {
      const name = latin1(words[2]!);
      const master = await client.port.masters.find(name);
      return master === undefined ? NO_MASTER : describeMaster(master, name, client);
    }),
    portCommand('masters', 2, (_words, client) => async () => {
      const { masters } = client.port;
      const master = await masters.find(DEFAULT_NAME);
      if (master === undefined) return EMPTY_ARRAY;
      const names = new Set([DEFAULT_NAME, ...masters.namesOf(master)]);
      return arrayReply([...names].map((name) => describeMaster(master, name, client)));
    }),
    portCommand('sentinels', 3, (_words, { port, protocol }) => {
      const { others } = port.backend.endpoints();
      return arrayReply(others.map((other) => instance(other, { flags: 'sentinel' }, protocol)));
    }),
    portCommand('failover', 3, (words, { port, caller }) => async () => {
      port.backend.requireAdmin(caller!);
      if ((await port.masters.find(latin1(words[2]!))) === undefined) return NO_MASTER;
      try {
        await port.backend.failOver();
        return OK;
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_TRANSFER_FAILED')) throw thrown;
        return errorMessage(`NOGOODSLAVE ${thrown.message}`);
      }
    }),
    portCommand('replicas', 3, () => EMPTY_ARRAY),
    portCommand('slaves', 3, () => EMPTY_ARRAY),
  ]),
};

function describeMaster(master: Master, name: string, client: PortClient): Uint8Array {
  const { others } = client.port.backend.endpoints();
  const facts = {
    flags: 'master',
    'role-reported': 'master',
    'config-epoch': `${master.epoch}`,
    'num-slaves': '0',
    'num-other-sentinels': `${others.length}`,
    quorum: `${quorumWith(others)}`,
  };
  return instance(master, facts, client.protocol, name);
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
