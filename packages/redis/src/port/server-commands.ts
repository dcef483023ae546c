import { VERSION as DLE_VERSION, latin1 } from '@dle/common/internal';
import { type Backend, type Command, DATABASES } from '../backend.js';
import { CommandTable } from '../commands/table.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { VERSION } from '../protocol/redis-version.js';
import {
  arrayReply,
  EMPTY_ARRAY,
  errorMessage,
  integerReply,
  OK,
  textReply,
  verbatimReply,
} from '../protocol/replies.js';
import type { Later } from './answers.js';
import type { Client } from './client.js';
import { type PortCommand, portCommand } from './port-command.js';

const NO_CLUSTER = errorMessage('ERR This instance has cluster support disabled');
const BAD_TIMEOUT = errorMessage('ERR timeout is not an integer or out of range');
const NEGATIVE_TIMEOUT = errorMessage('ERR timeout is negative');
const MASTER = 'master';

/** What clients ask about the server and its cluster. */
export const SERVER_COMMANDS: readonly PortCommand[] = [
  portCommand('info', -1, info),
  portCommand('wait', 3, waitForReplicas),
  portCommand('role', 1, () => arrayReply([textReply(MASTER), integerReply(0), EMPTY_ARRAY])),
  portCommand('cluster', -2, () => NO_CLUSTER),
  portCommand('readonly', 1, () => NO_CLUSTER),
  portCommand('readwrite', 1, () => NO_CLUSTER),
  // Tools show these beside the keys. There are no modules, and nothing slow is recorded.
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
    ...portCommand('latency', -2, () => SYNTAX_ERROR),
    subcommands: new CommandTable([portCommand('latest', 2, () => EMPTY_ARRAY)]),
  },
  {
    ...portCommand('function', -2, () => SYNTAX_ERROR),
    // There are none. The tests of Redis begin with it.
    subcommands: new CommandTable([portCommand('flush', -2, () => OK)]),
  },
];

/** A write has its reply only when a majority has it, so there is nothing to wait for. */
function waitForReplicas(words: Command, { port }: Client): Uint8Array {
  const timeoutMs = parseInteger(words[2]!);
  if (Number.isNaN(parseInteger(words[1]!))) return NOT_AN_INTEGER;
  if (Number.isNaN(timeoutMs)) return BAD_TIMEOUT;
  return timeoutMs < 0 ? NEGATIVE_TIMEOUT : integerReply(port.backend.replicas ?? 0);
}

function info(words: Command, client: Client): Later {
  const asked = new Set(words.slice(1).map((word) => latin1(word).toLowerCase()));
  const hasAll =
    asked.size === 0 || ['all', 'default', 'everything'].some((name) => asked.has(name));
  const isAsked = (section: string): boolean => hasAll || asked.has(section);
  const { backend } = client.port;
  return async () => {
    // Clients ask whenever they connect. Without a leader, they get the keys that this node has.
    if (isAsked('keyspace') && !backend.isCutOff) await backend.catchUp?.().catch(() => {});
    return describe(isAsked, client);
  };
}

function describe(isAsked: (section: string) => boolean, client: Client): Uint8Array {
  const { backend, clients, subscriptions, totals } = client.port;
  const memory = process.memoryUsage.rss();
  const cpu = process.cpuUsage();
  const sections: Readonly<Record<string, Readonly<Record<string, string | number>>>> = {
    Server: {
      redis_version: VERSION,
      dle_version: DLE_VERSION,
      redis_mode: 'standalone',
      arch_bits: 64,
      process_id: process.pid,
      tcp_port: backend.endpoints().own.port,
      uptime_in_seconds: Math.floor(process.uptime()),
      uptime_in_days: Math.floor(process.uptime() / 86_400),
    },
    Clients: {
      ...(backend.limits && { maxclients: backend.limits.clients }),
      blocked_clients: client.port.waiters.blockedCount,
      connected_clients: clients.size,
    },
    Memory: {
      used_memory: memory,
      used_memory_human: `${(memory / 1024 ** 2).toFixed(2)}M`,
      used_memory_rss: memory,
      maxmemory: 0,
      maxmemory_policy: 'noeviction',
    },
    Persistence: { loading: 0 },
    Stats: {
      total_connections_received: totals.connections,
      total_commands_processed: totals.commands,
      total_error_replies: totals.errors,
      evicted_keys: 0,
      pubsub_channels: subscriptions.channels.count,
      pubsub_patterns: subscriptions.patterns.count,
      pubsubshard_channels: subscriptions.shardChannels.count,
    },
    Replication: { role: MASTER, connected_slaves: 0 },
    CPU: {
      used_cpu_sys: (cpu.system / 1e6).toFixed(6),
      used_cpu_user: (cpu.user / 1e6).toFixed(6),
    },
    Cluster: { cluster_enabled: 0 },
    Keyspace: keyspaceOf(backend),
  };
  const text = Object.entries(sections)
    .filter(([name]) => isAsked(name.toLowerCase()))
    .map(([name, facts]) => {
      const lines = Object.entries(facts).map(([fact, value]) => `${fact}:${value}\r\n`);
      return `# ${name}\r\n${lines.join('')}`;
    });
  return verbatimReply(text.join('\r\n'), client.protocol);
}

function keyspaceOf(backend: Backend): Readonly<Record<string, string>> {
  const lines: Record<string, string> = {};
  for (let database = 0; database < (backend.countsIn ? DATABASES : 1); database++) {
    const { keyCount, expiring } = backend.countsIn?.(database) ?? backend;
    if (keyCount === 0) continue;
    const averageTtl = Math.round(expiring?.averageTtlMs ?? 0);
    lines[`db${database}`] =
      `keys=${keyCount},expires=${expiring?.keys ?? 0},avg_ttl=${averageTtl}`;
  }
  return lines;
}
