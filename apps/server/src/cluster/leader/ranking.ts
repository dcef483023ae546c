/** What the leader knows about a voter. */
export interface Candidate {
  readonly id: number;
  /** Whether it has applied the log, has disk space and undamaged data, and is not stopping. */
  readonly isAble: boolean;
  /** Whether it is degraded, or keeps losing the leadership. */
  readonly isSlow: boolean;
  /** Whether an operator has transferred the leadership to it. */
  readonly isChosen: boolean;
  readonly priority: number;
  readonly isMaster: boolean;
  readonly isLeader: boolean;
}

/** Returns the candidate that should lead. Of equal candidates, it returns the first. */
export function bestOf<T extends Candidate>(candidates: readonly T[]): T | undefined {
  return candidates.toSorted(
    (a, b) =>
      Number(b.isAble) - Number(a.isAble) ||
      Number(a.isSlow) - Number(b.isSlow) ||
      Number(b.isChosen) - Number(a.isChosen) ||
      b.priority - a.priority ||
      Number(b.isMaster) - Number(a.isMaster) ||
      Number(b.isLeader) - Number(a.isLeader),
  )[0];
}
