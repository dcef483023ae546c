/** The settings from which all waits follow. */
export interface WaitSettings {
  readonly electionTimeoutMs: number;
  readonly stepTimeoutMs: number;
}

/**
 * How long a node waits for other members, in milliseconds. The time in which steps hold up the
 * cluster does not count: see `PatientClock`.
 */
export interface Waits {
  /** From one beat of a busy node to the next. The first one leaves after at most three of these. */
  readonly beatMs: number;
  /** A step that may be long waits for the thread for beats to start and to connect. */
  readonly threadMs: number;
  /** A member counts as busy for this time after its last beat. */
  readonly beatValidMs: number;
  /**
   * A node is excused for this time from the beginning of a step, or of a phase of it. Beyond the
   * limit of the step, that leaves time for a native call that cannot be stopped.
   */
  readonly maxBusyMs: number;
  /**
   * A Redis command waits for a leader. That outlasts a split vote, and is less than the three
   * seconds after which many clients give up.
   */
  readonly leaderMs: number;
  /** While there is a leader, a Redis write of unknown outcome is retried. */
  readonly unknownOutcomeMs: number;
  /** A node without a leader counts as cut off. An election takes less. */
  readonly cutOffMs: number;
  /** A node waits to catch up, or for the answer to a question to another member. */
  readonly answerMs: number;
  /** A forwarded request waits for its answer. An election or a flush takes less. */
  readonly forwardMs: number;
  /** The leader may begin a forwarded write after its node has last said that it waits for it. */
  readonly leaseMs: number;
  /** A Redis command waits this much longer for a leader of 0.2.0, which queues its long steps. */
  readonly oldLeaderMs: number;
  /** A write waits for a leader that cannot commit anything. */
  readonly commitMs: number;
  /** A node judges its health at this interval. */
  readonly healthPeriodMs: number;
}

export function waitsOf({ electionTimeoutMs, stepTimeoutMs }: WaitSettings): Waits {
  return {
    beatMs: Math.min(50, electionTimeoutMs / 10),
    threadMs: Math.max(4_000, 8 * electionTimeoutMs),
    beatValidMs: 600,
    maxBusyMs: stepTimeoutMs + Math.max(stepTimeoutMs / 2, 10 * electionTimeoutMs),
    leaderMs: 5 * electionTimeoutMs,
    unknownOutcomeMs: 40 * electionTimeoutMs,
    cutOffMs: 6 * electionTimeoutMs,
    answerMs: Math.max(1_500, 3 * electionTimeoutMs),
    forwardMs: Math.max(5_000, 10 * electionTimeoutMs),
    leaseMs: Math.max(1_000, 2 * electionTimeoutMs),
    oldLeaderMs: 18 * electionTimeoutMs,
    commitMs: 5_000,
    healthPeriodMs: Math.max(1_000, electionTimeoutMs),
  };
}
