import { inspect } from 'node:util';
import {
  type Clock,
  checkOptions,
  DleError,
  type Logger,
  type OptionNames,
  type Random,
} from '@dle/common';
import type { Complete } from '@dle/common/internal';
import { type AdmissionOptions, parseAddress, type Sockets } from '@dle/net';
import { isWildcard } from '@dle/net/internal';
import { MAX_NODE_ID } from '@dle/protocol/internal';
import { REDIS_VERSION } from '@dle/redis/internal';
import type { LogStoreOptions } from '@dle/storage';
import { absolutePath, type Vfs } from '@dle/storage/internal';
import { z } from 'zod';
import {
  type CredentialOptions,
  type TlsMode,
  TOKEN_PATTERN,
} from '../base/security/credentials.js';
import type { PeerHint } from '../base/shared/member.js';
import { DEFAULT_STEP_LIMITS } from '../base/shared/step-limits.js';
import type { StartBeatThread } from '../cluster/peers/busy-heartbeats/heartbeat-thread.js';
import type { Consensus, CoreTuning } from '../cluster/raft/raft-runner.js';

/** What a `DirectoryPort` reads of its node. */
export interface ServedNode {
  readonly consensus: Consensus | undefined;
  readonly maxConnections: number;
}

/** What a node calls of a `DirectoryPort`. That class would make this file need the types of Node. */
interface HeldPort extends Sockets {
  /** For the clients that the node itself opens. */
  readonly here: Sockets;
  open(node: ServedNode): void;
  release(): Promise<void>;
}

/** For tests, which cannot afford to reach the real limits. */
export interface LowerLimits {
  readonly limits?: AdmissionOptions;
}

