import { toText } from '@dle/common';
import { BUILD_VERSION } from '@dle/common/internal';
import type {
  MemberKind,
  MemberStatus,
  NodeRole,
  NodeStatus,
  RepairStatus,
  SnapshotsStatus,
} from '@dle/protocol';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { CoreStatus } from '@dle/raft';
import { longReadsOf } from '@dle/storage/internal';
import type { Member } from '../base/shared/member.js';
import type { ReadableState } from '../state/access/access.js';
import { BACKUP_KEY } from '../state/records/system-keys.js';
import { NO_FIGURES, type Replica } from '../state/replica/replica.js';
import type { LifeState, StateName } from './life.js';
import type { NodeState } from './node-state.js';

type Parts = NodeState['parts'];

/** The role in the status for each state. In the other states, the role is that of Raft. */
const ROLES: Readonly<Partial<Record<StateName, NodeRole>>> = {
  opening: 'forming',
  waitingForRepair: 'failed',
  opened: 'forming',
  returning: 'forming',
  forming: 'forming',
  starting: 'forming',
  halted: 'failed',
  failed: 'failed',
  installingSnapshot: 'restarting',
  repairing: 'restarting',
  reopening: 'restarting',
  removed: 'removed',
};

/** Returns the status of a node and its cluster. */
export function nodeStatus(node: NodeState, uptimeMs: number): NodeStatus {
  const { self, parts, roster, members = [] } = node;
  const { last } = node.life;
  const { consensus } = parts;
  const core = consensus?.raft.core.status();
  const watch = parts.member?.transport.leaderWatch;
  const figures = node.replica?.figures ?? NO_FIGURES;
  const contactOf = ({
    id,
  }: Member): Pick<MemberStatus, 'reachable' | 'caughtUp' | 'busy' | 'level' | 'version'> => {
    if (id === self.id)
      return { reachable: true, level: NEWEST_CLUSTER_VERSION, version: BUILD_VERSION };
    const peer = consensus?.transport.peer(id);
    const { reachable = false, isBusy, isAnswering, newestVersion: level, report } = peer ?? {};
    const contact = { reachable, ...(isBusy && { busy: true }), level, version: report?.version };
    // Raft misses a hanging member only after an election timeout, which may be long.
    const hangs = reachable && report !== undefined && !isAnswering && !isBusy;
    return hangs && core?.role === 'leader' ? { ...contact, caughtUp: false } : contact;
  };
  return {
    node: self.id,
    instance: self.instance,
    cluster: node.cluster,
    level: roster.membership?.level,
    role: ROLES[last.name] ?? consensus!.raft.core.role,
    reason: diskShortage(parts) ?? diskFullReason(node) ?? node.reason,
    instability: node.running && watch?.instability,
    degraded: node.running && parts.member?.health.degradation?.reason,
    priority: parts.member?.health.priority,
    electionTimeoutMs: watch?.timing.electionTimeoutMs,
    term: core?.term ?? 0,
    leader: last.name === 'removed' || core?.leader === 0 ? undefined : core?.leader,
    transferringTo: consensus?.raft.core.transferTarget || undefined,
    address: self.address,
    commit: core?.commit ?? 0,
    ...figures,
    snapshots: snapshotsOf(parts),
    repair: repairOf(last, parts),
    members: members.map((member) => ({
      ...member,
      ...(core && { kind: kindOf(member.id, core), ...progressOf(member.id, core) }),
      ...contactOf(member),
    })),
    backupVerifiedAt: backupVerifiedAt(node.openReplica?.state),
    version: BUILD_VERSION,
    uptimeMs: Math.round(uptimeMs),
    pid: process.pid,
    startCommand: process.env.DLE_START_COMMAND || undefined,
    http: node.http,
  };
}

/** Returns when a backup was last verified, as recorded in the cluster. */
function backupVerifiedAt(state: ReadableState | undefined): number | undefined {
  const value = state?.read(BACKUP_KEY)?.value;
  const time = Number(value === undefined ? undefined : toText(value));
  return Number.isSafeInteger(time) ? time : undefined;
}

