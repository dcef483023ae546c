import { badAnswer, FieldReader } from './field-reader.js';
import type { Envelope } from './message.js';

/**
 * What a node does in its cluster at the moment.
 *
 * - `forming`: not in a cluster yet.
 * - `restarting`: installs a snapshot or sets damaged data aside, and takes part again in a moment.
 * - `failed`: its disk has failed, and the node retries by itself; or its data is damaged and
 *   cannot be repaired.
 * - `removed`: removed from the cluster.
 */
export type NodeRole = (typeof ROLES)[number];
const ROLES = [
  'forming',
  'follower',
  'preCandidate',
  'candidate',
  'leader',
  'restarting',
  'failed',
  'removed',
] as const;

/**
 * Whether a member votes.
 *
 * - `voter`, `learner`: see the glossary.
 * - `joining`, `leaving`: a new voter and a removed one, while the voters are being changed. Both
 *   vote until the change is complete.
 */
export type MemberKind = (typeof MEMBER_KINDS)[number];
const MEMBER_KINDS = ['voter', 'learner', 'joining', 'leaving'] as const;

/** A member, as seen by the node that was asked. */
export interface MemberStatus {
  readonly id: number;
  readonly instance: string;
  /** `host:port` that the member announces to members and clients. */
  readonly address: string;
  readonly kind?: MemberKind | undefined;
  /** Last log index known to be durable (fsync) on the member. Only known to the leader. */
  readonly match?: number | undefined;
  /** Number of log entries that the member may lack. Only known to the leader. */
  readonly lag?: number | undefined;
  /** Whether the member responds and is almost up to date. Only known to the leader. */
  readonly caughtUp?: boolean | undefined;
  /** Whether the node that was asked is connected to the member. */
  readonly reachable?: boolean | undefined;
  /** Whether the member has just said that a long Redis command or script blocks it. */
  readonly busy?: boolean | undefined;
  /** The highest level that the member supports. Undefined while it is not reachable. */
  readonly level?: number | undefined;
  /** The version that the member has last reported. */
  readonly version?: string | undefined;
}

/** A snapshot that the node is sending or receiving. */
export interface TransferStatus {
  /** Id of the other node. */
  readonly peer: number;
  /** Log index of the last entry in the snapshot. */
  readonly index: number;
  /** Bytes transferred since the transfer started or resumed. */
  readonly doneBytes: number;
  /** Approximate size of the snapshot, in bytes. */
  readonly totalBytes: number;
  /** The rate of the last seconds. Undefined until a chunk has arrived. */
  readonly bytesPerSecond?: number | undefined;
  /** The time that the rest of the transfer takes at that rate, without the installation. */
  readonly remainingMs?: number | undefined;
}

/** Snapshots since the node has started. */
export interface SnapshotsStatus {
  /** Number of snapshots that other nodes have installed. */
  readonly sent: number;
  /** Number of snapshots that this node has installed. */
  readonly received: number;
  readonly sending: readonly TransferStatus[];
  readonly receiving?: TransferStatus | undefined;
}

/** Damage of the node's data, and its repair. */
export interface RepairStatus {
  /** What is damaged and how it was found, as a sentence for users. Undefined without damage. */
  readonly damage?: string | undefined;
  /** Why the repair has not started yet. */
  readonly obstacle?: string | undefined;
  /** Whether the node is fetching its data again. It takes no part in elections until then. */
  readonly repairing: boolean;
  /** Number of completed repairs since the node has started. */
  readonly repaired: number;
}

/** What a node reports about itself and its cluster. */
export interface NodeStatus {
  readonly node: number;
  /** Random id of the data directory. */
  readonly instance: string;
  /** Undefined while the cluster is being formed. */
  readonly cluster?: string | undefined;
  /** The cluster version, from the newest configuration that the node knows. */
  readonly level?: number | undefined;
  readonly role: NodeRole;
  /** Why the node is not in a cluster, or takes no part in it, as a sentence for users. */
  readonly reason?: string | undefined;
  /** Why the node cannot keep a leader, as words for users that follow its name. */
  readonly instability?: string | undefined;
  /** Why the node is much slower than the others, as a clause for users. */
  readonly degraded?: string | undefined;
  /** The setting `priority`. Undefined until the node is in a cluster. */
  readonly priority?: number | undefined;
  /** Undefined until the node is in a cluster. */
  readonly electionTimeoutMs?: number | undefined;
  readonly term: number;
  /** Node id of the leader, if known. */
  readonly leader?: number | undefined;
  /** Id of the node to which this leader is transferring leadership. */
  readonly transferringTo?: number | undefined;
  /** `host:port` that the node announces. */
  readonly address: string;
  /** Highest log index known to be committed. */
  readonly commit: number;
  /** Highest log index applied to the key index. */
  readonly applied: number;
  /** Lowest index in the log. Earlier entries exist only as part of snapshots. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Size of the log entries, in bytes. */
  readonly logBytes: number;
  readonly keys: number;
  readonly segments: number;
  /** Size of the segments, in bytes. */
  readonly bytes: number;
  readonly snapshots: SnapshotsStatus;
  readonly repair: RepairStatus;
  readonly members: readonly MemberStatus[];
  /** When a backup of the cluster was last verified, in milliseconds since 1970. */
  readonly backupVerifiedAt?: number | undefined;
  /** Version of the server, such as `0.1.0+4`. The number after `+` is that of the build. */
  readonly version: string;
  readonly uptimeMs: number;
  /** Id of the process, on the machine of the node. */
  readonly pid?: number | undefined;
  /** The command that starts the node again, if `dle up` has started it. */
  readonly startCommand?: string | undefined;
  /** `host:port` of the console, health checks and metrics, if the node serves them. */
  readonly http?: string | undefined;
}

