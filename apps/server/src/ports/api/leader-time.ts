import { type Clock, DleError } from '@dle/common';
import { type TimeBudget, withTime } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import { parseTimeResult, timeResult } from '@dle/protocol';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import { type AnyMemberLevel, waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import type { KeyState, KnownTime } from '../../state/keyspace/key-state.js';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import { isUnreadable } from '../../state/records/latest-state.js';
import type { Moment } from '../../state/records/system-keys.js';
import type { Seen } from '../../state/time/cluster-clock.js';
import type { SettledTime } from '../../state/time/expiry.js';
import type { ForwardedRequests } from './forwarded-requests.js';

/** A follower asks the leader for the time again after this many milliseconds. */
const MAX_AGE_MS = 10_000;
const END_OF_TIME: Moment = { slow: Number.POSITIVE_INFINITY, real: Number.POSITIVE_INFINITY };

export interface LeaderTimeComponents {
  readonly clock: Clock;
  readonly turns: TimeBudget;
  readonly forwardedRequests: ForwardedRequests;
}

/**
 * Lets every node judge the expiry of keys by the time of the leader. Only the leader can declare
 * that a key has expired, and it does so in the log. So a read that finds a key at its deadline
 * asks the leader first, and no later read sees the key again. The answer to a read index request
 * also carries the leader's time.
 */
export class LeaderTime {
  readonly #components: LeaderTimeComponents;
  /**
   * The time that the leader of `term` last reported when asked. It is used if that leader sends no
   * time with its read indexes.
   */
  #known: (Seen & { readonly askedAt: number; readonly term: number }) | undefined;

  constructor(components: LeaderTimeComponents) {
    this.#components = components;
  }

  /**
   * Calls `read` with the applied keys, and returns its result. If a key may have expired, this
   * method asks the leader and calls `read` again. The caller must have waited for a read index,
   * and `level` says how a second one is confirmed. `stateOf` can supply another view of the
   * applied state for each call of `read`.
   */
  read<T>(
    consensus: Consensus,
    caller: Caller,
    level: AnyMemberLevel,
    read: (keys: RequestKeys) => T,
    stateOf?: () => KeyState,
  ): T | Promise<T> {
    const { coordinator } = consensus;
    const keys = coordinator.appliedKeys(this.#knownTime(consensus), stateOf?.());
    try {
      const result = read(keys);
      if (!keys.hasExpired && !(keys.hasCounted && this.mayStillHaveExpired(consensus)))
        return result;
    } catch (thrown) {
      if (!keys.hasExpired || thrown === NOT_IN_MEMORY) throw thrown;
    }
    const readAt = (time: SettledTime['time']): T => {
      // Keys written in the meantime have deadlines based on a later time, so `now` advances too.
      const { clock, isLeading } = coordinator;
      const now = isLeading ? clock.now() : clock.notBeforeStamp(time);
      return read(coordinator.appliedKeys({ now, latest: time, isSettled: true }, stateOf?.()));
    };
    return this.settle(consensus, caller, level).then(({ time }) =>
      withTime(this.#components, () => readAt(time)),
    );
  }

  /** Whether the applied state may contain expired keys. */
  mayHaveExpired({ coordinator, replica }: Consensus): boolean {
    return replica.counts.mayHaveDeadlines && coordinator.mayHaveExpired;
  }

  /** Like `mayHaveExpired`, but more precise, for a caller that has waited for a read index. */
  mayStillHaveExpired(consensus: Consensus): boolean {
    const { raft, readIndexTime, replica } = consensus;
    const cleanAt = readIndexTime.in(raft.core.term)?.cleanAt;
    const isClean = cleanAt !== undefined && cleanAt <= replica.store.appliedIndex;
    return !isClean && this.mayHaveExpired(consensus);
  }

  /**
   * Asks the leader for its time, and waits until this node has applied the leader's deletes of
   * expired keys.
   */
  async settle(consensus: Consensus, caller: Caller, level: AnyMemberLevel): Promise<SettledTime> {
    const { raft } = consensus;
    const { term } = raft.core;
    const settled = await this.#ask(consensus, caller).catch(asRead);
    await waitForReadIndex(raft, level);
    if (raft.core.term !== term) throw unavailable('the leader has changed; try again');
    return settled;
  }

  /** Answers another member that asks this node, the leader, for the time. */
  async answer(consensus: Consensus): Promise<Answer> {
    const { time, hasBacklog } = await settleHere(consensus).catch(asRead);
    return timeResult({ ...time, hasBacklog });
  }

  async #ask(consensus: Consensus, caller: Caller): Promise<SettledTime> {
    const { clock, forwardedRequests } = this.#components;
    const { raft } = consensus;
    if (raft.isLeader) return settleHere(consensus);
    const [askedAt, { term }] = [clock.now(), raft.core];
    const request = { op: 'time', forwarded: false } as const;
    const { control } = await forwardedRequests.forward(consensus, request, caller);
    const { hasBacklog, ...time } = parseTimeResult(control);
    this.#known = { time, term, askedAt, seenAt: clock.now() };
    return { time, hasBacklog };
  }

  #knownTime(consensus: Consensus): KnownTime {
    const { raft, coordinator, replica } = consensus;
    if (raft.isLeader) return coordinator.leaderTime();
    const own = coordinator.ownTime();
    if (!replica.counts.mayHaveDeadlines) return own;
    const { clock } = coordinator;
    const told = consensus.readIndexTime.in(raft.core.term);
    if (told !== undefined) {
      const now = clock.notBeforeStamp(told);
      return { now, latest: now, isSettled: false };
    }
    const known = this.#known;
    if (
      known?.term !== raft.core.term ||
      this.#components.clock.now() - known.askedAt > MAX_AGE_MS
    ) {
      return { now: own.now, latest: END_OF_TIME, isSettled: false };
    }
    const latest = clock.latest(known.time, known.askedAt);
    return { now: clock.notBeforeStamp(clock.estimate(known)), latest, isSettled: false };
  }
}

async function settleHere({ raft, coordinator }: Consensus): Promise<SettledTime> {
  if (!coordinator.isLeading) await waitForReadIndex(raft, 'linearizable');
  return coordinator.settleTime();
}

/**
 * Rethrows an error as a retryable failure of a read. The read itself has changed nothing, even if
 * the outcome of the deletes of expired keys is unknown.
 */
function asRead(thrown: unknown): never {
  const error = DleError.from(thrown);
  if (isUnreadable(error) || error.code === 'DLE_UNAUTHENTICATED') throw error;
  throw unavailable(`the leader could not tell which keys have expired (${error.message})`, error);
}