function snapshotsOf({ member }: Parts): SnapshotsStatus {
  if (member === undefined) return { sent: 0, received: 0, sending: [] };
  const { sender, receiver } = member;
  const { received, underWay } = receiver;
  const receiving = underWay === undefined ? {} : { receiving: underWay };
  return { sent: sender.sent, received, sending: sender.underWay, ...receiving };
}

/** Returns the reason if this node cannot catch up because its disk is too small or too full. */
function diskShortage({ member, consensus }: Parts): string | undefined {
  if (consensus === undefined || member?.shortage === undefined) return undefined;
  const { missingBytes, totalBytes } = member.shortage;
  const { obstacle, isWaitingForPermit, deletableBytes } = member.repairs;
  const what = `its disk has no space for the snapshot of ${megabytes(totalBytes)} that it needs`;
  if (isWaitingForPermit) {
    const why = obstacle === undefined ? '' : ` (${obstacle})`;
    return `${what}; it deletes its old data when the leader permits it${why}`;
  }
  // The old data is deleted first, so its space counts as free.
  const missing = Math.max(1, missingBytes - deletableBytes);
  return `${what} to catch up: free at least ${megabytes(missing)} on the disk`;
}

/**
 * Returns the reason if writes are refused because the disks of this node or of a majority are
 * full.
 */
function diskFullReason({ running, reason }: NodeState): string | undefined {
  if (running === undefined) return undefined;
  const { core } = running.raft;
  if (core.role === 'leader' && core.isClusterFull) {
    return `too few nodes have free disk space: free space or delete keys; ${spaceOf(running.replica)}`;
  }
  if (!core.isFull) return undefined;
  return `its disk is full: free space or delete keys (${reason}); ${spaceOf(running.replica)}`;
}

/** Says what takes the disk space of a node. */
function spaceOf({ store, figures }: Replica): string {
  const { liveBytes, snapshots } = store.stats();
  const [files, live, log] = [figures.bytes, liveBytes, figures.logBytes].map(megabytes);
  const sizes = `its files take ${files}, for ${live} of live data and a log of ${log}`;
  const { kinds } = longReadsOf(store);
  if (kinds.length === 0) return sizes;
  const counts = [...new Set(kinds)].map(
    (kind) => `${kind}: ${kinds.filter((one) => one === kind).length}`,
  );
  const pinned = megabytes(snapshots.pinnedBytes);
  return `${sizes}; open reads (${counts.join(', ')}) keep ${pinned} of deleted files, and end if they keep any`;
}

function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / 1024 ** 2)} MB`;
}

function repairOf({ name }: LifeState, { member, consensus, wait }: Parts): RepairStatus {
  const { damage, obstacle, done = 0 } = member?.repairs ?? {};
  if (wait !== undefined) {
    const what = { damage: `${wait.damage} (found by: start)`, obstacle: wait.obstacle };
    return { ...what, repairing: false, repaired: done };
  }
  return {
    ...(damage !== undefined && { damage: `${damage.message} (found by: ${damage.foundBy})` }),
    ...(obstacle !== undefined && { obstacle }),
    repairing: name === 'repairing' || consensus?.raft.core.lostData === true,
    repaired: done,
  };
}

function kindOf(id: number, { voters, outgoing, learners }: CoreStatus): MemberKind {
  if (voters.includes(id)) {
    return outgoing.length === 0 || outgoing.includes(id) ? 'voter' : 'joining';
  }
  return outgoing.includes(id) || !learners.includes(id) ? 'leaving' : 'learner';
}

/** Returns the replication progress of a member, which only the leader knows. */
function progressOf(
  id: number,
  core: CoreStatus,
): Pick<MemberStatus, 'match' | 'lag' | 'caughtUp'> {
  if (core.role !== 'leader') return {};
  const peer = core.peers.find((one) => one.id === id);
  const match = id === core.id ? core.durableIndex : peer?.match;
  if (match === undefined) return {};
  return { match, lag: core.lastIndex - match, caughtUp: peer?.isCaughtUp ?? true };
}
