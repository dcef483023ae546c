import { parseSize } from '../base/shared/size.js';
import { type NodeOptions, schemasOfOptions } from '../node/options.js';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
type LogLevel = (typeof LOG_LEVELS)[number];

/** The options of a node that `dle-server` can set, and the settings of the command itself. */
export interface Settings extends Omit<NodeOptions, 'dataDir'> {
  readonly dataDir?: string;
  readonly replaceLost?: boolean;
  readonly logLevel?: LogLevel;
}

export type SettingName = keyof Settings;

interface Described {
  /** Description in the help. */
  readonly describe: string;
  /** Whether the value is a number of bytes, which can be written as `64MB`. */
  readonly isSize?: boolean;
  /** Never shown. There is no flag, because other users can see the arguments of a process. */
  readonly isSecret?: boolean;
  /** There is no flag, only a variable and a field. */
  readonly isRare?: boolean;
  /** Whether a running node can apply a new value. */
  readonly isReloaded?: boolean;
  /** Whether the flag may be given several times. Its lists then add up. */
  readonly isRepeated?: boolean;
  /** Converts the text of a flag or variable. By default, that depends on the type. */
  readonly parse?: (text: string) => unknown;
}

export interface Setting extends Described {
  /** Default value in the help. Absent if there is none. */
  readonly byDefault?: string;
  readonly isSwitch?: boolean;
}

/** Returns the text itself if it is not a number, so that the error message can show it. */
function numberOrText(text: string): unknown {
  const value = Number(text);
  return text.trim() === '' || Number.isNaN(value) ? text : value;
}

function parseList(text: string): readonly string[] {
  return text.split(',').filter((part) => part.trim() !== '');
}

const DESCRIBED: Readonly<Record<SettingName, Described>> = {
  id: { describe: 'id of this node, unique in its cluster; auto: the node chooses one' },
  host: { describe: 'address to listen on' },
  port: { describe: 'port for members and clients' },
  advertise: { describe: 'host:port at which others reach this node (default: host and port)' },
  peers: { describe: 'the other members: host:port or id@host:port, separated by commas' },
  nodes: {
    describe:
      'how many nodes form the cluster (default: all in --peers, or 3 behind a shared name)',
  },
  join: { describe: "wait until 'dle member add' adds this node to a cluster; do not form one" },
  replaceLost: {
    describe: 'with --id auto: replace the member that had this address and lost its data',
  },
  priority: { describe: 'a healthy node with the highest priority leads: 0 to 100' },
  dataDir: { describe: 'the node keeps its data in <data-dir>/node-<id>' },
  http: { describe: 'port for health and metrics, or host:port (default: none)' },
  httpNames: { describe: 'additional host names of the console, separated by commas' },
  redisPort: { describe: 'port for Redis clients, on --host (default: none)' },
  redisAdvertise: {
    describe: 'host:port at which Redis clients reach this node (default: its Redis port)',
  },
  redisVersion: { describe: 'the version of Redis that the node reports; it adds no command' },
  redisRedeliver: {
    describe: 'a crash also undoes pops just after their replies, for keys with these prefixes',
    isRepeated: true,
    parse: parsePrefixes,
  },
  redisAtMostOnce: {
    describe: 'a crash undoes no pop, for keys with these prefixes',
    isRepeated: true,
    parse: parsePrefixes,
  },
  redisMasterNames: {
    describe: 'names of the master that the sentinels list besides dle, separated by commas',
    isRepeated: true,
  },
  tls: { describe: 'encrypt connections: off, optional or required' },
  tlsCert: { describe: 'file with the certificate of this node' },
  tlsKey: { describe: 'file with the private key of this node' },
  tlsCa: { describe: 'file with the certificate authorities of the members' },
  tlsClientCa: {
    describe: 'file with the certificate authorities of clients; clients then need a certificate',
  },
  adminToken: {
    describe: 'token of an administrator; if set, all clients need a token',
    isSecret: true,
  },
  adminTokenFile: {
    describe: 'file with tokens of administrators; if set, all clients need a token',
  },
  insecure: { describe: 'accept connections from other machines without TLS or tokens' },
  segmentSize: { describe: 'size of a segment file', isSize: true },
  compression: { describe: 'compress the data on disk; false: write new files uncompressed' },
  logRetentionBytes: {
    describe:
      'log kept for members that are down and for watches (default: 32MB to 256MB, by size and need)',
    isSize: true,
  },
  snapshotBytesPerSecond: {
    describe: 'rate limit for all snapshots and backups that this node sends',
    isSize: true,
    isReloaded: true,
  },
  electionTimeoutMs: {
    describe: 'election timeout: minimum time without a leader before an election',
    isRare: true,
  },
  heartbeatIntervalMs: {
    describe: 'time between the heartbeats of a leader',
    isRare: true,
  },
  automaticTransfers: {
    describe: 'a leader hands over to a faster or preferred node; false: only on request',
    isRare: true,
  },
  leaseReads: {
    describe: 'Redis reads rely on the lease of the leader; false: each waits for a majority',
    isRare: true,
  },
  stepTimeoutMs: { describe: 'time limit of a Redis command, transaction or script' },
  maxStepKeys: {
    describe: 'how many keys a Redis command, transaction or script may change',
    isRare: true,
  },
  maxStepBytes: {
    describe: 'how much a Redis command, transaction or script may write',
    isSize: true,
    isRare: true,
  },
  logLevel: {
    describe: 'how much to log on standard output: debug, info, warn or error',
    isReloaded: true,
  },
};

/** The forms of all settings, as JSON schemas. Some exist only in `dle-server`. */
const FORMS: Readonly<Record<string, { readonly type?: string; readonly default?: unknown }>> = {
  ...schemasOfOptions(),
  replaceLost: { type: 'boolean' },
  logLevel: { type: 'string', default: 'info' },
};

function settingOf(name: SettingName): Setting {
  const described = DESCRIBED[name];
  const { type, default: value } = FORMS[name]!;
  if (type === 'boolean') return { ...described, isSwitch: true };
  if (type === 'array') return { parse: parseList, ...described };
  const parse = described.isSize === true ? parseSize : numberOrText;
  const shown = described.isSize === true ? `${Number(value) / 1024 ** 2}MB` : `${value}`;
  return {
    ...described,
    ...(type === 'integer' && { parse }),
    ...(value !== undefined && { byDefault: shown }),
  };
}

export const SETTING_NAMES = Object.keys(DESCRIBED) as readonly SettingName[];

/** All settings of `dle-server`, by their names in the settings file. */
export const SETTINGS: Readonly<Record<SettingName, Setting>> = Object.fromEntries(
  SETTING_NAMES.map((name) => [name, settingOf(name)]),
) as Record<SettingName, Setting>;

export function hasFlag(name: SettingName): boolean {
  const { isSecret = false, isRare = false } = SETTINGS[name];
  return !isSecret && !isRare;
}

/** Returns `--data-dir` for `dataDir`. */
export function flagOf(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** Returns `DLE_DATA_DIR` for `dataDir`. */
export function variableOf(name: string): string {
  return `DLE_${name.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

/** As in roles, the empty prefix covers all keys. */
function parsePrefixes(text: string): string[] {
  return text === '' ? [''] : parseList(text).map((prefix) => prefix.trim());
}
