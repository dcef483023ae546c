import { type Clock, DleError, systemClock } from '@dle/common';
import { memoryScale, systemClockWith, TaskQueue } from '@dle/common/internal';
import type { FairTurns } from '@dle/net';
import { type CoreOptions, DEFAULT_RAFT_CONFIG, type LogProposal, RaftNode } from '@dle/raft';
import type { SlowLog } from '@dle/redis';
import { backlogOf, nativeBinding } from '@dle/storage/internal';
import type { Busy } from '../../base/shared/busy.js';
import { unavailable } from '../../base/shared/errors.js';
import { LongPolls } from '../../base/shared/long-polls.js';
import type { Member } from '../../base/shared/member.js';
import type { PatientClock } from '../../base/shared/patient-clock.js';
import type { StepLimits } from '../../base/shared/step-limits.js';
import type { Waits } from '../../base/shared/waits.js';
import type { ChangeFeed } from '../../state/feed/change-feed.js';
import type { ObservedKeys } from '../../state/feed/observed-keys.js';
import type { Replica } from '../../state/replica/replica.js';
import { ReadIndexTime } from '../../state/time/read-index-time.js';
import { Watches } from '../../state/watches/watches.js';
import { Coordinator } from '../../state/writes/coordinator.js';
import type { NodeHealth } from '../health/node-health.js';
import type { LeaderChoice } from '../leader/leader-choice.js';
import type { MasterKeeper } from '../leader/master-keeper.js';
import { MemberChanges } from '../membership/member-changes.js';
import { SharedTokens, type SharedTokensComponents } from '../membership/shared-tokens.js';
import type { IdentifyComponents } from '../peers/identify.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import type { SnapshotSender } from '../snapshots/snapshot-sender.js';
import { VersionRaise, type VersionRaiseComponents } from './version-raise.js';

const MAX_PROPOSAL_BYTES = 64 * 1024 ** 2;
/** The leader holds what it sends to each follower, so a small node sends less at once. */
const MAX_INFLIGHT_BYTES = Math.min(
  DEFAULT_RAFT_CONFIG.maxInflightBytes,
  memoryScale.ofBuffers(MAX_PROPOSAL_BYTES),
);
/** With this spread, a lost leader is replaced after 1.15 election timeouts (median), not 1.3. */
const FAILOVER_SPREAD_PERCENT = 50;
/** See `RaftConfig`. A longer interval saves little more. */
const SPARE_INTERVAL_MS = 10;
/** See `CoreOptions`. This value is the default election timeout. No later release may lower it. */
const MAX_LEASE_MS = 500;

export type CoreTuning = Partial<
  Omit<CoreOptions, 'id' | 'electionTimeoutMs' | 'heartbeatIntervalMs'>
>;

/** Raft on one replica, with the services that depend on it. A new replica gets new ones. */
export interface Consensus {
  readonly replica: Replica;
  readonly raft: RaftNode<LogProposal>;
  readonly transport: PeerTransport;
  readonly changes: MemberChanges;
  readonly tokens: SharedTokens;
  readonly versionRaise: VersionRaise;
  readonly health: NodeHealth;
  readonly leaderChoice: LeaderChoice;
  readonly master: MasterKeeper;
  readonly clock: Clock;
  readonly waits: Waits;
  readonly coordinator: Coordinator;
  readonly readIndexTime: ReadIndexTime;
  readonly polls: LongPolls;
  readonly watches: Watches;
  readonly feed: ChangeFeed;
  /** How much the speeds of the members' clocks may differ, in percent. */
  readonly drift: number;
}

/** The state of a running member, with the components that exist in that state. */
export type MemberState =
  /** The member follows a leader, or looks for one. */
  | { readonly name: 'following'; readonly consensus: Consensus }
  | { readonly name: 'leading'; readonly consensus: Consensus }
  /** The log or the state machine has failed. The replica is still open. */
  | { readonly name: 'halted'; readonly consensus: Consensus }
  /** The member is replacing its replica. Requests fail with `refusal`. */
  | { readonly name: Replacement; readonly refusal: DleError }
  /** The last replacement of the replica has failed with `error`. */
  | { readonly name: 'failed'; readonly error: DleError; readonly refusal: DleError };

/** Why a member replaces its replica. */
export type Replacement = keyof typeof REPLACEMENTS;

const REPLACEMENTS = {
  installingSnapshot: 'a snapshot is being installed',
  repairing: 'this node is repairing its data',
  reopening: 'this node is reopening its data after a disk error',
} as const;

export interface RaftRunnerComponents extends IdentifyComponents {
  readonly transport: PeerTransport;
  readonly health: NodeHealth;
  readonly leaderChoice: LeaderChoice;
  readonly master: MasterKeeper;
  readonly snapshots: SnapshotSender;
  readonly access: VersionRaiseComponents['access'] & SharedTokensComponents['access'];
  readonly turns: FairTurns;
  readonly busy: Busy;
  readonly patientClock: PatientClock;
  readonly waits: Waits;
  readonly feed: ChangeFeed;
  readonly observed: ObservedKeys;
  readonly slowLog: SlowLog;
  readonly metrics: { returnedElements: number };
  readonly leaderTasks: readonly (() => Promise<void>)[];
}

