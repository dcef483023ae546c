/**
 * The interface of the core, as plain data: events go in, effects come out. `messages.ts` has the
 * messages between nodes.
 */

import type {
  ChangeRefusal,
  Configuration,
  IndexedConfiguration,
  MembershipChange,
  NodeId,
} from './members.js';
import type { Message } from './messages.js';

export type * from './members.js';
export type * from './messages.js';

/**
 * Consecutive log entries without their content. The driver keeps the bytes. The core returns the
 * batch in effects without looking inside.
 */
export interface EntryBatch {
  readonly firstIndex: number;
  /** At least 1. */
  readonly count: number;
  /** Returns the term of an entry, `firstIndex <= index < firstIndex + count`. */
  termAt(index: number): number;
  /** Returns the size of an entry, for windows and limits. */
  bytesAt(index: number): number;
  /** The configurations in this batch. */
  readonly configurations: readonly IndexedConfiguration[];
  /** The indexes of the entries after which their atomic entry group continues. Default: none. */
  readonly continued?: readonly number[] | undefined;
}

/**
 * The start of a log. Entries up to `index` are committed and applied, and are no longer in the
 * log.
 */
export interface LogBase {
  /** 0 if the log starts with its first entry. */
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly term: number;
  /** The last configuration up to `index`. */
  readonly configuration: IndexedConfiguration | undefined;
}

/** Why a leadership transfer was refused. */
export interface TransferRefusal {
  /**
   * - `notLeader`: ask the leader.
   * - `transferUnderWay`: another transfer is in progress.
   * - `notCaughtUp`: the target does not respond, or lacks too much of the log. Retry later.
   * - `invalid`: the target is not another voter.
   */
  readonly reason: 'notLeader' | 'transferUnderWay' | 'notCaughtUp' | 'invalid';
  /** Explains the reason to a user. */
  readonly message: string;
}

/**
 * Why a proposal was refused:
 * - `notLeader`: ask the leader.
 * - `transferring`: this leader is transferring leadership. Ask the new leader.
 * - `overloaded`: `maxUncommittedBytes` of entries are waiting for a majority.
 */
export type ProposalRefusal = 'notLeader' | 'transferring' | 'overloaded';

/**
 * How a read is confirmed. On every level it sees all entries that were committed before it.
 * - `linearizable`: the leader confirms with a quorum that it still leads.
 * - `lease`: the leader answers alone while its lease is valid, and otherwise as `linearizable`.
 *   This requires that the speeds of clocks differ by at most `maxClockDriftPercent`.
 * - `follower`: any member asks the leader for the read index, which is confirmed as
 *   `linearizable`.
 * - `followerLease`: as `follower`, but confirmed as `lease`.
 */
export type ReadLevel = 'linearizable' | 'lease' | 'follower' | 'followerLease';

/**
 * Why a read was refused:
 * - `notLeader`: ask the leader. Retry if there is none.
 * - `noAnswer`: the leader has not answered this follower within an election timeout. Retry.
 * - `overloaded`: too many reads are waiting for a majority.
 */
export type ReadRefusal = 'notLeader' | 'noAnswer' | 'overloaded';

