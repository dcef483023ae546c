import { randomBytes } from 'node:crypto';
import { machine, release, totalmem, type } from 'node:os';
import { VERSION as DLE_VERSION, latin1, residentBytes, timeOfDay } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { VERSION } from '../protocol/redis-version.js';

/** The fields of a section of `INFO`. Fields whose value is undefined are left out. */
export type Facts = Readonly<Record<string, string | number | undefined>>;

const SECTIONS = [
  'Server',
  'Clients',
  'Memory',
  'Persistence',
  'Stats',
  'Replication',
  'CPU',
  'Modules',
  'Commandstats',
  'Errorstats',
  'Cluster',
  'Keyspace',
] as const;

export type Section = (typeof SECTIONS)[number];
export type Sections = Partial<Record<Section, () => Facts>>;

/** No section has a longer name. */
const MAX_NAME_BYTES = 16;

let identity: { readonly os: string; readonly run_id: string } | undefined;

/**
 * The sections that describe the process. A script gets only these, because it does not run in a
 * port.
 */
const OF_PROCESS: Sections = {
  Server: () => {
    identity ??= {
      // With `Windows` here, Redisson expects 4 bytes from the `L` of `struct.pack`. It has 8.
      os: `${type().replace('Windows_NT', 'Win32')} ${release()} ${machine()}`,
      run_id: randomBytes(20).toString('hex'),
    };
    return {
      redis_version: VERSION,
      dle_version: DLE_VERSION,
      redis_mode: 'standalone',
      ...identity,
      arch_bits: /64|s390x/.test(process.arch) ? 64 : 32,
      process_id: process.pid,
      server_time_usec: Math.floor(timeOfDay() * 1_000),
      uptime_in_seconds: Math.floor(process.uptime()),
      uptime_in_days: Math.floor(process.uptime() / 86_400),
      executable: Buffer.from(process.execPath).toString('latin1'),
      config_file: '',
      io_threads_active: 0,
    };
  },
  Memory: () => {
    const { used, peak } = memoryOfProcess();
    return {
      ...size('used_memory', used),
      ...size('used_memory_rss', used),
      ...size('used_memory_peak', peak),
      used_memory_peak_perc: `${((100 * used) / peak).toFixed(2)}%`,
      ...size('total_system_memory', totalmem()),
      number_of_functions: 0,
      number_of_libraries: 0,
      ...size('maxmemory', 0),
      maxmemory_policy: 'noeviction',
      // Redis defines this as `used_memory_rss` divided by `used_memory`, which are equal here.
      mem_fragmentation_ratio: '1.00',
      mem_fragmentation_bytes: 0,
      active_defrag_running: 0,
      lazyfree_pending_objects: 0,
    };
  },
  // Each write is in the log before its reply, so nothing ever waits to be saved.
  Persistence: () => ({
    loading: 0,
    async_loading: 0,
    rdb_changes_since_last_save: 0,
    rdb_bgsave_in_progress: 0,
    rdb_last_save_time: lastSave(),
    rdb_last_bgsave_status: 'ok',
    aof_enabled: 1,
    aof_rewrite_in_progress: 0,
    aof_rewrite_scheduled: 0,
    aof_last_bgrewrite_status: 'ok',
  }),
  // The other nodes are not listed as replicas, because each of them accepts writes.
  Replication: () => ({
    role: 'master',
    connected_slaves: 0,
    master_failover_state: 'no-failover',
    master_repl_offset: 0,
    repl_backlog_active: 0,
  }),
  CPU: () => {
    const { system, user } = process.cpuUsage();
    return { used_cpu_sys: (system / 1e6).toFixed(6), used_cpu_user: (user / 1e6).toFixed(6) };
  },
  Modules: () => ({}),
  Cluster: () => ({ cluster_enabled: 0 }),
};

/** Returns the sections that the words of an `INFO` ask for. */
export function sectionsIn(words: Command): readonly Section[] {
  const asked = new Set(
    words.slice(1).map((word) => latin1(word.subarray(0, MAX_NAME_BYTES)).toLowerCase()),
  );
  if (asked.has('all') || asked.has('everything')) return SECTIONS;
  const hasDefault = asked.size === 0 || asked.has('default');
  return SECTIONS.filter(
    (name) => asked.has(name.toLowerCase()) || (hasDefault && name !== 'Commandstats'),
  );
}

/** Returns the field `redis_version`, for the section `Server`. */
export function versionFact(source: { readonly redisVersion?: string | undefined }): Facts {
  return { redis_version: source.redisVersion ?? VERSION };
}

/** Replies to `INFO` with the fields of the process, merged with those in `more`. */
export function giveInfo(to: Receiver, sections: readonly Section[], more: Sections): Replied {
  const texts = sections
    .filter((name) => name in OF_PROCESS || name in more)
    .map((name) => {
      const lines = Object.entries({ ...OF_PROCESS[name]?.(), ...more[name]?.() })
        .filter(([, value]) => value !== undefined)
        .map(([fact, value]) => `${fact}:${value}\r\n`);
      return `# ${name}\r\n${lines.join('')}`;
    });
  return to.verbatim(latin1(Buffer.from(texts.join('\r\n'))), 'txt');
}

/** Returns the current and the peak resident memory, in bytes. */
export function memoryOfProcess(): { readonly used: number; readonly peak: number } {
  const used = residentBytes();
  return { used, peak: Math.max(used, process.resourceUsage().maxRSS * 1_024) };
}

/** The Unix time in seconds up to which all writes are on disk. */
export function lastSave(): number {
  return Math.floor(timeOfDay() / 1_000);
}

function size(name: string, bytes: number): Facts {
  const unit = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
  const human = unit === 0 ? `${bytes}B` : (bytes / 1_024 ** unit).toFixed(2) + 'BKMGTP'[unit];
  return { [name]: bytes, [`${name}_human`]: human };
}
