import { timeOfDay } from '@dle/common';
import type { Command, Endpoint, Protocol } from '../backend.js';
import { CommandTable } from '../commands/table.js';
import { SYNTAX_ERROR } from '../protocol/errors.js';
import {
  abortedReply,
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  integerReply,
  mapReply,
  OK,
  textReply,
  verbatimReply,
} from '../protocol/replies.js';
import { latin1 } from '../protocol/words.js';
import type { Client } from './client.js';
import { type PortCommand, portCommand } from './port-command.js';
import { VERSION } from './redis-version.js';

const NO_CLUSTER = errorMessage('ERR This instance has cluster support disabled');
const NO_MASTER = errorMessage('ERR No such master with that name');
const MASTER = 'master';

/** What clients ask about the server and its cluster. */
export const SERVER_COMMANDS: readonly PortCommand[] = [
  portCommand('info', -1, info),
  portCommand('time', 1, time),
  portCommand('role', 1, () => arrayReply([textReply(MASTER), integerReply(0), EMPTY_ARRAY])),
  portCommand('cluster', -2, () => NO_CLUSTER),
  portCommand('readonly', 1, () => NO_CLUSTER),
  portCommand('readwrite', 1, () => NO_CLUSTER),
  // Tools show these beside the keys. There are no modules, and no slow commands are kept.
  {
    ...portCommand('module', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([portCommand('list', 2, () => EMPTY_ARRAY)]),
  },
  {
    ...portCommand('slowlog', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([
      portCommand('get', -2, () => EMPTY_ARRAY),
      portCommand('len', 2, () => integerReply(0)),
      portCommand('reset', 2, () => OK),
    ]),
  },
  {
    ...portCommand('function', -2, () => SYNTAX_ERROR),
    // There are none. The tests of Redis begin with it.
    subcommands: new CommandTable([portCommand('flush', -2, () => OK)]),
  },
  {
    ...portCommand('sentinel', -2, () => SYNTAX_ERROR),
    // Each node says that it is the master itself, whatever its name: all nodes take all commands.
    subcommands: new CommandTable([
      portCommand('get-master-addr-by-name', 3, (_words, client) => {
        const { backend } = client.port;
        if (backend.isCutOff) return abortedReply(client.protocol);
        const { host, port } = backend.endpoints().own;
        return arrayReply([textReply(host), textReply(`${port}`)]);
      }),
      portCommand('master', 3, (words, client) =>
        client.port.backend.isCutOff ? NO_MASTER : master(latin1(words[2]!), client),
      ),
      portCommand('masters', 2, (_words, client) =>
        client.port.backend.isCutOff ? EMPTY_ARRAY : arrayReply([master('dle', client)]),
      ),
      portCommand('sentinels', 3, (_words, client) =>
        arrayReply(
          client.port.backend
            .endpoints()
            .others.map((endpoint) => instance(endpoint, { flags: 'sentinel' }, client.protocol)),
        ),
      ),
      portCommand('replicas', 3, () => EMPTY_ARRAY),
      portCommand('slaves', 3, () => EMPTY_ARRAY),
    ]),
  },
];

function master(name: string, client: Client): Uint8Array {
  const { own, others } = client.port.backend.endpoints();
  const facts = {
    flags: MASTER,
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

function time(): Uint8Array {
  const now = timeOfDay();
  const seconds = Math.floor(now / 1_000);
  const microseconds = (now % 1_000) * 1_000;
  return arrayReply([textReply(`${seconds}`), textReply(`${microseconds}`)]);
}

function info(words: Command, client: Client): Uint8Array {
  const { backend, clients } = client.port;
  const memory = process.memoryUsage.rss();
  const sections: Readonly<Record<string, Readonly<Record<string, string | number>>>> = {
    Server: {
      redis_version: VERSION,
      redis_mode: 'standalone',
      arch_bits: 64,
      process_id: process.pid,
      tcp_port: backend.endpoints().own.port,
      uptime_in_seconds: Math.floor(process.uptime()),
      uptime_in_days: Math.floor(process.uptime() / 86_400),
    },
    Clients: { connected_clients: clients.size },
    Memory: {
      used_memory: memory,
      used_memory_human: `${(memory / 1024 ** 2).toFixed(2)}M`,
      used_memory_rss: memory,
      maxmemory: 0,
      maxmemory_policy: 'noeviction',
    },
    Persistence: { loading: 0 },
    Replication: { role: MASTER, connected_slaves: 0 },
    Cluster: { cluster_enabled: 0 },
    Keyspace: backend.keyCount > 0 ? { db0: `keys=${backend.keyCount},expires=0,avg_ttl=0` } : {},
  };
  const asked = new Set(words.slice(1).map((word) => latin1(word).toLowerCase()));
  const hasAll =
    asked.size === 0 || ['all', 'default', 'everything'].some((name) => asked.has(name));
  const text = Object.entries(sections)
    .filter(([name]) => hasAll || asked.has(name.toLowerCase()))
    .map(([name, facts]) => {
      const lines = Object.entries(facts).map(([fact, value]) => `${fact}:${value}\r\n`);
      return `# ${name}\r\n${lines.join('')}`;
    });
  return verbatimReply(text.join('\r\n'), client.protocol);
}
