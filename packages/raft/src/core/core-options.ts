import { DleError } from '@dle/common';
import type { CoreOptions } from './types.js';

/** Defaults for a cluster in one data center. */
export const DEFAULT_CORE_OPTIONS: Omit<CoreOptions, 'id'> = {
  electionTimeoutMs: 1_000,
  heartbeatIntervalMs: 100,
  leaseReads: true,
  maxClockDriftPercent: 10,
  maxAppendBytes: 1024 * 1024,
  maxInflightAppends: 64,
  maxInflightBytes: 16 * 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
  logRetentionBytes: 256 * 1024 * 1024,
  maxLogBytes: 1024 * 1024 * 1024,
  diskTimeoutMs: 2_000,
};

/**
 * The smallest number of heartbeats per election timeout. A few lost heartbeats must not start an
 * election.
 */
const HEARTBEATS_PER_TIMEOUT = 4;
/** One day. Sums of times stay precise up to far higher values. */
const MAX_TIMEOUT_MS = 24 * 60 * 60 * 1_000;
const MAX_DRIFT_PERCENT = 50;
/** Bounds the memory of the window per follower. */
const MAX_INFLIGHT_APPENDS = 65_536;

/**
 * Checks each option and their combination.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT` that lists all problems.
 */
export function validateCoreOptions(options: CoreOptions): void {
  refuse(coreOptionProblems(options));
}

/** Throws one error that lists all problems, if there are any. */
export function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new DleError('DLE_INVALID_ARGUMENT', problems.join('; '));
}

/** Returns a sentence for each problem of the options. */
export function coreOptionProblems(options: CoreOptions): readonly string[] {
  const { failoverSpreadPercent = 100, maxLeaseMs = 1 } = options;
  return [
    outOfBounds(options, 'id', 1, Number.MAX_SAFE_INTEGER),
    outOfBounds(options, 'heartbeatIntervalMs', 1, MAX_TIMEOUT_MS),
    outOfBounds(options, 'electionTimeoutMs', 1, MAX_TIMEOUT_MS),
    outOfBounds({ failoverSpreadPercent }, 'failoverSpreadPercent', 10, 100),
    outOfBounds({ maxLeaseMs }, 'maxLeaseMs', 1, MAX_TIMEOUT_MS),
    outOfBounds(options, 'maxClockDriftPercent', 0, MAX_DRIFT_PERCENT),
    typeof options.leaseReads === 'boolean'
      ? undefined
      : `leaseReads must be true or false, not ${options.leaseReads}`,
    outOfBounds(options, 'maxAppendBytes', 1, Number.MAX_SAFE_INTEGER),
    outOfBounds(options, 'maxInflightAppends', 1, MAX_INFLIGHT_APPENDS),
    outOfBounds(options, 'maxInflightBytes', 1, Number.MAX_SAFE_INTEGER),
    outOfBounds(options, 'maxUncommittedBytes', 1, Number.MAX_SAFE_INTEGER),
    outOfBounds(options, 'logRetentionBytes', 0, Number.MAX_SAFE_INTEGER),
    outOfBounds(options, 'maxLogBytes', 0, Number.MAX_SAFE_INTEGER),
    outOfBounds(options, 'diskTimeoutMs', 1, MAX_TIMEOUT_MS),
    options.electionTimeoutMs < HEARTBEATS_PER_TIMEOUT * options.heartbeatIntervalMs
      ? `electionTimeoutMs (${options.electionTimeoutMs}) must be at least ${HEARTBEATS_PER_TIMEOUT} times heartbeatIntervalMs (${options.heartbeatIntervalMs}), or a few lost heartbeats depose a leader`
      : undefined,
    options.maxInflightBytes < options.maxAppendBytes
      ? `maxInflightBytes (${options.maxInflightBytes}) must be at least maxAppendBytes (${options.maxAppendBytes}), or no append request could be filled`
      : undefined,
    options.maxUncommittedBytes < options.maxAppendBytes
      ? `maxUncommittedBytes (${options.maxUncommittedBytes}) must be at least maxAppendBytes (${options.maxAppendBytes}), or no append request could be filled`
      : undefined,
    options.maxLogBytes < options.logRetentionBytes
      ? `maxLogBytes (${options.maxLogBytes}) must be at least logRetentionBytes (${options.logRetentionBytes})`
      : undefined,
    options.diskTimeoutMs < options.heartbeatIntervalMs
      ? `diskTimeoutMs (${options.diskTimeoutMs}) must be at least heartbeatIntervalMs (${options.heartbeatIntervalMs}), or an ordinary flush deposes a leader`
      : undefined,
  ].filter((problem) => problem !== undefined);
}

/** Returns the problem if `options[name]` is not a whole number from `lowest` to `highest`. */
export function outOfBounds<Name extends string>(
  options: Readonly<Record<Name, unknown>>,
  name: Name,
  lowest: number,
  highest: number,
): string | undefined {
  const value = options[name];
  const isWhole = typeof value === 'number' && Number.isSafeInteger(value);
  if (isWhole && value >= lowest && value <= highest) return undefined;
  return `${name} must be a whole number from ${lowest} to ${highest}, not ${value}`;
}