/** Options of `createNode`: the settings of `dle-server`. */
export interface NodeOptions {
  /** Id of this node, unique in its cluster. Default 1. */
  readonly id?: number | undefined;
  /** Address to listen on. Default 127.0.0.1. */
  readonly host?: string | undefined;
  /** Port for members and clients. 0 selects a free port. Default 9001. */
  readonly port?: number | undefined;
  /** `host:port` at which others reach this node. Default: `host` and `port`. */
  readonly advertise?: string | undefined;
  /**
   * Addresses of the other members, `host:port` or `id@host:port`; at most 31. They are needed to
   * form the cluster. After that, the node uses them only to find members that have moved. Default:
   * none, which forms a cluster of one node.
   */
  readonly peers?: readonly string[] | undefined;
  /**
   * How many nodes form the cluster, 1 to 32. Default: all that `peers` names, or three if `peers`
   * has a name that several nodes share, such as that of a load balancer. Has no effect once the
   * node is in a cluster.
   */
  readonly nodes?: number | undefined;
  /**
   * Never form a cluster, but wait until this node is added to one (`dle member add`). Has no
   * effect once the node is in a cluster. Default false.
   */
  readonly join?: boolean | undefined;
  /**
   * Parent of this node's data directory `node-<id>`: a path or a `file:` URL. A relative path is
   * resolved when the node is created. Default ./data.
   */
  readonly dataDir?: string | URL | undefined;
  /** Size of a segment file in bytes, 4 KiB to 1 GiB. Default 64 MiB. */
  readonly segmentSize?: number | undefined;
  /**
   * Whether to compress the files that compaction and snapshots write, once the upgrade of the
   * cluster is finished. The members of a cluster may differ in it. Default true.
   */
  readonly compression?: boolean | undefined;
  /**
   * How many bytes of the log are kept for members that are down. A member that needs older entries
   * receives a snapshot. Watches can resume within the same entries. Default: 32 to 256 MiB. That
   * is 1/16 of the uncompressed data, and more while a member is down, a watch is far behind or an
   * upgrade is unfinished.
   */
  readonly logRetentionBytes?: number | undefined;
  /**
   * Bandwidth for all snapshots and backups of this node, in bytes per second; at least 512 KiB.
   * Default 64 MiB: half the bandwidth of a 1 Gbit/s network, and about a tenth of the main
   * thread's time on both sides.
   */
  readonly snapshotBytesPerSecond?: number | undefined;
  /**
   * Shortest time without a leader before an election, 50 to 60,000 ms. Each wait is random, up to
   * twice as long. The default of 500 is ten heartbeats: longer than the pauses of a healthy
   * process and disk, and short enough to replace a leader within a second.
   */
  readonly electionTimeoutMs?: number | undefined;
  /**
   * From 0 to 100. The leadership goes to a healthy voter with the highest priority, so give a far
   * or small node a lower one. Default 50.
   */
  readonly priority?: number | undefined;
  /**
   * Whether this node hands the leadership on when it is degraded, or when another node has a
   * higher priority or is the master of the sentinels. Default true.
   */
  readonly automaticTransfers?: boolean | undefined;
  /**
   * Whether Redis reads and reads of the level `lease` rely on the lease of the leader, and so on
   * clocks. Without it, each waits for a majority. Default true.
   */
  readonly leaseReads?: boolean | undefined;
  /** Time between two heartbeats of an idle leader, 5 to 10,000 ms. Default 50. */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * How long a Redis command, transaction or script may run, 10 to 600,000 ms. Other clients wait
   * meanwhile. One that takes longer is stopped, and changes nothing. Default 10,000.
   */
  readonly stepTimeoutMs?: number | undefined;
  /**
   * How many keys a Redis command, transaction or script may change, 10,000 to 8,388,608. Default
   * 1,048,576.
   */
  readonly maxStepKeys?: number | undefined;
  /**
   * How many bytes a Redis command, transaction or script may write, 16 MiB to 1 GiB. The node
   * needs three times as much memory. Default 256 MiB.
   */
  readonly maxStepBytes?: number | undefined;
  /**
   * Whether connections are encrypted: `off`, `required`, or `optional`. `optional` accepts both
   * kinds while a cluster changes to TLS. Default `off`.
   */
  readonly tls?: TlsMode | undefined;
  /** File with the certificate of this node, in PEM format. */
  readonly tlsCert?: string | undefined;
  /** File with the private key of the certificate. */
  readonly tlsKey?: string | undefined;
  /** File with the certificates of the authorities that sign member certificates. */
  readonly tlsCa?: string | undefined;
  /**
   * File with the certificates of the authorities that sign client certificates. If set, clients
   * need a certificate.
   */
  readonly tlsClientCa?: string | undefined;
  /** Token of an administrator. If set, all clients need a token. */
  readonly adminToken?: string | undefined;
  /** File with tokens of administrators, one per line. */
  readonly adminTokenFile?: string | undefined;
  /**
   * Lets `host` and `http` be other addresses than localhost without `tls: 'required'` and a token
   * of an administrator. Default false.
   */
  readonly insecure?: boolean | undefined;
  /** Port for health and metrics over HTTP, on 127.0.0.1, or `host:port`. Default: no such port. */
  readonly http?: number | string | undefined;
  /**
   * Further host names under which browsers may open the console, such as that of a reverse proxy.
   * Default: none.
   */
  readonly httpNames?: readonly string[] | undefined;
  /** Port for Redis clients, on `host`. 0 selects a free port. Default: no such port. */
  readonly redisPort?: number | undefined;
  /**
   * `host:port` at which Redis clients reach this node, such as a published port of a container.
   * Default: the host of `advertise`, and `redisPort`.
   */
  readonly redisAdvertise?: string | undefined;
  /**
   * The version of Redis that the node reports, such as `7.4.0` for the caches of redis-py and
   * Jedis. It adds no command. Scripts see the version of the node that runs them. Default:
   * `7.2.4`.
   */
  readonly redisVersion?: string | undefined;
  /**
   * Pops at this node from keys with these prefixes, also from sets, are undone if the node is lost
   * shortly after its reply, and not only before it. Default: none.
   */
  readonly redisRedeliver?: readonly string[] | undefined;
  /**
   * Pops at this node from keys with these prefixes are never undone after a crash, which can then
   * lose their elements. Default: none.
   */
  readonly redisAtMostOnce?: readonly string[] | undefined;
  /** Names of the master that `SENTINEL MASTERS` lists besides `dle`. Default: none. */
  readonly redisMasterNames?: readonly string[] | undefined;
}

/** A clock, random source, logger or network to use in place of the real one. */
export interface NodeComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Default: the file system of this machine. */
  readonly vfs?: Vfs | undefined;
  /** Default: the network of this machine. */
  readonly sockets?: Sockets | undefined;
  /** Default: a real thread, unless `sockets` is set. @internal */
  readonly startBeatThread?: StartBeatThread | undefined;
  /** The socket in a directory that `open` holds. Default: taken over from it. @internal */
  readonly directoryPort?: HeldPort | undefined;
  /** The defaults suit every deployment; simulations draw unusual values. @internal */
  readonly tuning?:
    | {
        readonly store?: Omit<LogStoreOptions, 'segmentSize' | 'replicated'>;
        readonly core?: CoreTuning;
        /** Returns the CPU time of the process so far, in milliseconds. */
        readonly cpuMs?: () => number;
        readonly snapshotChunkBytes?: number;
        /** A larger Redis step is written in pieces of this size. */
        readonly pieceBytes?: number;
      }
    | undefined;
}

/**
 * Whether the node is that of `open`. It has no other members and no operator, so it waits for no
 * repair: if it fails, it stops, and any process can start the next one.
 */
