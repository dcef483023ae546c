/** The backoff of a Redis command that has found no leader, in milliseconds. */
export const RETRY_MS = 25;

/** The settings from which all timeouts in `Waits` are derived. */
export interface WaitSettings {
  readonly electionTimeoutMs: number;
  readonly stepTimeoutMs: number;
}

/**
 * How long a node waits for other members, in milliseconds. The time in which steps hold up the
 * cluster does not count: see `PatientClock`.
 */
export interface Waits {
  /** The interval of busy heartbeats. The first one is sent after at most three intervals. */
  readonly beatMs: number;
  /** How long a step that may be long waits for the heartbeat thread to start and to connect. */
  readonly threadMs: number;
  /** A member counts as busy for this time after its last busy heartbeat. */
  readonly busyHeartbeatValidMs: number;
  /**
   * How long the other members wait for a busy node, from the start of a step or of a phase of it.
   * The margin above `stepTimeoutMs` allows for a native call that cannot be interrupted.
   */
  readonly maxBusyMs: number;
  /**
   * How long a Redis command waits for a leader. The default outlasts a split vote, and is below
   * the three seconds after which many clients give up.
   */
  readonly leaderMs: number;
  /** How long a Redis write of unknown outcome is retried while there is a leader. */
  readonly unknownOutcomeMs: number;
  /** After this time without a leader, a node counts as cut off. An election takes less time. */
  readonly cutOffMs: number;
  /** A master that is silent for this time is replaced. A briefer pause moves no client. */
  readonly masterMs: number;
  /** How long a node waits to catch up, or for the answer to a question to another member. */
  readonly answerMs: number;
  /** How long a forwarded request waits for its answer. An election or a flush takes less time. */
  readonly forwardMs: number;
  /** How long the leader may still begin a forwarded write after the follower's last renewal. */
  readonly leaseMs: number;
  /** How long a write waits at a leader that cannot commit anything. */
  readonly commitMs: number;
  /** A node judges its health at this interval. */
  readonly healthPeriodMs: number;
}

export function waitsOf({ electionTimeoutMs, stepTimeoutMs }: WaitSettings): Waits {
  return {
    beatMs: Math.min(50, electionTimeoutMs / 10),
    threadMs: Math.max(4_000, 8 * electionTimeoutMs),
    busyHeartbeatValidMs: 600,
    maxBusyMs: stepTimeoutMs + Math.max(stepTimeoutMs / 2, 10 * electionTimeoutMs),
    leaderMs: 5 * electionTimeoutMs,
    unknownOutcomeMs: 40 * electionTimeoutMs,
    cutOffMs: 6 * electionTimeoutMs,
    masterMs: Math.max(1_200, 2.5 * electionTimeoutMs),
    answerMs: Math.max(1_500, 3 * electionTimeoutMs),
    forwardMs: Math.max(5_000, 10 * electionTimeoutMs),
    leaseMs: Math.max(1_000, 2 * electionTimeoutMs),
    commitMs: 5_000,
    healthPeriodMs: Math.max(1_000, electionTimeoutMs),
  };
}
