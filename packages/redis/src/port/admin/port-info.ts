import { type Backend, type Command, DATABASES, type Protocol } from '../../backend.js';
import {
  type Facts,
  giveInfo,
  type Section,
  type Sections,
  sectionsIn,
  versionFact,
} from '../../commands/info.js';
import { encodeReply } from '../../protocol/resp-writer.js';
import type { Later } from '../answers.js';
import type { PortClient } from '../client.js';
import { coveredFacts } from '../keys/covered-pops.js';
import type { Totals } from './totals.js';

/** The `INFO` fields by which clients and load balancers recognize a node that cannot serve. */
const OUT: Sections = {
  Persistence: () => ({ loading: 1, loading_eta_seconds: 1 }),
  Replication: () => ({ role: 'slave', master_link_status: 'down' }),
};

/** Answers `INFO`, with what the port and its backend know. */
export function info(words: Command, client: PortClient): Later {
  const sections = sectionsIn(words);
  const { backend } = client.port;
  return async () => {
    // While the leader is busy, the checks below are skipped: they would wait for the long script,
    // which the client may want to kill. A client that tracks keys still needs them.
    if (backend.isLeaderBusy && client.tracker === undefined) {
      return infoReply(sections, client.protocol, sectionsOf(client));
    }
    const serves = (await backend.problem(client.link.hasSentInline)) === undefined;
    // Clients send `INFO` whenever they connect, so without a leader they get the local counts.
    if (sections.includes('Keyspace') && serves && !backend.isCutOff) {
      await backend.catchUp().catch(() => {});
      // After this wait, a tracking client has the invalidations of all earlier writes.
      if (client.tracker !== undefined) await client.port.tracking.caughtUp().catch(() => {});
    }
    return infoReply(sections, client.protocol, { ...sectionsOf(client), ...(!serves && OUT) });
  };
}

/** Returns the sections of `INFO`. None may loop over the clients, as thousands connect at once. */
function sectionsOf({ port, link }: PortClient): Sections {
  const { backend, clients, subscriptions, totals, waiters, tracking } = port;
  const { stats, limits } = backend;
  return {
    Server: () => ({ ...versionFact(backend), tcp_port: backend.endpoints().own.port }),
    Clients: () => ({
      connected_clients: clients.size,
      cluster_connections: 0,
      maxclients: limits?.clients,
      blocked_clients: waiters.blockedCount,
      tracking_clients: tracking.caches.size,
      clients_in_timeout_table: waiters.timedCount,
      total_blocking_keys: waiters.keyCount,
    }),
    Memory: () => ({
      number_of_cached_scripts: stats?.scripts,
      mem_clients_slaves: 0,
      mem_clients_normal: stats?.clientBytes,
    }),
    Stats: () => {
      const rates = totals.ratesAt(link.host.now());
      return {
        total_connections_received: totals.connections,
        total_commands_processed: totals.commands,
        instantaneous_ops_per_sec: rates.commands,
        total_net_input_bytes: totals.receivedBytes,
        total_net_output_bytes: totals.sentBytes,
        instantaneous_input_kbps: (rates.receivedBytes / 1_024).toFixed(2),
        instantaneous_output_kbps: (rates.sentBytes / 1_024).toFixed(2),
        rejected_connections: stats?.rejectedConnections,
        sync_full: 0,
        sync_partial_ok: 0,
        sync_partial_err: 0,
        expired_keys: stats?.expiredKeys,
        evicted_keys: 0,
        keyspace_hits: stats?.hits,
        keyspace_misses: stats?.misses,
        pubsub_channels: subscriptions.channels.count,
        pubsub_patterns: subscriptions.patterns.count,
        pubsubshard_channels: subscriptions.shardChannels.count,
        latest_fork_usec: 0,
        total_forks: 0,
        tracking_total_keys: tracking.keyCount,
        tracking_total_items: tracking.itemCount,
        tracking_total_prefixes: tracking.prefixCount,
        total_error_replies: totals.errors,
        total_reads_processed: totals.reads,
        total_writes_processed: totals.writes,
        ...coveredFacts(backend.receipts?.covered),
      };
    },
    Commandstats: () => commandStatsOf(totals),
    Errorstats: () =>
      Object.fromEntries(
        [...totals.byError].map(([code, n]) => [
          `errorstat_${code.replace(/[#:]/g, '_')}`,
          `count=${n}`,
        ]),
      ),
    Keyspace: () => keyspaceOf(backend),
  };
}

function commandStatsOf({ byCommand }: Totals): Facts {
  const lines: Record<string, string> = {};
  for (const [name, { calls, ms, rejected, failed }] of byCommand) {
    if (calls + rejected === 0) continue;
    const usec = Math.round(ms * 1_000);
    lines[`cmdstat_${name}`] =
      `calls=${calls},usec=${usec},usec_per_call=${(usec / (calls || 1)).toFixed(2)},` +
      `rejected_calls=${rejected},failed_calls=${failed}`;
  }
  return lines;
}

function keyspaceOf(backend: Backend): Facts {
  const lines: Record<string, string> = {};
  for (let database = 0; database < DATABASES; database++) {
    const { keyCount, expiring } = backend.countsIn(database);
    if (keyCount === 0) continue;
    const averageTtl = Math.round(expiring?.averageTtlMs ?? 0);
    lines[`db${database}`] =
      `keys=${keyCount},expires=${expiring?.keys ?? 0},avg_ttl=${averageTtl}`;
  }
  return lines;
}

function infoReply(sections: readonly Section[], protocol: Protocol, more: Sections): Uint8Array {
  return encodeReply(protocol, (to) => giveInfo(to, sections, more));
}
