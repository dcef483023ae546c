import { assert, failedAssertion } from '@dle/common/internal';
import { Backlog } from './backlog.js';
import { Inflights } from './inflights.js';
import type { NodeId } from './types.js';

/**
 * - `probe`: the leader does not know where the logs match. It sends one append request at a time
 *   to find out.
 * - `replicate`: the logs match. The leader sends requests without waiting for answers.
 * - `snapshot`: the follower lacks purged entries, and a snapshot is being sent.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** The backoff between failed snapshots grows to at most 2^4 times its first value. */
const MAX_PAUSE_DOUBLINGS = 4;

/**
 * The leader's view of one follower.
 *
 *     match              next           last index
 *       ├─── in flight ────┤── to be sent ──┤
 *
 * Invariant: `0 <= match < next`. Only the methods change these two and `state`.
 */
export class Progress {
  readonly id: NodeId;
  readonly inflights: Inflights;
  readonly backlog: Backlog = new Backlog();
  /** The highest heartbeat round that the follower has answered. */
  ackedRound = 0;
  /** Until this time of the leader, the follower votes for no other node; see `Lease`. */
  leaseEnd: number = Number.NEGATIVE_INFINITY;
  /**
   * Whether the follower's release knows `HeartbeatResponse.promiseMs` and `TimeoutNow.lastIndex`.
   */
  makesPromises = false;
  /**
   * Whether the follower may lack entries that it acknowledged in earlier terms. Undefined until
   * its first heartbeat response.
   */
  lostData: boolean | undefined;
  /** Whether the follower has reported a full disk. */
  isFull = false;
  /** See `AppendResponse`. */
  awaitsCommit = false;
  /** The commit index that the follower can take from the last append request. */
  sentCommit = 0;
  /** Time of the last answer in monotonic milliseconds. */
  lastHeard: number;
  /** The last index of the leader's log at that time. */
  lastIndexWhenHeard: number;
  /** When the follower last installed a snapshot. It is silent while it does that. */
  installedAt: number = Number.NEGATIVE_INFINITY;
  /** No snapshot may start before this time. */
  nextSnapshotAt: number = Number.NEGATIVE_INFINITY;
  /** In state `probe`: whether a request is waiting for its answer. */
  isProbeSent = false;
  #failedSnapshots = 0;
  state: ProgressState = 'probe';
  /** The last index that the follower has acknowledged in this term. */
  match = 0;
  /** The index of the next entry to send. */
  next: number;
  /** The leader's last index when the current catch-up round started, and the start time. */
  #catchUpEnd: number;
  #catchUpStart: number;
  /** The duration of the previous catch-up round. */
  #catchUpMs = Number.POSITIVE_INFINITY;

  constructor(id: NodeId, next: number, now: number, maxInflightAppends: number) {
    assert(next >= 1, `next is ${next}, less than the first index`);
    this.id = id;
    this.next = next;
    this.lastHeard = now;
    this.lastIndexWhenHeard = next - 1;
    this.#catchUpEnd = next - 1;
    this.#catchUpStart = now;
    this.inflights = new Inflights(maxInflightAppends);
  }

  /**
   * Whether the follower waits for commits, and no append request has told it of this commit index.
   */
  lacksCommit(commit: number): boolean {
    return this.awaitsCommit && this.state === 'replicate' && this.sentCommit < commit;
  }

  /** A request with the entries from `next` to `lastIndex`, of `bytes` bytes, was sent. */
  onSent(lastIndex: number, bytes: number): void {
    if (this.state !== 'replicate')
      throw failedAssertion(`entries were sent in state ${this.state}`);
    if (lastIndex < this.next) throw failedAssertion('the request has no entries');
    this.inflights.add(lastIndex, bytes);
    this.next = lastIndex + 1;
  }

  /** The follower has acknowledged all entries up to `index`. Returns false if this is not new. */
  onAccepted(index: number): boolean {
    const isHigher = index > this.match;
    if (!isHigher && (index < this.match || this.state !== 'probe')) return false;
    this.match = index;
    if (this.state === 'probe') this.#become('replicate', this.match + 1);
    else if (this.state === 'replicate') {
      this.next = Math.max(this.next, index + 1);
      this.inflights.freeTo(index);
    }
    return true;
  }

  /**
   * Ends the current catch-up round if the follower has all entries that the leader had at its
   * start (dissertation 4.2.1), and starts the next one.
   */
  updateCatchUpRound(now: number, lastIndex: number): void {
    if (this.match < this.#catchUpEnd) return;
    this.#catchUpMs = now - this.#catchUpStart;
    this.#catchUpEnd = lastIndex;
    this.#catchUpStart = now;
  }

  /**
   * Whether the follower responds, and either has all entries or gets them in rounds of at most
   * `withinMs`. Decisions that need its vote are then not delayed for longer than that.
   */
  isCaughtUp(now: number, lastIndex: number, withinMs: number): boolean {
    if (this.match === 0 || this.lastHeard + withinMs <= now) return false;
    if (this.match >= lastIndex) return true;
    return this.#catchUpMs <= withinMs && now - this.#catchUpStart <= withinMs;
  }

  /**
   * The follower has rejected a request because its log does not match at `index`. `hint` is the
   * largest index that may match. Returns false for late answers, which change nothing.
   */
  onRejected(index: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (index <= this.match) return false;
      // A request was lost. The follower still has all acknowledged entries.
      this.#become('probe', this.match + 1);
      return true;
    }
    if (this.state === 'snapshot') return false;
    if (index !== this.next - 1 || index <= this.match) return false;
    this.#become('probe', Math.max(this.match + 1, Math.min(index, hint + 1)));
    return true;
  }

  /** A snapshot transfer has started. The follower is sent no entries until it ends. */
  onSnapshotStarted(): void {
    this.#become('snapshot', this.next);
  }

  /** The follower has a snapshot with the entries up to `index`. The next request verifies it. */
  onSnapshotInstalled(index: number, now: number): void {
    this.installedAt = now;
    this.#become('probe', Math.max(this.match, index) + 1);
    this.#failedSnapshots = 0;
  }

  /**
   * The snapshot transfer has failed. The next one starts only after the follower has responded,
   * and after a backoff: `timeoutMs`, doubled after each failure.
   */
  onSnapshotFailed(lastIndex: number, now: number, timeoutMs: number): void {
    this.#become('probe', lastIndex + 1);
    const doublings = Math.min(this.#failedSnapshots++, MAX_PAUSE_DOUBLINGS);
    this.nextSnapshotAt = now + timeoutMs * 2 ** doublings;
  }

  #become(state: ProgressState, next: number): void {
    this.state = state;
    this.next = next;
    this.isProbeSent = false;
    this.inflights.clear();
    assert(this.match < this.next, 'match must be less than next');
  }
}
