import { type Clock, DleError, type Logger, type Random } from '@dle/common';
import { BUILD_VERSION, memoryScale, timeOfDay } from '@dle/common/internal';
import {
  type Answer,
  type Control,
  type Hello,
  PROTOCOL_RANGE,
  type RequestOptions,
  type Rpc,
  type Sockets,
  TcpClient,
} from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { ClockReading } from '../../base/shared/clock-reading.js';
import type { HealthReport } from '../../base/shared/health-report.js';
import { isMemberList, type Member } from '../../base/shared/member.js';
import type { NamedMaster } from '../../base/shared/named-master.js';
import { isIdList, isTextList } from '../../state/records/membership.js';
import type { Timing } from './election-causes.js';

/** The memory of this process, if it is so small that limits are lowered. Otherwise undefined. */
const SMALL_MEMORY = memoryScale.ofHeap(1) < 1 ? { ...memoryScale.memory } : undefined;

/** Lane for requests between nodes that may not be in the same cluster yet. */
export const FORMING_LANE = 'forming';

/** Request that asks a node for its `NodeInfo`. */
const IDENTIFY = 'identify';
/**
 * Request that asks a member for its time of day, its version, its other ports and its `Timing`.
 */
export const CLOCK = 'clock';

/** Timeout for one `identify` request, and for the connection it needs, in milliseconds. */
export const IDENTIFY_TIMEOUT_MS = 2_000;

/** The answer to `identify`: a node, its cluster, and the other nodes that it knows. */
export interface NodeInfo extends Member {
  /** Id of the node's cluster. Undefined if it is in none yet. */
  readonly cluster?: string | undefined;
  /** Members according to the node's log. Undefined if its log has no configuration yet. */
  readonly members?: readonly Member[] | undefined;
  /** Ids of removed members. */
  readonly retired?: readonly number[] | undefined;
  /** The nodes with which this node would form a cluster, itself included. See `metOf`. */
  readonly met: readonly string[];
  /** The empty nodes that the node has met, itself included. Only from a node without a cluster. */
  readonly nodes?: readonly Member[] | undefined;
  /** The node waits until it is added to a cluster, and does not form one. */
  readonly joins?: boolean | undefined;
  /** The highest cluster version that the node supports. */
  readonly level?: number | undefined;
  /** Ids of the clusters that the node's cluster has replaced. */
  readonly replaced?: readonly string[] | undefined;
  /** The port for Redis clients, if the node has one. */
  readonly redisPort?: number | undefined;
  /** The `host:port` for Redis clients, if it differs from the node's own host and `redisPort`. */
  readonly redisAddress?: string | undefined;
  /** The master that the node's Redis port names. */
  readonly master?: NamedMaster | undefined;
  /** `host:port` of its console, metrics and health checks, if the node serves them. */
  readonly http?: string | undefined;
  /** The node's time of day. Only from a member. */
  readonly time?: number | undefined;
  /** The reading of the node's `LeaseClock`. Only from a member. */
  readonly monotonic?: number | undefined;
  /** Free space on the node's disk. Only from a member. */
  readonly freeBytes?: number | undefined;
  readonly timing?: Timing | undefined;
  /** Only from a member that runs Raft and is not stopping. */
  readonly health?: HealthReport | undefined;
  /** The time by which keys expire. Only from a member. */
  readonly reading?: ClockReading | undefined;
}

export interface IdentifyComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly sockets?: Sockets | undefined;
}

/** Returns a client for `identify` requests from the node `self` to the node at `address`. */
export function identifyingClient(
  components: IdentifyComponents,
  self: Member,
  address: string,
): TcpClient {
  const { id, instance } = self;
  const hello = (): Hello => ({
    protocol: PROTOCOL_RANGE,
    role: 'member',
    lane: FORMING_LANE,
    node: id,
    instance,
    level: NEWEST_CLUSTER_VERSION,
  });
  return new TcpClient(
    { ...components, logger: withoutWarnings(components.logger) },
    {
      addresses: [address],
      hello,
      connectTimeoutMs: IDENTIFY_TIMEOUT_MS,
      backoff: { minMs: 50, maxMs: 500 },
    },
  );
}

