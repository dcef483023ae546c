import type { Dice } from '@dle/common/testing';
import type { CoreOptions, NodeId } from '../core/types.js';

/**
 * The faults and options of one run. Each seed draws its own mixture, and often leaves out some
 * faults: if everything fails at once, a run does not get far enough to show the effect of a single
 * fault.
 */
export interface FaultPlan {
  /** Number of voters in the first configuration. */
  readonly voters: number;
  /** Number of additional nodes with an empty log, which can become members. */
  readonly extraNodes: number;
  readonly options: Omit<CoreOptions, 'id'>;
  readonly dropRate: number;
  readonly duplicateRate: number;
  /** Probability that a message is delayed by up to three election timeouts. */
  readonly delayRate: number;
  readonly maxLatencyMs: number;
  readonly maxSnapshotMs: number;
  readonly maxFlushMs: number;
  /** A node whose flushes take up to an election timeout, or 0. */
  readonly slowDisk: NodeId;
  /** Probability that a flush hangs for up to three election timeouts. */
  readonly hangRate: number;
  /** Whether some proposals are atomic groups of entries. */
  readonly hasGroups: boolean;
  readonly msBetweenProposals: number;
  readonly msBetweenPurges: number;
  readonly msBetweenReads: number;
  readonly msBetweenFaults: number;
  /** Infinity if the members do not change. */
  readonly msBetweenChanges: number;
  readonly faults: readonly Fault[];
}

export type Fault =
  | 'crash'
  | 'failLog'
  | 'wipe'
  | 'pause'
  | 'announcePause'
  | 'campaign'
  | 'transfer'
  | 'split'
  | 'isolate'
  | 'cutOneWay'
  | 'cutInbound'
  | 'cutBothWays'
  | 'transferAndCutInbound'
  | 'restartVoters'
  | 'isolateLeader'
  | 'restartAtOnce'
  | 'replay'
  | 'heal';

/** The faults to draw from. Those that are listed several times are drawn more often. */
const FAULTS: readonly Fault[] = [
  'crash',
  'crash',
  'crash',
  'failLog',
  'wipe',
  'pause',
  'pause',
  'announcePause',
  'campaign',
  'transfer',
  'split',
  'isolate',
  'cutOneWay',
  'cutInbound',
  'cutBothWays',
  'cutBothWays',
  'transferAndCutInbound',
  'restartVoters',
  'isolateLeader',
  'isolateLeader',
  'restartAtOnce',
  'replay',
  'replay',
  'heal',
  'heal',
];

export function drawFaultPlan(dice: Dice): FaultPlan {
  const electionTimeoutMs = dice.between(80, 300);
  const heartbeatIntervalMs = Math.floor(electionTimeoutMs / dice.between(4, 10));
  const maxAppendBytes = dice.pick([1, 40, 100, 400, 100_000]);
  const logRetentionBytes = dice.pick([0, 200, 5_000]);
  const options = {
    electionTimeoutMs,
    heartbeatIntervalMs,
    leaseReads: dice.chance(0.8),
    eagerElections: electionTimeoutMs % 3 > 0,
    maxClockDriftPercent: dice.pick([0, 10, 30, 30]),
    maxAppendBytes,
    maxInflightAppends: dice.pick([1, 2, 5, 64]),
    maxInflightBytes: maxAppendBytes * dice.pick([1, 3, 20]),
    maxUncommittedBytes: Math.max(maxAppendBytes, dice.pick([60, 1_000, 1_000_000])),
    logRetentionBytes,
    maxLogBytes: logRetentionBytes + dice.pick([0, 500, 20_000]),
    diskTimeoutMs: electionTimeoutMs * dice.pick([1, 2, 2, 20]),
  };
  const faults = FAULTS.filter(() => dice.chance(0.7));
  return {
    voters: dice.pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5]),
    extraNodes: dice.pick([0, 0, 1, 2, 3]),
    options,
    dropRate: dice.pick([0, 0, 0.01, 0.05, 0.2]),
    duplicateRate: dice.pick([0, 0.01, 0.2]),
    delayRate: dice.pick([0, 0.01, 0.05]),
    maxLatencyMs: dice.pick([1, 5, 20, Math.floor(electionTimeoutMs / 3)]),
    maxSnapshotMs: dice.pick([20, electionTimeoutMs, 6 * electionTimeoutMs]),
    maxFlushMs: dice.pick([0, 5, 20, Math.floor(electionTimeoutMs / 2)]),
    slowDisk: dice.pick([0, 0, 1, 2]),
    hangRate: dice.pick([0, 0, 0.01, 0.1]),
    hasGroups: electionTimeoutMs % 4 === 0,
    msBetweenProposals: Math.ceil(electionTimeoutMs / dice.pick([0.2, 2, 5, 20])),
    msBetweenPurges: Math.ceil(electionTimeoutMs * dice.pick([0.2, 1, 5])),
    msBetweenReads: Math.ceil(electionTimeoutMs / dice.pick([2, 5, 20])),
    msBetweenFaults: Math.ceil(electionTimeoutMs * dice.pick([0.3, 1, 2])),
    msBetweenChanges: Math.ceil(
      electionTimeoutMs * dice.pick([0.5, 2, 5, Number.POSITIVE_INFINITY]),
    ),
    faults: faults.length === 0 ? ['heal'] : faults,
  };
}

/**
 * Returns the speed of each node's clock, within the drift that a lease allows. In half of the runs
 * one clock is slow and all others are fast. This is the worst case for a lease if that node leads.
 */
export function drawClockSpeeds(
  dice: Dice,
  ids: readonly NodeId[],
  { maxClockDriftPercent }: Omit<CoreOptions, 'id'>,
): readonly number[] {
  const slow = dice.chance(0.5) ? dice.pick(ids) : undefined;
  return ids.map((id) => {
    const any = dice.pick([0, dice.between(0, maxClockDriftPercent), maxClockDriftPercent]);
    const one = id === slow ? maxClockDriftPercent : 0;
    return (100 - (slow === undefined ? any : one)) / 100;
  });
}