/** An input of the core. `now` is the driver's clock in monotonic milliseconds. */
export type Event =
  /** Time has passed. Due when `core.deadline` is reached. */
  | { readonly type: 'tick'; readonly now: number }
  | {
      readonly type: 'message';
      readonly now: number;
      readonly message: Message;
      /** The verified entries of an append request. They start after `previousIndex`. */
      readonly entries?: EntryBatch;
    }
  /**
   * Appends new entries with these sizes in bytes. The same step returns `appendProposed` or
   * `proposalRefused`. `isGroup`: see `Proposal`.
   */
  | {
      readonly type: 'propose';
      readonly now: number;
      readonly sizes: readonly number[];
      readonly isGroup?: boolean | undefined;
    }
  /**
   * Changes the members. The same step returns `appendConfiguration` or `changeRefused`. The change
   * is complete when a configuration that is not joint is committed.
   */
  | { readonly type: 'changeMembers'; readonly now: number; readonly change: MembershipChange }
  /**
   * Asks for a read, by default on level `linearizable`. This step or a later one returns
   * `readable` or `readRefused`. Ids are unique.
   */
  | {
      readonly type: 'read';
      readonly now: number;
      readonly id: number;
      readonly level?: ReadLevel;
    }
  /**
   * The leader may handle no event for `pauseMs`, and asks its followers to wait. 0 ends the pause.
   * Only timeouts change, so this cannot affect safety.
   */
  | { readonly type: 'pause'; readonly now: number; readonly pauseMs: number }
  /**
   * Long work has delayed messages since the last event. `heldUpMs` counts such work on any member,
   * and `blockedMs` only that on this node. Only timeouts change, so this cannot affect safety.
   */
  | {
      readonly type: 'busy';
      readonly now: number;
      readonly blockedMs: number;
      readonly heldUpMs: number;
    }
  /**
   * The monotonic clock may have stood still since the last such event, as in a suspended machine.
   * A leader then has no lease until a quorum has answered a later heartbeat.
   */
  | { readonly type: 'clockJump'; readonly now: number }
  /** All effects up to this `write` number are flushed. */
  | { readonly type: 'flushed'; readonly now: number; readonly write: number }
  /** The disk has become full, or has free space again. */
  | { readonly type: 'diskSpace'; readonly now: number; readonly isFull: boolean }
  /**
   * Transfers leadership to the voter `target`, or to another up-to-date voter if it is 0. The same
   * step returns `transferStarted` or `transferRefused`. The transfer ends when this node no longer
   * leads, or with `transferFailed`. For `drains`, see `RaftNode.transfer`.
   */
  | {
      readonly type: 'transfer';
      readonly now: number;
      readonly target: NodeId;
      readonly drains?: boolean;
    }
  /** Ends a transfer with `transferFailed`, unless its target has been asked to campaign. */
  | { readonly type: 'cancelTransfer'; readonly now: number }
  /**
   * The transfer that `sendSnapshot` started has ended. `index` is the last entry of the state that
   * the member now has, or 0 if the transfer failed.
   */
  | {
      readonly type: 'snapshotEnded';
      readonly now: number;
      readonly peer: NodeId;
      readonly index: number;
    }
  /**
   * Removes the entries up to `index` from the log. They must be applied, and `index` must be at
   * most `purgeableBeyond(0)`. The same step returns `purge` if there is anything to remove.
   */
  | { readonly type: 'purge'; readonly now: number; readonly index: number }
  /**
   * Tells a leader to step down and to ask the most up-to-date voter to take over. Other nodes
   * ignore it. If the log accepts no more writes, this must be the last event.
   */
  | { readonly type: 'resign'; readonly now: number }
  /**
   * Starts an election now, without waiting for the timeout. Ignored while a leader is alive; use
   * `transfer` then.
   */
  | { readonly type: 'campaign'; readonly now: number };

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/**
 * An output of the core. The driver must execute the effects in order. Effects with a `write`
 * number change the log. The numbers rise by one, and a `flushed` event reports them back. The
 * driver can execute every `send` at once, because the core itself holds back messages that must
 * wait for a flush.
 */
export type CoreEffect =
  /**
   * Writes the term, the vote (0 if none) and whether the log has lost data (see `RecoveredState`).
   */
  | {
      readonly type: 'saveVote';
      readonly write: number;
      readonly term: number;
      readonly vote: NodeId;
      readonly lostData: boolean;
    }
  /** Appends the entries of the `propose` event, with these indexes and this term. */
  | {
      readonly type: 'appendProposed';
      readonly write: number;
      readonly firstIndex: number;
      readonly count: number;
      readonly term: number;
    }
  /**
   * Appends the empty entry of a new leader (paper section 8), or of a leader whose transfer has
   * failed. With `replaces`, it replaces the entries of an unfinished atomic entry group.
   */
  | {
      readonly type: 'appendNoop';
      readonly write: number;
      readonly index: number;
      readonly term: number;
      readonly replaces?: true;
    }
  /** Appends a configuration. It is in force at once, until another one replaces it. */
  | {
      readonly type: 'appendConfiguration';
      readonly write: number;
      readonly index: number;
      readonly term: number;
      readonly configuration: Configuration;
    }
  /**
   * Appends the entries of the batch from `fromIndex` on. If `replaces` is true, they replace all
   * entries from `fromIndex` on.
   */
  | {
      readonly type: 'appendReceived';
      readonly write: number;
      readonly entries: EntryBatch;
      readonly fromIndex: number;
      readonly replaces: boolean;
    }
  /**
   * Sends a message. The driver adds the entries from `previousIndex + 1` to `lastIndex` to an
   * append request.
   */
  | { readonly type: 'send'; readonly message: Message }
  /**
   * The entries up to `index` are committed and flushed on this node, and must be applied. The
   * index only rises.
   */
  | { readonly type: 'commit'; readonly index: number }
  /** These reads may be served as soon as the entries up to `index` are applied. */
  | { readonly type: 'readable'; readonly ids: readonly number[]; readonly index: number }
  /** These reads cannot be confirmed on this node. */
  | {
      readonly type: 'readRefused';
      readonly ids: readonly number[];
      readonly reason: ReadRefusal;
    }
  /** The `propose` event of this step was refused. Nothing was written. */
  | { readonly type: 'proposalRefused'; readonly reason: ProposalRefusal }
  /** The `changeMembers` event of this step was refused. Nothing was written. */
  | ({ readonly type: 'changeRefused' } & ChangeRefusal)
  /** The leader accepts no proposals until `target` leads, or until `transferFailed`. */
  | { readonly type: 'transferStarted'; readonly target: NodeId }
  | ({ readonly type: 'transferRefused' } & TransferRefusal)
  /** `target` has not taken over within an election timeout. This node continues to lead. */
  | { readonly type: 'transferFailed'; readonly target: NodeId }
  /**
   * Sends a snapshot to a member that lacks purged entries. The core sends it nothing else until a
   * `snapshotEnded` event reports the result.
   */
  | { readonly type: 'sendSnapshot'; readonly to: NodeId }
  /** The entries up to `base.index` are no longer needed. The log starts after them. */
  | { readonly type: 'purge'; readonly base: LogBase }
  /** The role, the term or the leader (0 if unknown) has changed. */
  | {
      readonly type: 'role';
      readonly role: Role;
      readonly term: number;
      readonly leader: NodeId;
    };