/** Maximum number of members in a status. */
const MAX_MEMBERS = 1_024;

/** Maximum length of a reason or a command, in characters. */
const MAX_SENTENCE_LENGTH = 4_096;

export interface StatusRequest {
  readonly op: 'status';
}

export function statusRequest(): Envelope {
  return { control: { op: 'status' }, raw: [] };
}

/** @throws DleError `DLE_FORMAT` */
export function parseStatus(control: unknown): NodeStatus {
  const fields = new FieldReader(control, badAnswer);
  return {
    node: fields.integer('node'),
    instance: fields.text('instance'),
    cluster: fields.optionalText('cluster'),
    level: fields.optionalInteger('level'),
    role: fields.oneOf('role', ROLES),
    reason: fields.optionalText('reason', MAX_SENTENCE_LENGTH),
    instability: fields.optionalText('instability', MAX_SENTENCE_LENGTH),
    degraded: fields.optionalText('degraded', MAX_SENTENCE_LENGTH),
    priority: fields.optionalInteger('priority'),
    electionTimeoutMs: fields.optionalInteger('electionTimeoutMs'),
    term: fields.integer('term'),
    leader: fields.optionalInteger('leader'),
    transferringTo: fields.optionalInteger('transferringTo'),
    address: fields.text('address'),
    commit: fields.integer('commit'),
    applied: fields.integer('applied'),
    firstIndex: fields.integer('firstIndex'),
    lastIndex: fields.integer('lastIndex'),
    logBytes: fields.integer('logBytes'),
    keys: fields.integer('keys'),
    segments: fields.integer('segments'),
    bytes: fields.integer('bytes'),
    snapshots: readSnapshots(fields.map('snapshots')),
    repair: readRepair(fields.map('repair')),
    members: fields.maps('members', MAX_MEMBERS).map(readMember),
    backupVerifiedAt: fields.optionalInteger('backupVerifiedAt'),
    version: fields.text('version'),
    uptimeMs: fields.integer('uptimeMs'),
    pid: fields.optionalInteger('pid'),
    startCommand: fields.optionalText('startCommand', MAX_SENTENCE_LENGTH),
    http: fields.optionalText('http'),
  };
}

function readSnapshots(fields: FieldReader): SnapshotsStatus {
  return {
    sent: fields.integer('sent'),
    received: fields.integer('received'),
    sending: fields.maps('sending', MAX_MEMBERS).map(readTransfer),
    receiving: fields.has('receiving') ? readTransfer(fields.map('receiving')) : undefined,
  };
}

function readTransfer(fields: FieldReader): TransferStatus {
  return {
    peer: fields.integer('peer'),
    index: fields.integer('index'),
    doneBytes: fields.integer('doneBytes'),
    totalBytes: fields.integer('totalBytes'),
    bytesPerSecond: fields.optionalInteger('bytesPerSecond'),
    remainingMs: fields.optionalInteger('remainingMs'),
  };
}

function readRepair(fields: FieldReader): RepairStatus {
  return {
    damage: fields.optionalText('damage', MAX_SENTENCE_LENGTH),
    obstacle: fields.optionalText('obstacle', MAX_SENTENCE_LENGTH),
    repairing: fields.flag('repairing'),
    repaired: fields.integer('repaired'),
  };
}

function readMember(fields: FieldReader): MemberStatus {
  return {
    id: fields.integer('id'),
    instance: fields.text('instance'),
    address: fields.text('address'),
    kind: fields.has('kind') ? fields.oneOf('kind', MEMBER_KINDS) : undefined,
    match: fields.optionalInteger('match'),
    lag: fields.optionalInteger('lag'),
    caughtUp: fields.optionalFlag('caughtUp'),
    reachable: fields.optionalFlag('reachable'),
    busy: fields.optionalFlag('busy'),
    level: fields.optionalInteger('level'),
    version: fields.optionalText('version'),
  };
}

/**
 * Returns how many more voters can fail before the cluster loses its majority. A negative result is
 * the number of voters that are missing. During a change of voters, both the old and the new ones
 * need a majority.
 */
export function spareVoters(
  members: readonly MemberStatus[],
  isUp: (member: MemberStatus) => boolean,
): number {
  const sparesOf = (...kinds: readonly MemberKind[]): number => {
    const voters = members.filter(({ kind = 'voter' }) => kinds.includes(kind));
    return voters.filter(isUp).length - Math.floor(voters.length / 2) - 1;
  };
  return Math.min(sparesOf('voter', 'leaving'), sparesOf('voter', 'joining'));
}
