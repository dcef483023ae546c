/** The members of a cluster, and changes of them. */

export type NodeId = number;

/** The members of a cluster. The ids in each list are rising and unique. */
export interface Configuration {
  /** At least one. In a joint configuration, the new voters. */
  readonly voters: readonly NodeId[];
  /**
   * The old voters of a joint configuration (paper section 6). Every decision then needs a majority
   * of `voters` and a majority of `outgoing`. Absent or empty in other configurations.
   */
  readonly outgoing?: readonly NodeId[];
  /**
   * Members that receive the log and do not vote (dissertation 4.2.1). Never among `voters`. A
   * voter that becomes a learner is also among `outgoing` during the joint phase. Absent if there
   * are none.
   */
  readonly learners?: readonly NodeId[];
  /**
   * Data of the application about the members, such as addresses. The core ignores it. It may still
   * contain nodes that have left: only the lists above say which nodes are members.
   */
  readonly members?: unknown;
}

/** A change of the members in one step. Each id appears at most once. */
export interface MembershipChange {
  /** New members. They become learners. */
  readonly add?: readonly NodeId[];
  /** Learners that become voters. */
  readonly promote?: readonly NodeId[];
  /** Voters that become learners. */
  readonly demote?: readonly NodeId[];
  /** Members that leave. Together with `promote`, one step replaces a voter. */
  readonly remove?: readonly NodeId[];
  /**
   * The new `members` of the configuration. It must include the leaving members, because they still
   * receive the configuration. Default: unchanged.
   */
  readonly members?: unknown;
}

/** Why a membership change was refused. Nothing was written. */
export interface ChangeRefusal {
  /**
   * - `notLeader`: ask the leader.
   * - `notReady`: the leader has not committed an entry of its own term yet. Retry.
   * - `changeUnderWay`: another change is in progress. Retry when it is complete.
   * - `transferring`: leadership is being transferred. Ask the new leader.
   * - `notCaughtUp`: a learner cannot become a voter yet because it lacks too much of the log. Try
   *   again later.
   * - `wouldLoseQuorum`: too few of the new voters are alive and up to date to form a majority.
   * - `invalid`: the change does not fit the current members.
   */
  readonly reason:
    | 'notLeader'
    | 'notReady'
    | 'changeUnderWay'
    | 'transferring'
    | 'notCaughtUp'
    | 'wouldLoseQuorum'
    | 'invalid';
  /** Explains the reason to a user. */
  readonly message: string;
}

/** A configuration and the index of its log entry. It is in force as soon as it is in the log. */
export interface IndexedConfiguration {
  readonly index: number;
  readonly configuration: Configuration;
}