/** The state of the log when the node starts. All of it is flushed. */
export interface RecoveredState {
  readonly term: number;
  /** 0 if the node has not voted in this term. */
  readonly vote: NodeId;
  /**
   * Whether an earlier process may have sent messages with this log. A leader may still rely on
   * them, so the node withholds its vote for a while. False only if this is certainly not so, as in
   * a new cluster.
   */
  readonly restarted: boolean;
  /**
   * The minimum time in milliseconds since an earlier process can have sent messages, such as the
   * time to open the log. Votes are withheld for that much less. Default 0.
   */
  readonly silentMs?: number;
  /** An index up to which all entries are known to be committed, or 0. */
  readonly commit: number;
  /** The start of the log. */
  readonly base: LogBase;
  /**
   * Whether the log may have lost acknowledged entries or votes, for example after damage to the
   * disk. The node then does not campaign. Its vote counts for a majority, but does not show that a
   * candidate has all committed entries. This ends when the log has an entry of a leader that was
   * elected later.
   *
   * `term` must be at least 2^20 higher than the terms of the entries in the log, and than any term
   * in which the node may have voted.
   */
  readonly lostData: boolean;
  /** All entries in the log, in order and without gaps, starting after `base.index`. */
  readonly batches: Iterable<EntryBatch>;
}

export interface CoreOptions {
  readonly id: NodeId;
  /**
   * Base election timeout T. Each timeout is drawn from [T, 2T). At least 4 heartbeat intervals.
   * Default 1,000.
   */
  readonly electionTimeoutMs: number;
  /**
   * The random part of the first timeout after a message of the leader, 10 to 100 percent of T.
   * With less, a lost leader is replaced sooner, and votes are split more often. Default 100.
   */
  readonly failoverSpreadPercent?: number | undefined;
  /**
   * Whether a node campaigns before its timeout when that is safe: after all voters have restarted,
   * when it is the only one of three that can replace a silent leader, and as the better one of two
   * candidates that have split the vote. Default false.
   */
  readonly eagerElections?: boolean | undefined;
  /**
   * Whether reads may rely on a lease: those of this node, and those of all members while it leads.
   * Default true.
   */
  readonly leaseReads: boolean;
  /**
   * The upper limit for a lease. A restarted node withholds its vote for at least this long, so a
   * node may restart with a shorter `electionTimeoutMs` if this value stays the same. Default:
   * `electionTimeoutMs`.
   */
  readonly maxLeaseMs?: number | undefined;
  /**
   * The maximum difference in speed between the monotonic clocks of two members, in percent. It
   * shortens leases. 0 to 50, default 10; working clocks differ far less.
   */
  readonly maxClockDriftPercent: number;
  /** Time between heartbeats of an idle leader. Default 100. */
  readonly heartbeatIntervalMs: number;
  /**
   * Maximum size of the entries in one append request. A larger entry is sent alone. Default 1 MiB.
   */
  readonly maxAppendBytes: number;
  /** Maximum number of unanswered append requests per follower. Default 64. */
  readonly maxInflightAppends: number;
  /**
   * Maximum size of the unanswered entries per follower. Default 16 MiB. A follower also gets no
   * entries while it has a quarter of this size left to apply.
   */
  readonly maxInflightBytes: number;
  /**
   * Maximum size of the entries that wait for a majority, including those of earlier leaders. The
   * leader refuses proposals beyond it. It always accepts one batch if no entry is waiting. Default
   * 64 MiB.
   */
  readonly maxUncommittedBytes: number;
  /**
   * Size of the newest entries that always stay in the log for members that are down. A member that
   * lacks older entries receives a snapshot. Default 256 MiB, the load of some busy minutes.
   */
  readonly logRetentionBytes: number;
  /**
   * Maximum size of the log while responding members still lack entries or a snapshot is being
   * sent. At least `logRetentionBytes`. Default 1 GiB.
   */
  readonly maxLogBytes: number;
  /**
   * Maximum duration of a write to the own log. A leader steps down if a write takes longer, and
   * other nodes do not campaign. A `RaftNode` also steps down if a read of the log holds up all
   * commits for this long. The only voter does neither. At least a heartbeat interval. Default
   * 2,000.
   */
  readonly diskTimeoutMs: number;
}