export interface RaftRunnerOptions {
  readonly self: Member;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly leaseReads: boolean;
  readonly stepLimits: StepLimits;
  readonly redisVersion: string;
  readonly core?: CoreTuning | undefined;
  /** Called with each new state, and when the term or the leader has changed. */
  readonly entered: (state: MemberState) => void;
  /** Called when the store could not be read for a request. */
  readonly failedToRead: (error: DleError) => void;
  /** Called when the newest configuration may have changed. */
  readonly reconfigured: () => void;
}

/**
 * Runs Raft on the replica of a member, and replaces the replica. The connections to the other
 * members stay open meanwhile.
 */
export class RaftRunner {
  readonly #components: RaftRunnerComponents;
  readonly #options: RaftRunnerOptions;
  #replica: Replica;
  /** Undefined while the replica is being replaced. */
  consensus: Consensus | undefined;
  readonly #queue = new TaskQueue();
  #isStopped = false;
  #keepsReplica = false;

  constructor(components: RaftRunnerComponents, replica: Replica, options: RaftRunnerOptions) {
    this.#components = components;
    this.#replica = replica;
    this.#options = options;
  }

  /** The newest replica, which may be closed. */
  get replica(): Replica {
    return this.#replica;
  }

  /** Starts Raft on the replica. Rejects if its log cannot be recovered. */
  async start(): Promise<void> {
    const replica = this.#replica;
    const { transport, clock, random, logger, turns, busy, patientClock } = this.#components;
    const snapshots = this.#components.snapshots.portOf(replica);
    const { self, electionTimeoutMs, heartbeatIntervalMs, core, entered } = this.#options;
    const readIndexTime = new ReadIndexTime(() => this.consensus?.coordinator.leaderMoment());
    const raft = await RaftNode.start(
      {
        log: replica.log,
        stateMachine: replica.machine,
        snapshots,
        transport: {
          send: (message, entries) => transport.send(readIndexTime.addTo(message), entries),
          flush: () => transport.flush(),
        },
        clock: withFastJumps(clock),
        random,
        logger,
        busyTime: patientClock,
        successor: () => this.#components.leaderChoice.successor(),
      },
      {
        ...DEFAULT_RAFT_CONFIG,
        id: self.id,
        electionTimeoutMs,
        failoverSpreadPercent: FAILOVER_SPREAD_PERCENT,
        eagerElections: true,
        heartbeatIntervalMs,
        leaseReads: this.#options.leaseReads,
        maxLeaseMs: MAX_LEASE_MS,
        spareIntervalMs: Math.min(SPARE_INTERVAL_MS, Math.floor(heartbeatIntervalMs / 5)),
        // These timeouts must not be shorter than an election.
        requestTimeoutMs: Math.max(DEFAULT_RAFT_CONFIG.requestTimeoutMs, 2 * electionTimeoutMs),
        diskTimeoutMs: Math.max(DEFAULT_RAFT_CONFIG.diskTimeoutMs, electionTimeoutMs),
        maxInflightBytes: MAX_INFLIGHT_BYTES,
        ...core,
        maxProposalBytes: MAX_PROPOSAL_BYTES,
      },
    );
    const { failedToRead, stepLimits } = this.#options;
    const drift = core?.maxClockDriftPercent ?? DEFAULT_RAFT_CONFIG.maxClockDriftPercent;
    const { store, counts } = replica;
    const { feed, observed, slowLog, health, leaderChoice, master, waits } = this.#components;
    // A node that applies no entries misses changes, so it counts as having no leader.
    const hasLeader = (): boolean => raft.core.leader !== 0 && !health.isStuck;
    const polls = new LongPolls({ clock, turns, hasLeader });
    const parts = { clock, turns, busy, store, polls, stepLimits };
    const watches = new Watches({
      ...parts,
      random,
      feed,
      retention: replica.retention,
      groups: raft.core.groups,
    });
    const freeBytesAt = (node: number) => transport.peer(node)?.report?.freeBytes;
    const coordinator = new Coordinator(
      {
        ...parts,
        freeBytesAt,
        probe: (node) => transport.peer(node)?.probe(),
        patientClock,
        waits,
        mirror: transport.busyHeartbeats,
        random,
        logger,
        redisVersion: this.#options.redisVersion,
        raft,
        counts,
        electionTimeoutMs,
        failed: failedToRead,
        observed,
        slowLog,
        metrics: this.#components.metrics,
        leaderTasks: this.#components.leaderTasks,
      },
      drift,
    );
    const changes = new MemberChanges(
      { ...this.#components, raft },
      {
        self,
        retryMs: electionTimeoutMs,
        silentMs: electionTimeoutMs / 2,
        maxBacklogMs: 0.8 * waits.forwardMs,
      },
    );
    const versionRaise = new VersionRaise({
      ...this.#components,
      raft,
      store,
      changes,
      coordinator,
    });
    const consensus = {
      replica,
      raft,
      transport,
      changes,
      tokens: new SharedTokens({ ...this.#components, raft, store, changes }),
      versionRaise,
      health,
      leaderChoice,
      master,
      clock,
      waits,
      coordinator,
      readIndexTime,
      polls,
      watches,
      feed,
      drift,
    };
    this.consensus = consensus;
    const enterRole = (): void => {
      if (raft.stopped !== undefined) return;
      entered({ name: raft.isLeader ? 'leading' : 'following', consensus });
    };
    const backlog = backlogOf(store);
    transport.onMessage((message, entries) => {
      // While compaction is behind, entries count as lost, and the leader sends them again.
      if (backlog.cleared !== undefined && entries.length > 0) return;
      readIndexTime.hear(message);
      raft.receive(message, entries);
    });
    raft.onRole(({ role, term, leader }) => {
      logger.info({ role, term, leader }, `${role} in term ${term}`);
      coordinator.roleChanged(role);
      enterRole();
    });
    const reconfigured = (): void => {
      versionRaise.review();
      this.#options.reconfigured();
    };
    raft.onConfiguration(reconfigured);
    raft.onFailure((error) => {
      logger.error({ code: error.code }, `Raft has stopped on this node: ${error.message}`);
      coordinator.close();
      polls.close(error);
      entered({ name: 'halted', consensus });
    });
    if (this.#isStopped) {
      raft.stop();
      coordinator.close();
      return;
    }
    enterRole();
    reconfigured();
  }

  /**
   * Stops Raft, replaces the replica by the result of `make`, and starts Raft on it. `make` may
   * return the old replica. Waiting requests are answered before. Replacements run one after the
   * other.
   *
   * Rejects with `DLE_ABORTED` when the node closes, or with the error of `make` or of the start of
   * Raft. Then the node has no replica until another call succeeds.
   */
  replace(
    name: Replacement,
    make: (old: Replica, stopped: Consensus | undefined) => Promise<Replica>,
  ): Promise<void> {
    return this.#queue.run(async () => {
      try {
        if (this.#isStopped || this.#keepsReplica) throw nodeIsStopping();
        const refusal = unavailable(`${REPLACEMENTS[name]}; try again, or ask another node`);
        const stopped = this.consensus;
        this.#endConsensus(refusal);
        this.consensus = undefined;
        // Raft tolerates the loss of the messages that arrive until the next start.
        this.#components.transport.onMessage(() => {});
        this.#options.entered({ name, refusal });
        this.#replica = await make(this.#replica, stopped);
        if (this.#isStopped) throw nodeIsStopping();
        await this.start();
      } catch (thrown) {
        const error = DleError.from(thrown);
        if (error.code !== 'DLE_ABORTED') this.#options.entered(failedBecause(error));
        throw thrown;
      }
    });
  }

  /**
   * Begins no further replacement, while Raft continues. A stopping node completes its requests
   * with the Raft that it had when the stop began, and that Raft belongs to this replica.
   */
  keepReplica(): void {
    this.#keepsReplica = true;
  }

  /** Stops Raft for good. A replacement that is in progress does not start it again. */
  stop(): void {
    this.#isStopped = true;
    this.consensus?.raft.stop();
    this.consensus?.coordinator.close();
  }

  /** Stops Raft for good, rejects waiting requests and closes the connections. */
  async close(): Promise<void> {
    this.#isStopped = true;
    this.#endConsensus(undefined);
    await this.#components.transport.close();
  }

  /** Waits for a replacement in progress and closes the replica. */
  closeReplica(): Promise<void> {
    return this.#queue.run(() => this.#replica.close());
  }

  /** Rejects waiting requests with `why`, unless they may have taken effect. */
  #endConsensus(why: DleError | undefined): void {
    if (this.consensus === undefined) return;
    const { raft, coordinator, polls } = this.consensus;
    raft.stop(why);
    coordinator.close();
    polls.close(raft.stopped!);
  }
}

function nodeIsStopping(): DleError {
  return new DleError('DLE_ABORTED', 'the node is stopping');
}

/** Returns the state of a member that has no replica because of `error`. */
export function failedBecause(error: DleError): MemberState {
  const refusal = unavailable(`this node has failed (${error.message}); ask another node`);
  return { name: 'failed', error, refusal };
}

/** Each use of the lease asks for `Clock.jumps`, which the addon answers without a system call. */
function withFastJumps(clock: Clock): Clock {
  const native = clock === systemClock ? nativeBinding() : undefined;
  return native === undefined ? clock : systemClockWith(native.bootTime);
}
