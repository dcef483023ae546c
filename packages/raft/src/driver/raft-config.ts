import { checkOptions, type OptionNames } from '@dle/common';
import {
  coreOptionProblems,
  DEFAULT_CORE_OPTIONS,
  outOfBounds,
  refuse,
} from '../core/core-options.js';
import type { CoreOptions } from '../core/types.js';

/** The options of a node. `DEFAULT_RAFT_CONFIG` has defaults for all of them except `id`. */
export interface RaftConfig extends CoreOptions {
  /**
   * Maximum size of unanswered proposals on this node. The node refuses further ones with
   * `DLE_OVERLOADED`. Default 64 MiB.
   */
  readonly maxProposalBytes: number;
  /**
   * How long a proposal, read, membership change or transfer waits for its answer. At least two
   * election timeouts, the time to find a new leader. Default 10,000.
   */
  readonly requestTimeoutMs: number;
  /**
   * A busy leader sends at most once in this many milliseconds to spare followers: those that its
   * quorum does not need. If a needed follower stalls, a commit or read takes up to this much
   * longer. While `FollowerRotation` is on, a commit takes up to three times this much longer.
   * Default 0, which turns off both spare followers and rotation.
   */
  readonly spareIntervalMs?: number | undefined;
}

/** Defaults for a cluster in one data center. */
export const DEFAULT_RAFT_CONFIG: Omit<RaftConfig, 'id'> = {
  ...DEFAULT_CORE_OPTIONS,
  maxProposalBytes: 64 * 1024 * 1024,
  requestTimeoutMs: 10_000,
};

const NAMES: OptionNames<RaftConfig> = {
  id: true,
  electionTimeoutMs: true,
  failoverSpreadPercent: true,
  leaseReads: true,
  maxLeaseMs: true,
  maxClockDriftPercent: true,
  heartbeatIntervalMs: true,
  maxAppendBytes: true,
  maxInflightAppends: true,
  maxInflightBytes: true,
  maxUncommittedBytes: true,
  logRetentionBytes: true,
  maxLogBytes: true,
  diskTimeoutMs: true,
  maxProposalBytes: true,
  requestTimeoutMs: true,
  spareIntervalMs: true,
  eagerElections: true,
};

/** One hour. */
const MAX_REQUEST_TIMEOUT_MS = 60 * 60 * 1_000;
const TIMEOUTS_PER_REQUEST = 2;

/**
 * Checks each option and their combination.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT` that lists all problems.
 */
export function validateRaftConfig(config: RaftConfig): void {
  checkOptions(config, NAMES, 'RaftNode.start');
  const { electionTimeoutMs, requestTimeoutMs, spareIntervalMs = 0 } = config;
  const problems = [
    ...coreOptionProblems(config),
    outOfBounds(config, 'maxProposalBytes', 1, Number.MAX_SAFE_INTEGER),
    outOfBounds(config, 'requestTimeoutMs', 1, MAX_REQUEST_TIMEOUT_MS),
    outOfBounds({ spareIntervalMs }, 'spareIntervalMs', 0, config.heartbeatIntervalMs),
    requestTimeoutMs < TIMEOUTS_PER_REQUEST * electionTimeoutMs
      ? `requestTimeoutMs (${requestTimeoutMs}) must be at least ${TIMEOUTS_PER_REQUEST} times electionTimeoutMs (${electionTimeoutMs}), or requests time out before a new leader can be elected`
      : undefined,
  ].filter((problem) => problem !== undefined);
  refuse(problems);
}
