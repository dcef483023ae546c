import type { RaftCore } from '../core/raft-core.js';
import type { LogSpace } from './log-space.js';
import type { Proposal, StateMachine } from './ports.js';

/** Each purge costs a flush, so it must remove at least this fraction of `logRetentionBytes`. */
const MIN_PURGED_PART = 1 / 8;
/**
 * If the state machine wants a shorter log, that step is limited to this fraction of the shorter
 * size.
 */
const SHORT_LOG_PART = 1 / 2;

/**
 * On a full disk, the log retains only this fraction of its usual size for members that are down,
 * because on a small disk those entries may be all that can be deleted.
 */
const FULL_DISK_PART = 1 / 8;
const FULL_DISK_BYTES = 4 * 1024 * 1024;

/** Decides when to purge log entries that no member needs. */
export class LogPurger {
  readonly #core: RaftCore;
  readonly #stateMachine: StateMachine;
  readonly #retainedBytes: number;

  constructor(core: RaftCore, stateMachine: StateMachine, logRetentionBytes: number) {
    this.#core = core;
    this.#stateMachine = stateMachine;
    this.#retainedBytes = logRetentionBytes;
  }

  /** Returns the index up to which to purge the log now, or undefined if it is not worth a purge. */
  due(space: LogSpace<Proposal>): number | undefined {
    if (space.refusal === undefined) return this.#beyondRetention(false);
    const index = this.#beyondRetention(space.isDiskFull);
    if (index !== undefined || !space.isExhausted) return index;
    // Compaction cannot free what deletes have written or made obsolete while the log keeps it.
    // Only entries that all members have may go, because a snapshot would not fit on their disks.
    const core = this.#core;
    const held = core.role === 'leader' ? heldByAll(core) : space.heldByAll;
    const { appliedIndex, savedIndex = appliedIndex } = this.#stateMachine;
    const most = Math.min(core.purgeableBeyond(0), held, appliedIndex, savedIndex);
    const last = core.groups.endAtOrBefore(most);
    return last > core.baseIndex ? last : undefined;
  }

  #beyondRetention(isDiskFull: boolean): number | undefined {
    const { usefulLogBytes = this.#retainedBytes } = this.#stateMachine;
    const wanted = Math.min(usefulLogBytes, this.#retainedBytes);
    const retained = isDiskFull ? Math.min(wanted * FULL_DISK_PART, FULL_DISK_BYTES) : wanted;
    const step = isDiskFull
      ? retained * MIN_PURGED_PART
      : Math.min(this.#retainedBytes * MIN_PURGED_PART, retained * SHORT_LOG_PART);
    const { sizes, baseIndex } = this.#core.state.log;
    if (sizes.bytes <= retained + step) return undefined;
    const { appliedIndex, savedIndex = appliedIndex } = this.#stateMachine;
    const extra = isDiskFull ? 0 : this.#stateMachine.catchUpLogBytes;
    const beyond = this.#core.purgeableBeyond(retained, extra);
    const index = Math.min(beyond, this.#sparedByAbsent(retained, extra), appliedIndex, savedIndex);
    if (index <= baseIndex) return undefined;
    const purgedBytes = this.#core.bytesBetween(baseIndex + 1, index);
    return purgedBytes >= step ? index : undefined;
  }

  /**
   * Returns the index up to which the members that are away let a leader purge. It keeps what they
   * lack while that is faster than a snapshot, and within `logRetentionBytes`.
   */
  #sparedByAbsent(retained: number, catchUpBytes: number = 0): number {
    const core = this.#core;
    const most = Math.min(catchUpBytes, this.#retainedBytes);
    if (core.role !== 'leader' || most <= retained) return Number.POSITIVE_INFINITY;
    const held = core.groups.endAtOrBefore(heldByAll(core));
    return Math.max(held, core.purgeableBeyond(most, catchUpBytes));
  }
}

/** Returns the index up to which a leader knows that all members have its log. */
export function heldByAll(leader: RaftCore): number {
  const members = leader.status().peers.filter(({ isRemoved }) => !isRemoved);
  return Math.min(leader.durableIndex, ...members.map(({ match }) => match));
}
