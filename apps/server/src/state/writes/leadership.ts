import { type Clock, DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { LogStore } from '@dle/storage';
import { isServed } from '../../base/shared/cluster-version.js';
import type { LongPolls } from '../../base/shared/long-polls.js';
import type { Waits } from '../../base/shared/waits.js';
import type { RehearseOnKeys } from '../keyspace/rehearsal.js';
import { type Batch, EntryDraft } from '../records/batch.js';
import { type LatestState, prefetchKeys } from '../records/latest-state.js';
import { ownedBy, sessionKey, slotsOf } from '../records/system-keys.js';
import type { Locks } from '../sessions/locks.js';
import { endSession, expectSessionEnd } from '../sessions/session-end.js';
import type { Sessions } from '../sessions/sessions.js';
import type { ClusterClock } from '../time/cluster-clock.js';
import type { Expiry } from '../time/expiry.js';
import type { WriteQueue } from './write-queue.js';

/** Interval at which the leader looks for expired keys and sessions, in milliseconds. */
const REVIEW_MS = 500;

interface LeadershipComponents {
  readonly clock: Clock;
  /** See `PatientClock`. */
  readonly patientClock: Clock;
  readonly clusterClock: ClusterClock;
  readonly waits: Pick<Waits, 'commitMs'>;
  readonly raft: RaftNode<LogProposal>;
  readonly store: LogStore;
  readonly state: LatestState;
  readonly writes: WriteQueue;
  readonly polls: LongPolls;
  readonly sessions: Sessions;
  readonly locks: Locks;
  readonly expiry: Expiry;
  readonly rehearse: RehearseOnKeys;
  /** The parts of the state that have work at each review. */
  readonly reviewers: readonly { review(signal: AbortSignal): Promise<void> }[];
  /** The same for other modules. */
  readonly leaderTasks: readonly (() => Promise<void>)[];
  /** Called when the store could not be read. */
  readonly failed: (error: DleError) => void;
}

/**
 * What a node does because it leads: it takes over the clock, the deadlines and the sessions, ends
 * those that are due, and gives all that up with its role.
 */
export class Leadership {
  /**
   * Aborts when this node stops leading. Undefined on followers, and until `VersionRaise` is done.
   */
  signal: AbortSignal | undefined;
  readonly #components: LeadershipComponents;
  readonly #sessions: Sessions;
  #ending: AbortController | undefined;
  #cancelReview: () => void = () => {};
  #isEndingSessions = false;

  constructor(components: LeadershipComponents) {
    this.#components = components;
    this.#sessions = components.sessions;
    this.#reviewLater();
  }

  /**
   * Whether this node leads and has applied an entry of its own term. Its state then contains all
   * entries that earlier leaders have committed.
   *
   * @throws DleError `DLE_CORRUPT` if the time of the cluster cannot be read
   */
  isReady(): boolean {
    if (this.signal !== undefined) return true;
    const { raft, store } = this.#components;
    if (raft.stopped !== undefined || !raft.isLeader) return false;
    const { appliedIndex, log } = store;
    if (appliedIndex === 0 || log.termAt(appliedIndex) !== raft.core.term) return false;
    // Only `VersionRaise` writes then.
    if (!this.#isServed()) return true;
    this.#components.clusterClock.startLeading(raft.core.term);
    this.#components.expiry.startLeading();
    this.#ending = new AbortController();
    this.signal = this.#ending.signal;
    // The first range scan sorts the keys of the active segment. That would delay the clients
    // that are reconnecting now, so the tasks of a leader begin after a whole interval.
    this.#loadSessions(this.signal, REVIEW_MS);
    this.#reviewLater();
    return true;
  }

  /**
   * Begins to end the sessions of a client that is gone, which has opened them with the number
   * `mark`. Returns whether this node leads, and knows that none is left.
   */
  endSessionsOf(mark: number): boolean {
    const signal = this.signal;
    if (signal === undefined) return false;
    const ids = this.#sessions.abandon(mark);
    if (ids.length === 0) return true;
    this.#endSessions(ids, signal).catch((thrown: unknown) => this.#failed(thrown, signal));
    return false;
  }

  /** Stops the work of a leader and fails all waiting calls with `error`. */
  end(error: DleError): void {
    this.#ending?.abort();
    this.signal = undefined;
    this.#components.writes.fail(error);
    this.#components.polls.stopLeading(error);
    this.#sessions.clear();
  }

  /** Does the same as `end`, for good. */
  close(error: DleError): void {
    this.#cancelReview();
    this.end(error);
  }

  #loadSessions(signal: AbortSignal, delayMs?: number): void {
    this.#sessions.load(signal, delayMs).then(
      () => this.#components.locks.grantStalled(),
      (thrown: unknown) => this.#failed(thrown, signal),
    );
  }

  #reviewLater(): void {
    this.#cancelReview();
    this.#cancelReview = this.#components.clock.setTimer(() => this.#review(), REVIEW_MS);
  }

  #review(): void {
    const { patientClock } = this.#components;
    this.#reviewLater();
    try {
      this.#components.writes.expire(patientClock.now() - this.#components.waits.commitMs);
      if (!this.#isServed()) return;
      if (this.#components.clusterClock.mayHaveNewStamp()) this.#components.clusterClock.update();
      if (this.isReady()) this.#runLeaderTasks(this.signal!);
    } catch (thrown) {
      this.#components.failed(DleError.from(thrown));
    }
  }

  #runLeaderTasks(signal: AbortSignal): void {
    this.#components.locks.grantStalled();
    if (this.#sessions.hasLoadFailed) this.#loadSessions(signal);
    const overdue = this.#sessions.advance();
    const failed = (thrown: unknown): void => this.#failed(thrown, signal);
    if (!this.#isEndingSessions) this.#endSessions(overdue, signal).catch(failed);
    this.#components.state.review();
    for (const one of this.#components.reviewers) one.review(signal).catch(failed);
    for (const task of this.#components.leaderTasks) task().catch(failed);
  }

  /** Ends sessions whose time to live is over. */
  async #endSessions(overdue: readonly Uint8Array[], signal: AbortSignal): Promise<void> {
    this.#isEndingSessions = true;
    try {
      for (const id of overdue) {
        await prefetchKeys(this.#components.store, [ownedBy(id), slotsOf(id)]);
        if (signal.aborted) return;
        this.#components.writes.push({
          evaluate: (batch) => this.#endSession(batch, id),
          rehearse: (round) =>
            this.#components.rehearse(round, (keys) => expectSessionEnd(keys, id)),
          lane: `session ${latin1(id)}`,
          // If this fails, the session is still overdue in the next review.
          settle: () => {},
        });
      }
    } finally {
      this.#isEndingSessions = false;
    }
  }

  #endSession(batch: Batch, id: Uint8Array): void {
    if (!this.#sessions.isOverdue(id)) return;
    if (batch.state.read(sessionKey(id)) === undefined) {
      this.#sessions.ended(id);
      return;
    }
    const draft = new EntryDraft(false);
    endSession(this.#components, batch, draft, id);
    draft.requireOldRecords(batch.state);
    batch.add(draft);
  }

  /** Until then, the keys of the cluster's own records may hold values of clients. */
  #isServed(): boolean {
    return isServed(this.#components.raft.core.configuration?.configuration);
  }

  /** Reports a failed review. The next review tries again. */
  #failed(thrown: unknown, signal: AbortSignal): void {
    if (!signal.aborted) this.#components.failed(DleError.from(thrown));
  }
}
