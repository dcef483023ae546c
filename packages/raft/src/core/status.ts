import type { ProgressState } from './progress.js';
import type { NodeId, Role } from './types.js';

/** The leader's view of one follower. */
export interface PeerStatus {
  readonly id: NodeId;
  /**
   * Whether the node was removed. The leader still sends to it for some time, so that it learns
   * this.
   */
  readonly isRemoved: boolean;
  /**
   * Whether the follower responds and has all entries, except for those that it gets within an
   * election timeout.
   */
  readonly isCaughtUp: boolean;
  /**
   * Whether the follower is caught up, or gets the entries within about an election timeout after
   * their commit. It can then be the target of a transfer that drains.
   */
  readonly keepsUp?: boolean;
  /** Whether the follower may lack entries that it acknowledged in earlier terms. */
  readonly lostData: boolean;
  readonly state: ProgressState;
  /** The last index that the follower has acknowledged in this term. */
  readonly match: number;
  /** The index of the next entry to send. */
  readonly next: number;
  readonly inflightAppends: number;
  readonly inflightBytes: number;
  /** Milliseconds since the follower's last answer. */
  readonly silentMs: number;
}

/** The state of a core, for operators. */
export interface CoreStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: number;
  /** 0 if the node has not voted in this term. */
  readonly vote: NodeId;
  /** 0 if the leader is unknown. */
  readonly leader: NodeId;
  readonly voters: readonly NodeId[];
  /** The old voters of a joint configuration; otherwise empty. */
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The index of the configuration's log entry, or 0 if there is no configuration. */
  readonly configurationIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The log is flushed up to this index. */
  readonly durableIndex: number;
  readonly commit: number;
  /** Number of messages that wait for a flush. */
  readonly heldMessages: number;
  /** Whether the log may lack acknowledged entries; see `RecoveredState`. */
  readonly lostData: boolean;
  /** The node to which leadership is being transferred, or 0. */
  readonly transferTarget: NodeId;
  /** Number of reads that are not confirmed yet. */
  readonly pendingReads: number;
  /** Empty on nodes that do not lead. */
  readonly peers: readonly PeerStatus[];
}
