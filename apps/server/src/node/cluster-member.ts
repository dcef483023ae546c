import { DleError, systemClock } from '@dle/common';
import type { FairTurns } from '@dle/net';
import { DEFAULT_RAFT_CONFIG } from '@dle/raft';
import type { SlowLog } from '@dle/redis';
import type { Vfs } from '@dle/storage/internal';
import type { NodeMetrics } from '../base/metrics/node-metrics.js';
import type { MemberTls } from '../base/security/credentials.js';
import type { BusySections } from '../base/shared/busy.js';
import { unavailable } from '../base/shared/errors.js';
import type { Member } from '../base/shared/member.js';
import type { Sentinel } from '../base/shared/named-master.js';
import type { PatientClock } from '../base/shared/patient-clock.js';
import { processCpuMs } from '../base/shared/process-cpu.js';
import type { Waits } from '../base/shared/waits.js';
import { type DamageFoundBy, hasLostFiles, missingDirectory } from '../cluster/data/damage.js';
import { IdentityKeeper } from '../cluster/data/identity.js';
import type { LostData, OpenedReplica } from '../cluster/data/open-replica.js';
import { NodeHealth, type RaftProgress } from '../cluster/health/node-health.js';
import type { Ticks } from '../cluster/health/ticks.js';
import { LeaderChoice } from '../cluster/leader/leader-choice.js';
import { MasterKeeper } from '../cluster/leader/master-keeper.js';
import type { CoreView } from '../cluster/peers/busy-heartbeats/busy-heartbeats.js';
import type { NodeInfo } from '../cluster/peers/identify.js';
import type { Peer } from '../cluster/peers/peer.js';
import { PeerTransport } from '../cluster/peers/peer-transport.js';
import type { Roster } from '../cluster/peers/roster.js';
import {
  type Consensus,
  failedBecause,
  type MemberState,
  RaftRunner,
} from '../cluster/raft/raft-runner.js';
import { installSnapshot } from '../cluster/repair/install-snapshot.js';
import { RepairPermits } from '../cluster/repair/repair-permits.js';
import { Repairs } from '../cluster/repair/repairs.js';
import { ReplicaReopener } from '../cluster/repair/replica-reopener.js';
import { type DiskShortage, SnapshotReceiver } from '../cluster/snapshots/snapshot-receiver.js';
import { SnapshotSender } from '../cluster/snapshots/snapshot-sender.js';
import type { Access } from '../state/access/access.js';
import type { ChangeFeed } from '../state/feed/change-feed.js';
import type { ObservedKeys } from '../state/feed/observed-keys.js';
import { membershipOf } from '../state/records/membership.js';
import type { Replica } from '../state/replica/replica.js';
import { isHolder, type NodeComponents, type ResolvedOptions } from './options.js';

/** How long the connections to a removed member stay open, in election timeouts, as in Raft. */
const REMOVAL_NOTICE_TIMEOUTS = 3;

export interface ClusterMemberComponents extends NodeComponents {
  readonly vfs: Vfs;
  readonly access: Access;
  readonly metrics: NodeMetrics;
  readonly turns: FairTurns;
  readonly busy: BusySections;
  readonly patientClock: PatientClock;
  readonly ticks: Ticks;
  readonly waits: Waits;
  readonly feed: ChangeFeed;
  readonly observed: ObservedKeys;
  readonly slowLog: SlowLog;
  readonly leaderTasks: readonly (() => Promise<void>)[];
  /** See `BusyHeartbeatsComponents.tls`. */
  readonly tls: () => MemberTls | undefined;
  /** The members that this node knows. */
  readonly roster: Roster;
  /** Opens the replica in the data directory. */
  readonly open: (lost?: LostData) => Promise<OpenedReplica>;
}

export interface ClusterMemberOptions {
  readonly node: ResolvedOptions;
  readonly self: Member;
  readonly cluster: string;
  readonly directory: string;
  /** The data as it was when the node started. */
  readonly opened: OpenedReplica;
  readonly nodeInfo: () => NodeInfo;
  readonly sentinel: () => Sentinel | undefined;
  /** Whether Raft has stopped because of a failure, and no repair has started it again. */
  readonly hasFailed: () => boolean;
  /** Called with each new state, and when the term or the leader has changed. */
  readonly entered: (state: MemberState) => void;
  /** Called with an error from which the node cannot recover. */
  readonly failed: (error: DleError) => void;
  /** Called when the newest configuration may have changed. */
  readonly reconfigured: () => void;
  /** Called with the reason when a node refuses this one, or the cluster has removed it. */
  readonly refused: (reason: DleError) => void;
}

