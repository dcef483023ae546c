/** The messages between the members of a cluster. */

import type { NodeId } from './members.js';

interface MessageBase {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term. In a pre-vote request: the term in which the sender would campaign. */
  readonly term: number;
}

export interface PreVoteRequest extends MessageBase {
  readonly type: 'preVoteRequest';
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** `term` is the requested term if the vote is granted, and otherwise the voter's own term. */
export interface PreVoteResponse extends MessageBase {
  readonly type: 'preVoteResponse';
  readonly granted: boolean;
  /**
   * Whether the voter may lack entries that it has acknowledged. Its vote then does not show that
   * the candidate has all committed entries.
   */
  readonly lostData: boolean;
}

/** RequestVote (paper figure 2). */
export interface VoteRequest extends MessageBase {
  readonly type: 'voteRequest';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /**
   * Whether the current leader has asked for this election. Voters then do not withhold their
   * votes.
   */
  readonly transfer: boolean;
}

export interface VoteResponse extends MessageBase {
  readonly type: 'voteResponse';
  readonly granted: boolean;
  /** See `PreVoteResponse.lostData`. */
  readonly lostData: boolean;
}

/** AppendEntries (paper figure 2). The transport sends the entries next to the message. */
export interface AppendRequest extends MessageBase {
  readonly type: 'appendRequest';
  readonly previousIndex: number;
  readonly previousTerm: number;
  /** The index of the last entry, or `previousIndex` if there are no entries. */
  readonly lastIndex: number;
  readonly commit: number;
  /** The newest heartbeat round of the leader. The response repeats it. */
  readonly round: number;
  /** Set by the driver if disks are full, and all entries free space. The core ignores it. */
  readonly givesBack?: boolean;
  /** Set with `givesBack`: all members have the log up to this index. The core ignores it. */
  readonly heldByAll?: number;
}

export interface AppendResponse extends MessageBase {
  readonly type: 'appendResponse';
  readonly rejected: boolean;
  /**
   * Accepted: the last index that the request has verified; it is flushed on the follower.
   * Rejected: `previousIndex` of the request.
   */
  readonly index: number;
  /**
   * Rejected: the largest index at which the logs may match, and its term in the follower's log.
   */
  readonly hintIndex: number;
  readonly hintTerm: number;
  readonly round: number;
  /**
   * Whether something at the follower, such as a watch, waits for commits. The leader then
   * announces a commit without waiting for the next heartbeat.
   */
  readonly awaitsCommit?: boolean;
  /** The size of the committed entries that the follower has not applied, if it is large. */
  readonly backlog?: number;
}

export interface Heartbeat extends MessageBase {
  readonly type: 'heartbeat';
  /**
   * The smaller of the leader's commit index and the last index that the receiver has acknowledged.
   */
  readonly commit: number;
  readonly round: number;
  /**
   * The leader may be silent for this many milliseconds. The election timeout begins after that.
   */
  readonly pauseMs?: number;
}

export interface HeartbeatResponse extends MessageBase {
  readonly type: 'heartbeatResponse';
  /** Whether the follower may lack entries that it acknowledged in earlier terms. */
  readonly lostData: boolean;
  /**
   * Whether the follower's disk is full. It then still accepts entries while its reserved space
   * lasts.
   */
  readonly isFull: boolean;
  /** The round of the heartbeat, or 0 if this message is not an answer but reports a change. */
  readonly round: number;
  /**
   * The follower votes for no other node for this many milliseconds after the heartbeat. Without
   * this field, the answer does not count for a lease.
   */
  readonly promiseMs?: number;
  /** See `AppendResponse`. */
  readonly backlog?: number;
}

/** TimeoutNow (dissertation 3.10): the leader asks the receiver to campaign at once. */
export interface TimeoutNow extends MessageBase {
  readonly type: 'timeoutNow';
  /**
   * The receiver ignores the message if its log goes beyond this index, which shows that the leader
   * has given up the transfer. Every release that sends `promiseMs` does this check.
   */
  readonly lastIndex?: number;
}

/** A follower asks the leader for a read index (dissertation 6.4). */
export interface ReadIndexRequest extends MessageBase {
  readonly type: 'readIndexRequest';
  /** Unique for the node, also across restarts. */
  readonly request: number;
  /** Whether the leader may answer from its lease. */
  readonly byLease?: boolean;
}

export interface ReadIndexResponse extends MessageBase {
  readonly type: 'readIndexResponse';
  readonly request: number;
  /**
   * The read index: the state at this index contains all entries that were committed when the
   * request arrived.
   */
  readonly index: number;
  /** Whether the leader has answered from its lease, and has asked no quorum. */
  readonly byLease?: boolean;
}

/** Any message between two members. */
export type Message =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | TimeoutNow
  | ReadIndexRequest
  | ReadIndexResponse;

/** Whether only a leader sends such messages. */
export function isFromLeader(message: Message): message is AppendRequest | Heartbeat | TimeoutNow {
  const { type } = message;
  return type === 'appendRequest' || type === 'heartbeat' || type === 'timeoutNow';
}

/**
 * Whether the sender is in the term of the message. Pre-vote requests, and granted responses to
 * them, name a term that may never begin.
 */
export function isInTermOfMessage(message: Message): boolean {
  if (message.type === 'preVoteRequest') return false;
  return message.type !== 'preVoteResponse' || !message.granted;
}