/**
 * Returns a logger that lowers warnings to debug level, because peers often do not answer while a
 * cluster is forming. The caller logs the result.
 */
function withoutWarnings(logger: Logger): Logger {
  const debug = (fields: object, message: string): void => logger.debug(fields, message);
  const error = (fields: object, message: string): void => logger.error(fields, message);
  return { debug, info: debug, warn: debug, error };
}

/**
 * Asks the node at the other end of `rpc` for its `NodeInfo`. `says` is what that node
 * learns about this one: `caller`, a `NodeInfo`, and the `address` at which it was asked.
 *
 * @throws DleError `DLE_MEMBER_REMOVED` if the caller is no longer wanted, `DLE_FORMAT`, and as
 *   `Rpc.request` does
 */
export async function identify(
  rpc: Rpc,
  options: RequestOptions = {},
  says: { readonly caller?: NodeInfo; readonly address?: string } = {},
): Promise<NodeInfo> {
  const { control } = await rpc.request({ op: IDENTIFY, ...says }, undefined, {
    timeoutMs: IDENTIFY_TIMEOUT_MS,
    ...options,
  });
  return parseNodeInfo(control);
}

/**
 * Answers an `identify` or `clock` request.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT` for any other request
 */
export function answerIdentify(control: Control, info: NodeInfo): Answer {
  if (control.op === CLOCK) return answerClock(info);
  if (control.op === IDENTIFY) return { control: { ...info } };
  const message = `connections of the lane '${FORMING_LANE}' can only send '${IDENTIFY}' requests`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** The part of `NodeInfo` that the other members ask for several times a second. */
export type ClockInfo = Pick<
  NodeInfo,
  | 'time'
  | 'monotonic'
  | 'reading'
  | 'timing'
  | 'health'
  | 'freeBytes'
  | 'redisPort'
  | 'redisAddress'
  | 'master'
  | 'http'
>;

export function answerClock(info: ClockInfo): Answer {
  const { time = timeOfDay(), monotonic, reading, redisPort, redisAddress, http, freeBytes } = info;
  const version = BUILD_VERSION;
  const { timing, health } = info;
  return {
    control: {
      time,
      monotonic,
      reading,
      master: info.master,
      version,
      redisPort,
      redisAddress,
      http,
      freeBytes,
      health,
      memory: SMALL_MEMORY,
      ...timing,
    },
  };
}

/**
 * Returns what the node that sends a request says about itself, or undefined if it says nothing.
 *
 * @throws DleError `DLE_FORMAT`
 */
export function callerIn({ caller }: Control): NodeInfo | undefined {
  return caller === undefined ? undefined : parseNodeInfo(Object(caller) as Control);
}

function parseNodeInfo(control: Control): NodeInfo {
  const { id, instance, address, cluster, members, retired, met, level, replaced, nodes } = control;
  if (!isMemberList([{ id, instance, address }])) throw invalid('id, instance or address');
  if (cluster !== undefined && typeof cluster !== 'string') throw invalid('cluster');
  if (members !== undefined && !isMemberList(members)) throw invalid('members');
  if (retired !== undefined && !isIdList(retired)) throw invalid('retired');
  if (!isTextList(met)) throw invalid('met');
  if (replaced !== undefined && !isTextList(replaced)) throw invalid('replaced');
  if (nodes !== undefined && !isMemberList(nodes)) throw invalid('nodes');
  if (level !== undefined && !Number.isSafeInteger(level)) throw invalid('level');
  return control as unknown as NodeInfo;
}

function invalid(field: string): DleError {
  return new DleError('DLE_FORMAT', `a node describes itself with an invalid field: ${field}`);
}