export function isHolder({ directoryPort, sockets }: NodeComponents): boolean {
  return directoryPort !== undefined && directoryPort === sockets;
}

export interface ResolvedOptions
  extends Complete<
      Omit<
        NodeOptions,
        | 'peers'
        | 'nodes'
        | 'advertise'
        | 'dataDir'
        | 'http'
        | 'redisPort'
        | 'redisAdvertise'
        | 'logRetentionBytes'
        | keyof CredentialOptions
      >
    >,
    CredentialOptions {
  readonly advertise: string | undefined;
  readonly http: string | undefined;
  readonly redisPort: number | undefined;
  readonly redisAdvertise: string | undefined;
  readonly logRetentionBytes: number | undefined;
  readonly peers: readonly PeerHint[];
  readonly nodes: number | undefined;
  readonly dataDir: string;
}

/** Returns the name of an option for error messages. `dle-server` returns the name of its flag. */
export type NameOption = (option: string) => string;

/** Schema of a whole number. `what` names the unit in error messages. */
function integerBetween(min: number, max: number, what = ''): z.ZodNumber {
  const takes = `a whole number ${what}from ${min} to ${max}`;
  return z.int(takes).min(min, takes).max(max, takes);
}

/** Options whose values must not appear in error messages. */
const SECRETS: ReadonlySet<string> = new Set(['adminToken']);

