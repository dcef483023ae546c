import {
  type Clock,
  checkOptions,
  DleError,
  type Logger,
  type OptionNames,
  type Random,
  silentLogger,
} from '@dle/common';
import { parseAddress, type Sockets, type TlsMaterial } from '@dle/net';
import { isLoopback } from '@dle/net/internal';
import type { Vfs } from '@dle/storage/internal';
import { MAX_MEMBERS } from '../core/configuration.js';
import { DEFAULT_RAFT_CONFIG, type RaftConfig, validateRaftConfig } from '../driver/raft-config.js';

/** `Buffer`, written so that the declarations also compile without the types of Node. */
type NodeBuffer = typeof globalThis extends {
  Buffer: { isBuffer(value: unknown): value is infer B };
}
  ? B
  : Uint8Array;

/** A whole state, or its parts in order. Strings are encoded as UTF-8. */
export type SnapshotData =
  Uint8Array | string | Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>;

export interface SnapshotContext {
  /**
   * Lets the member apply commands again before the last part is taken. Call it only when later
   * commands cannot change the parts.
   */
  readonly resume: () => void;
}

/** What the directory of a stopped member contains. */
export interface SurvivorInfo {
  readonly address: string;
  /** The id of its cluster. A recovery makes a new one. */
  readonly cluster: string;
  /** The addresses of the members that it knows. */
  readonly members: readonly string[];
  /** Among the survivors of one cluster, recover the one with the highest value, compared as text. */
  readonly freshness: string;
}

/** The state machine of an application. It must be empty when its member starts. */
export interface ReplicatedState<Result = unknown> {
  /**
   * Gets each committed command once, in order, as a `Buffer` that it may keep. It must be
   * synchronous and deterministic. `propose` returns its result. If it throws, the member fails.
   */
  apply(command: NodeBuffer, index: number): Result;
  /**
   * Returns the whole state, up to 2 GiB. This member applies no command until the last part is
   * taken, or `resume` is called. A member always passes `context`.
   */
  snapshot(context?: SnapshotContext): SnapshotData | Promise<SnapshotData>;
  /** Replaces the whole state by a snapshot, which comes as one `Buffer`. It may return a promise. */
  restore(snapshot: NodeBuffer, index: number): unknown;
}

export interface RaftMemberOptions<Result = unknown> {
  /** The `host:port` at which the others reach this member. It is also its name. */
  readonly address: string;
  /** The addresses of all members, with this one. Only a member without data uses them. */
  readonly peers: readonly string[];
  /** The directory for the log and the snapshot. It is created if it does not exist. */
  readonly directory: string | URL;
  readonly machine: ReplicatedState<Result>;
  /** Called once if the member fails after its start. It has then logged the error, and closes. */
  readonly onFailure?: ((error: DleError) => void) | undefined;
  /** The `host:port` to listen on. Default: `address`. */
  readonly listen?: string | undefined;
  /** `cert`, `key` and `ca`, for TLS with certificates on both sides. */
  readonly tls?: TlsMaterial | undefined;
  /** Lets the member listen on other addresses than localhost without `tls`. Default false. */
  readonly insecure?: boolean | undefined;
  /** Default: warnings and errors go to stderr. */
  readonly logger?: Logger | undefined;
  /**
   * The member takes a snapshot after this many bytes of log, or after as many as the last snapshot
   * has, if that is more. It also keeps this much log for members that are down. Default 16 MiB.
   */
  readonly logRetentionBytes?: number | undefined;
  /** A silent leader is replaced after one to two times this many milliseconds. Default 1,000. */
  readonly electionTimeoutMs?: number | undefined;
  /** How long a call may take, in milliseconds. At least two election timeouts. Default 10,000. */
  readonly requestTimeoutMs?: number | undefined;
}

export interface Runtime {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly vfs: Vfs;
  /** Default: the network of this machine. */
  readonly sockets?: Sockets | undefined;
}

const NAMES: OptionNames<RaftMemberOptions> = {
  address: true,
  peers: true,
  directory: true,
  machine: true,
  onFailure: true,
  listen: true,
  tls: true,
  insecure: true,
  logger: true,
  logRetentionBytes: true,
  electionTimeoutMs: true,
  requestTimeoutMs: true,
};

/** Checks the options, and returns those for Raft. @throws DleError `DLE_INVALID_ARGUMENT` */
export function configOf(options: RaftMemberOptions): Omit<RaftConfig, 'id'> {
  checkOptions(options, NAMES, 'RaftMember.start');
  if (!Array.isArray(options?.peers) || !options.peers.includes(options.address)) {
    throw invalid('peers must list the addresses of all members, and address must be one of them');
  }
  const { peers, machine, onFailure = () => {} } = options;
  for (const peer of peers) checkAddress(peer);
  if (new Set(peers).size < peers.length || peers.length > MAX_MEMBERS) {
    throw invalid(`peers must list each address once, and at most ${MAX_MEMBERS}`);
  }
  for (const name of ['apply', 'snapshot', 'restore'] as const) {
    if (typeof machine?.[name] !== 'function') throw invalid(`machine.${name} must be a function`);
  }
  if (typeof onFailure !== 'function') throw invalid('onFailure must be a function');
  refuseOpenAccess(options);
  const defaults = DEFAULT_RAFT_CONFIG;
  const {
    logRetentionBytes = 16 * 1024 * 1024,
    electionTimeoutMs = defaults.electionTimeoutMs,
    requestTimeoutMs = Math.max(defaults.requestTimeoutMs, 2 * electionTimeoutMs),
  } = options;
  const config = {
    ...defaults,
    logRetentionBytes,
    electionTimeoutMs,
    requestTimeoutMs,
    maxLogBytes: Math.max(defaults.maxLogBytes, logRetentionBytes),
    heartbeatIntervalMs: Math.min(defaults.heartbeatIntervalMs, Math.ceil(electionTimeoutMs / 10)),
    diskTimeoutMs: Math.max(defaults.diskTimeoutMs, electionTimeoutMs),
    eagerElections: true,
  };
  validateRaftConfig({ ...config, id: 1 });
  return config;
}

function refuseOpenAccess({ address, listen = address, tls, insecure }: RaftMemberOptions): void {
  if (tls !== undefined || insecure === true || isLoopback(parseAddress(listen).host)) return;
  throw invalid(
    `everyone who reaches ${listen} could read and change the state: set tls, listen on ` +
      '127.0.0.1, or set insecure to true if the network is protected',
  );
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkAddress(address: unknown): asserts address is string {
  if (typeof address === 'string' && parseAddress(address).port > 0) return;
  throw invalid(`the address of a member must be 'host:port', not ${String(address)}`);
}

export function stderrLogger(address: string): Logger {
  const write = (_: object, message: string) =>
    void process.stderr.write(`raft ${address}: ${message}\n`);
  return { ...silentLogger, warn: write, error: write };
}

function invalid(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