/** This node as a member of its cluster: connections, Raft, snapshots and repairs. */
export class ClusterMember {
  readonly cluster: string;
  readonly transport: PeerTransport;
  readonly health: NodeHealth;
  readonly leaderChoice: LeaderChoice;
  readonly master: MasterKeeper;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly repairs: Repairs;
  readonly repairPermits: RepairPermits;
  readonly raftRunner: RaftRunner;
  readonly identity: IdentityKeeper;
  readonly #stopTicks: () => void;
  readonly #reopener: ReplicaReopener;
  readonly #components: ClusterMemberComponents;
  readonly #options: ClusterMemberOptions;
  /** The newest configuration is not known to be committed yet. */
  #isConfigurationPending = false;
  #isStarting = true;

  constructor(components: ClusterMemberComponents, options: ClusterMemberOptions) {
    const { roster, tuning } = components;
    const { node, self, cluster, directory, opened } = options;
    const { electionTimeoutMs, heartbeatIntervalMs, segmentSize } = node;
    const { logRetentionBytes = DEFAULT_RAFT_CONFIG.logRetentionBytes } = node;
    this.#components = components;
    this.#options = options;
    this.cluster = cluster;
    this.identity = new IdentityKeeper(components, directory, {
      members: roster.members,
      ...(opened.identity?.instance === self.instance && opened.identity),
      instance: self.instance,
      cluster,
    });
    const core = (): CoreView | undefined => {
      const raft = this.consensus?.raft;
      return raft?.stopped === undefined ? raft?.core : undefined;
    };
    this.transport = new PeerTransport(
      { ...components, core, longestDelays: () => this.health.meter.longest },
      {
        waits: components.waits,
        hasRedisPort: node.redisPort !== undefined,
        self,
        cluster,
        hints: node.peers,
        // Long enough for a busy machine. A node that is down usually refuses at once.
        connectTimeoutMs: 2 * electionTimeoutMs,
        removalNoticeMs: REMOVAL_NOTICE_TIMEOUTS * electionTimeoutMs,
        nodeInfo: options.nodeInfo,
        clusterVersion: () => roster.clusterVersion(this.commit),
        replaced: () => roster.replaced,
        refused: options.refused,
      },
    );
    this.transport.onProbed((peer) => this.#setClockBy(peer));
    const peers = (): Iterable<Peer> => this.transport.peers;
    // On a virtual clock, CPU work takes no time.
    const cpuMs = tuning?.cpuMs ?? (components.clock === systemClock ? processCpuMs : () => 0);
    const progress = (): RaftProgress | undefined => this.#progress();
    const raft = (): Consensus['raft'] | undefined => this.consensus?.raft;
    const log = () => (raft()?.stopped === undefined ? raft()?.core : undefined);
    const health = new NodeHealth({ ...components, cpuMs, peers, progress, log }, node);
    this.transport.onProbed((peer) => health.probed(peer));
    this.#stopTicks = components.ticks.listen((tick) => {
      health.tick(tick);
      this.transport.leaderWatch.review(tick.now);
    });
    const { sentinel } = options;
    const master = new MasterKeeper({ ...components, sentinel, consensus: () => this.consensus });
    this.transport.onProbed((peer) => master.probed(peer));
    const leaderChoice = new LeaderChoice(
      { ...components, health, transport: this.transport, raft, master: () => master.known },
      node.automaticTransfers,
    );
    this.master = master;
    this.health = health;
    this.leaderChoice = leaderChoice;
    this.sender = new SnapshotSender(
      {
        ...components,
        open: (to) => this.transport.peer(to)?.openForSnapshot(),
        damaged: (error) => this.repairs.report(error, 'snapshot'),
      },
      { bytesPerSecond: node.snapshotBytesPerSecond, chunkBytes: tuning?.snapshotChunkBytes },
    );
    this.raftRunner = new RaftRunner(
      {
        ...components,
        transport: this.transport,
        health,
        leaderChoice,
        master,
        snapshots: this.sender,
      },
      opened.replica,
      {
        self,
        electionTimeoutMs,
        heartbeatIntervalMs,
        leaseReads: node.leaseReads,
        redisVersion: node.redisVersion,
        stepLimits: { ...node, pieceBytes: tuning?.pieceBytes },
        core: {
          logRetentionBytes,
          maxLogBytes: Math.max(DEFAULT_RAFT_CONFIG.maxLogBytes, 4 * logRetentionBytes),
          ...tuning?.core,
        },
        entered: (state) => this.#entered(state),
        reconfigured: () => this.#updateConfiguration(),
        // Deferred, because a repair can stop Raft, which is in the middle of a step.
        failedToRead: (error) => components.clock.defer(() => this.repairs.report(error, 'read')),
      },
    );
    const { raftRunner, identity } = this;
    const parts = { ...components, raftRunner, identity, open: () => this.#open() };
    this.repairPermits = new RepairPermits(
      {
        clock: components.clock,
        consensus: () => this.consensus,
        member: (id) => roster.member(id),
        isDamaged: () => this.repairs.isMissingData,
      },
      { cluster, electionTimeoutMs },
    );
    this.#reopener = new ReplicaReopener({
      ...parts,
      open: () => this.#reopen(),
      hasFailed: options.hasFailed,
      freeBytes: () => components.vfs.freeBytes(options.directory),
    });
    this.receiver = new SnapshotReceiver(
      {
        ...components,
        raft: () => {
          if (this.consensus !== undefined) return this.consensus.raft;
          throw unavailable('Raft does not run on this node at the moment; try again');
        },
        full: (shortage) => this.repairs.freeSpace(shortage),
        install: async (importer, floor) => {
          const isInstalled = await installSnapshot(parts, importer, floor);
          if (isInstalled) this.repairs.snapshotInstalled();
          return isInstalled;
        },
      },
      { directory, storeId: self.instance, segmentSize, compression: node.compression },
    );
    const hints = node.peers.map(({ address }) => address);
    this.repairs = new Repairs(
      {
        ...parts,
        lacksSpace: () => this.shortage !== undefined,
        isStarting: () => this.#isStarting,
      },
      { directory, self, hints },
      opened.damage === undefined ? undefined : { foundBy: 'start', message: opened.damage },
    );
  }

  /** Undefined while the replica is being replaced. */
  get consensus(): Consensus | undefined {
    return this.raftRunner.consensus;
  }

  /**
   * All entries up to this index are committed, because this node has applied them. 0 while the
   * replica is being replaced, since the members in the new one are not known yet.
   */
  get commit(): number {
    return this.consensus?.replica.machine.appliedIndex ?? 0;
  }

  /** The missing disk space for a snapshot, if this node needs the snapshot to catch up. */
  get shortage(): DiskShortage | undefined {
    const { shortage } = this.receiver;
    const core = this.consensus?.raft.core;
    const isNeeded = shortage !== undefined && core?.needsSnapshot(shortage.floor) !== false;
    return isNeeded ? shortage : undefined;
  }

  /** Starts Raft. */
  async start(): Promise<void> {
    // The identity must be on disk before this node votes or acknowledges an entry.
    await this.identity.settled;
    this.identity.watch(this.#components.clock);
    await this.#noteLastSegment(this.raftRunner.replica);
    try {
      await this.raftRunner.start();
    } catch (thrown) {
      const error = DleError.from(thrown);
      if (isHolder(this.#components) || !this.#recovers(error, 'start')) throw error;
      this.#options.entered(failedBecause(error));
    }
    this.#isStarting = false;
    this.#reportEarlierDamage(this.raftRunner.replica);
  }

  /** Adds the time of the next retry to a failure message, if the node will retry. */
  withRetryTime(failure: string): string {
    const { retryTime } = this.#reopener;
    return retryTime === undefined ? failure : `${failure}; ${retryTime}`;
  }

  /** Called after entries have been applied. */
  applied(index: number): void {
    const { consensus } = this.raftRunner;
    this.#components.metrics.applied(index, consensus?.raft.isLeader === true);
    consensus?.coordinator.applied();
    if (this.#isConfigurationPending) this.#updateConfiguration();
    this.repairs.checkProgress();
  }

  /** Called after entries have been appended. */
  appended(index: number): void {
    if (this.raftRunner.consensus?.raft.isLeader === true) this.#components.metrics.appended(index);
  }

  /**
   * Stops Raft, rejects all waiting requests and closes the connections to the other members. The
   * replica and the identity file stay open.
   */
  async close(): Promise<void> {
    this.raftRunner.stop();
    await this.receiver.close();
    this.#reopener.close();
    await this.repairs.close();
    this.#stopTicks();
    await this.raftRunner.close();
  }

  #progress(): RaftProgress | undefined {
    const { raft, replica } = this.consensus ?? {};
    if (raft === undefined || raft.stopped !== undefined) return undefined;
    const { lastIndex, durableIndex, configuration, leader, isFull, lostData } = raft.core;
    const { cold } = replica!.store;
    const isWhole = !isFull && !lostData && this.repairs.damage === undefined;
    return {
      lastIndex,
      durableIndex,
      appliedIndex: replica!.machine.appliedIndex,
      loadedRecords: cold.delaysEntries ? cold.loadedRecords : undefined,
      voters: configuration?.configuration.voters ?? [],
      hasLeader: leader !== 0,
      canLead: isWhole,
      isUnsteady: this.leaderChoice.isUnsteady,
      receivesSnapshot: this.receiver.underWay !== undefined,
    };
  }

  #setClockBy({ member, isAnswering, report }: Peer): void {
    if (isAnswering && report) this.consensus?.coordinator.hearClock(member.id, report);
  }

  #entered(state: MemberState): void {
    const { metrics, roster } = this.#components;
    // After a snapshot, the applied index can be beyond a configuration that the old log had and
    // that was never committed. The roster must forget that configuration before anything asks what
    // is committed.
    const core = this.consensus?.raft.core;
    if (core !== undefined) roster.update(core.configuration, core.commit);
    this.transport.busyHeartbeats.review();
    if (core?.leader) this.leaderChoice.sawLeader(core.leader);
    this.#options.entered(state);
    switch (state.name) {
      case 'following':
      case 'leading': {
        const { term, leader } = state.consensus.raft.core;
        // A new replica has a new clock, and can lead before the next probes are answered.
        if (state.consensus.coordinator.clock.reading === undefined) {
          for (const peer of this.transport.peers) this.#setClockBy(peer);
        }
        this.identity.updateTerm(term);
        this.repairPermits.updateRole();
        this.repairs.checkProgress();
        metrics.sawLeader(leader);
        this.#checkRemoval();
        break;
      }
      case 'halted':
        if (isHolder(this.#components)) this.#options.failed(state.consensus.raft.stopped!);
        else this.#recovers(state.consensus.raft.stopped!, 'apply');
        break;
      case 'failed':
        if (!this.#reopener.report(state.error)) this.#options.failed(state.error);
    }
  }

  /** Whether the node recovers by itself from a failure of Raft. */
  #recovers(error: DleError, foundBy: DamageFoundBy): boolean {
    const isRepaired = this.repairs.report(error, foundBy);
    // Opening damaged data again does not help, and the undamaged part still serves reads.
    if (error.code === 'DLE_CORRUPT') return isRepaired;
    return this.#reopener.report(error) || isRepaired;
  }

  /** A store reports each damaged place once, perhaps before this member could listen. */
  #reportEarlierDamage(replica: Replica): void {
    for (const error of replica.damage) this.repairs.report(error, 'start');
  }

  #reopen(): Promise<Replica> {
    const { failure, flushed } = this.raftRunner.replica.store.log;
    const { identity } = this.identity;
    return this.#open(hasLostFiles(failure) ? { identity, flushed } : undefined);
  }

  /** Opens the replica in the data directory. Rejects if it is not the data of this node. */
  async #open(lost?: LostData): Promise<Replica> {
    const { vfs, open, logger } = this.#components;
    const { directory, self } = this.#options;
    // A new store would not know the votes and acknowledgements of this node.
    if ((await vfs.list(directory)).length === 0) throw missingDirectory(directory);
    const { replica, damage } = await open(lost);
    try {
      if (replica.store.log.storeId !== self.instance) throw foreignData(directory);
      if (damage !== undefined) this.repairs.setCatchingUp(damage);
      // The stored id can be wrong: the store may be new, or a snapshot may have failed after
      // `forgetSegments`.
      await this.#noteLastSegment(replica);
      this.#reportEarlierDamage(replica);
      return replica;
    } catch (thrown) {
      await replica.abandon(logger);
      throw thrown;
    }
  }

  async #noteLastSegment({ store: { log } }: Replica): Promise<void> {
    await log.whenFlushed(log.accepted);
    this.identity.updateSegment(log.lastSegment);
  }

  #updateConfiguration(): void {
    const core = this.consensus?.raft.core;
    if (core === undefined) return;
    const { configuration, commit, term } = core;
    this.identity.updateTerm(term);
    const { roster } = this.#components;
    roster.update(configuration, commit);
    if (roster.membership !== undefined) this.transport.setMembers(roster.membership.members);
    this.#options.reconfigured();
    this.transport.review();
    this.#checkRemoval();
    if (configuration === undefined) return;
    this.#isConfigurationPending = configuration.index > commit;
    const { voters, outgoing } = configuration.configuration;
    if (this.#isConfigurationPending || outgoing !== undefined) return;
    const membership = membershipOf(configuration.configuration);
    this.identity.updateMembers(voters, membership?.members ?? []);
    if (membership !== undefined) this.identity.updateSettings(membership);
  }

  /** Leaves the cluster if this node's own log says that it has been removed. */
  #checkRemoval(): void {
    const { id } = this.#options.self;
    if (!this.#components.roster.isRemoved(id, this.commit)) return;
    // A leader first transfers leadership. It must answer the request that removed it, and
    // replicate the change.
    if (this.consensus?.raft.isLeader === true) return;
    const message = `node ${id} has been removed from cluster ${this.cluster}`;
    const reason = new DleError('DLE_MEMBER_REMOVED', message);
    this.#components.clock.defer(() => this.#options.refused(reason));
  }
}

function foreignData(directory: string): DleError {
  const message =
    `the data in ${directory} does not belong to this node: restore the original files. If they are ` +
    "lost, stop this node, start an empty one under a new id, and run 'dle member replace'";
  return new DleError('DLE_WIPED_MEMBER', message);
}