/** A new cluster has at most this many peers, and the node itself. */
const MAX_PEERS = 31;
const PEERS = "a list of addresses, such as ['localhost:9002', 'localhost:9003']";
const HOST_NAMES = "a list of host names without scheme, port or path, such as ['dle.example.com']";
const HOST_NAME = /^[^\s/:@*?#]+$/;
const PREFIXES = "a list of at most 64 prefixes of up to 256 characters, such as ['queue:']";
const MASTERS = "a list of at most 64 names in ASCII without spaces, such as ['mymaster']";
const PATH = z.string('the path of a file').min(1, 'the path of a file').optional();
const DIRECTORY = 'a path or a file: URL';
const TOKEN = 'a string of at least 16 characters without spaces';
const MS = 'of milliseconds ';
const BYTES = 'of bytes ';
const VERSION = "three numbers up to 255, such as '7.4.0'";
const VERSION_PART = '(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)';
const VERSION_PATTERN = new RegExp(`^${VERSION_PART}(\\.${VERSION_PART}){2}$`);

/** Each message completes the sentence "<option> must be". */
const PREFIX_LIST = z
  .array(z.string(PREFIXES).max(256, PREFIXES), PREFIXES)
  .max(64, PREFIXES)
  .default([]);

const schema = z.object({
  id: integerBetween(1, MAX_NODE_ID).default(1),
  host: z.string('a name or an address').min(1, 'a name or an address').default('127.0.0.1'),
  port: integerBetween(0, 65_535).default(9001),
  advertise: z.string("an address, such as 'my-host:9001'").optional(),
  peers: z
    .array(z.string(PEERS), PEERS)
    .max(MAX_PEERS, `a list of at most ${MAX_PEERS} addresses`)
    .default([]),
  nodes: integerBetween(1, MAX_PEERS + 1).optional(),
  join: z.boolean('true or false').default(false),
  dataDir: z.union([z.string().min(1, DIRECTORY), z.instanceof(URL)], DIRECTORY).default('./data'),
  segmentSize: integerBetween(4_096, 1024 ** 3, BYTES).default(64 * 1024 ** 2),
  compression: z.boolean('true or false').default(true),
  logRetentionBytes: integerBetween(0, Number.MAX_SAFE_INTEGER, BYTES).optional(),
  // At a lower speed, a receiver could time out while it waits for the largest value.
  snapshotBytesPerSecond: integerBetween(512 * 1024, Number.MAX_SAFE_INTEGER, BYTES).default(
    64 * 1024 ** 2,
  ),
  electionTimeoutMs: integerBetween(50, 60_000, MS).default(500),
  priority: integerBetween(0, 100).default(50),
  heartbeatIntervalMs: integerBetween(5, 10_000, MS).default(50),
  automaticTransfers: z.boolean('true or false').default(true),
  leaseReads: z.boolean('true or false').default(true),
  stepTimeoutMs: integerBetween(10, 600_000, MS).default(DEFAULT_STEP_LIMITS.stepTimeoutMs),
  maxStepKeys: integerBetween(10_000, 2 ** 23, '').default(DEFAULT_STEP_LIMITS.maxStepKeys),
  maxStepBytes: integerBetween(2 ** 24, 2 ** 30, BYTES).default(DEFAULT_STEP_LIMITS.maxStepBytes),
  tls: z.enum(['off', 'optional', 'required'], 'off, optional or required').default('off'),
  tlsCert: PATH,
  tlsKey: PATH,
  tlsCa: PATH,
  tlsClientCa: PATH,
  adminToken: z.string(TOKEN).regex(TOKEN_PATTERN, TOKEN).optional(),
  adminTokenFile: PATH,
  insecure: z.boolean('true or false').default(false),
  redisPort: integerBetween(0, 65_535).optional(),
  redisAdvertise: z.string("an address, such as 'my-host:6379'").optional(),
  redisVersion: z.string(VERSION).regex(VERSION_PATTERN, VERSION).default(REDIS_VERSION),
  redisRedeliver: PREFIX_LIST,
  redisAtMostOnce: PREFIX_LIST,
  redisMasterNames: z
    .array(
      z
        .string(MASTERS)
        .trim()
        .regex(/^[!-~]{1,256}$/, MASTERS),
      MASTERS,
    )
    .max(64, MASTERS)
    .default([]),
  httpNames: z
    .array(z.string(HOST_NAMES).trim().regex(HOST_NAME, HOST_NAMES), HOST_NAMES)
    .default([]),
  http: z.union([z.int(), z.string()], "a port or an address, such as '0.0.0.0:9101'").optional(),
});

const NAMES = Object.fromEntries(
  Object.keys(schema.shape).map((name) => [name, true]),
) as OptionNames<NodeOptions>;

/** Returns a JSON schema for each option. */
export function schemasOfOptions(): Readonly<Record<string, object>> {
  const { properties = {} } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
  return properties as Record<string, object>;
}

/**
 * Checks all options and fills in the defaults.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT` with the name of the option and its valid values
 */
export function resolveOptions(
  options: NodeOptions | null | undefined,
  nameOf: NameOption = (option) => option,
): ResolvedOptions {
  checkOptions(options, NAMES, 'createNode');
  const parsed = schema.safeParse(options ?? {});
  if (!parsed.success) {
    const { path, message } = parsed.error.issues[0]!;
    const option = path[0] as keyof NodeOptions;
    const given = SECRETS.has(option) ? '' : `, not ${inspect(options?.[option])}`;
    throw invalid(`${nameOf(option)} must be ${message}${given}`);
  }
  const { peers, nodes, advertise, http, redisPort, redisAdvertise, ...rest } = parsed.data;
  if (advertise !== undefined) checkAddress(advertise, nameOf('advertise'));
  if (redisAdvertise !== undefined) {
    checkAddress(redisAdvertise, nameOf('redisAdvertise'));
    if (redisPort === undefined) {
      throw invalid(`${nameOf('redisAdvertise')} needs ${nameOf('redisPort')}`);
    }
  }
  const isAlone = peers.length === 0 && !rest.join && (nodes ?? 1) === 1;
  if (advertise === undefined && !isAlone && isWildcard(rest.host)) {
    throw invalid(
      `the other members cannot connect to ${rest.host}: set ${nameOf('advertise')} to the address of ` +
        `this node, such as my-host:${rest.port}`,
    );
  }
  if (rest.heartbeatIntervalMs * 4 > rest.electionTimeoutMs) {
    const [timeout, interval] = [nameOf('electionTimeoutMs'), nameOf('heartbeatIntervalMs')];
    throw invalid(`${timeout} must be at least four times ${interval}`);
  }
  // Made absolute, because the node can open its data again after the working directory has
  // changed.
  const dataDir = absolutePath(rest.dataDir, nameOf('dataDir'));
  const hints = peers.map((peer) => parsePeer(peer, nameOf('peers')));
  const files = { tlsCert: undefined, tlsKey: undefined, tlsCa: undefined, tlsClientCa: undefined };
  const tokens = { adminToken: undefined, adminTokenFile: undefined };
  const all = { ...files, ...tokens, ...rest, dataDir, advertise, nodes, redisPort, peers: hints };
  return {
    ...all,
    redisAdvertise,
    logRetentionBytes: rest.logRetentionBytes,
    http: http === undefined ? undefined : httpAddress(http, nameOf('http')),
  };
}

function httpAddress(given: number | string, option: string): string {
  const address = /^\d+$/.test(`${given}`) ? `127.0.0.1:${given}` : `${given}`;
  checkAddress(address, option);
  return address;
}

function parsePeer(text: string, option: string): PeerHint {
  const [, id, address] = /^(?:(\d+)@)?(.*)$/s.exec(text.trim())!;
  checkAddress(address!, option);
  return id === undefined ? { address: address! } : { id: Number(id), address: address! };
}

function checkAddress(text: string, option: string): void {
  try {
    parseAddress(text);
  } catch (thrown) {
    throw invalid(`${option}: ${(thrown as Error).message}`);
  }
}

function invalid(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
