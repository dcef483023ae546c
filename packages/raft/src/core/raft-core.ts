import type { Random } from '@dle/common';
import { assert } from '@dle/common/internal';
import { validateCoreOptions } from './core-options.js';
import { CoreState } from './core-state.js';
import { Election } from './election.js';
import type { EntryGroups } from './entry-groups.js';
import { Follower } from './follower.js';
import { FollowerReads } from './follower-reads.js';
import { Leader } from './leader.js';
import { isValidMessage } from './message-validation.js';
import { isFromLeader, isInTermOfMessage } from './messages.js';
import type { CoreStatus } from './status.js';
import type {
  CoreEffect,
  CoreOptions,
  EntryBatch,
  Event,
  IndexedConfiguration,
  LogBase,
  MembershipChange,
  Message,
  NodeId,
  ReadLevel,
  RecoveredState,
  Role,
  VoteResponse,
} from './types.js';

const NOT_LEADER = { reason: 'notLeader', message: 'this node is not the leader' } as const;

export interface RaftCoreComponents {
  /** Draws election timeouts and the prefix of read request numbers. */
  readonly random: Random;
}

/**
 * Raft as a pure, synchronous state machine: it takes events and returns effects. It has no clock,
 * timers, promises or I/O. The same events and random numbers give the same effects.
 *
 * A driver can execute every effect at once. The core itself holds back messages that depend on an
 * unflushed write, such as votes and acknowledgements, until a `flushed` event reports that write.
 */
export class RaftCore {
  /** The driver reads it after each step. @internal */
  readonly state: CoreState;
  readonly #election: Election;
  readonly #follower: Follower;
  readonly #followerReads: FollowerReads;
  /** Defined while this node leads. */
  #leader: Leader | undefined;

  /**
   * Starts as a follower. The recovered log counts as flushed. Its entries up to `recovered.commit`
   * count as reported, so the first `commit` effect has a higher index.
   *
   * @param now monotonic milliseconds, like `now` of the events.
   * @throws DleError `DLE_INVALID_ARGUMENT` for invalid options.
   */
  constructor(
    components: RaftCoreComponents,
    options: CoreOptions,
    recovered: RecoveredState,
    now: number,
  ) {
    validateCoreOptions(options);
    this.state = new CoreState(components.random, options, recovered, now);
    this.#election = new Election(this.state, recovered);
    this.#follower = new Follower(this.state);
    this.#followerReads = new FollowerReads(this.state);
  }

  /**
   * When the next tick is due, in monotonic milliseconds; `Infinity` if none is needed. An earlier
   * tick does no harm.
   */
  get deadline(): number {
    return this.#leader?.deadline ?? this.#election.deadline;
  }

  get id(): NodeId {
    return this.state.id;
  }

  get role(): Role {
    return this.state.role;
  }

  get term(): number {
    return this.state.term;
  }

  /** The candidate that this node has voted for in this term, or 0. */
  get vote(): NodeId {
    return this.state.vote;
  }

  /** 0 if the leader is unknown. */
  get leader(): NodeId {
    return this.state.leader;
  }

  /** The commit index. Entries up to it may not be flushed on this node yet. */
  get commit(): number {
    return this.state.commit;
  }

  /** The node to which leadership is being transferred, or 0. */
  get transferTarget(): NodeId {
    return this.#leader?.transferTarget ?? 0;
  }

  /** Whether this node leads, and no other node can have been elected at the time `now`. */
  hasLease(now: number): boolean {
    return this.#leader?.hasLease(now) ?? false;
  }

  get lastIndex(): number {
    return this.state.log.lastIndex;
  }

  /** The last index that was purged, or 0. */
  get baseIndex(): number {
    return this.state.log.baseIndex;
  }

  /** The size of all entries in the log. */
  get logBytes(): number {
    return this.state.log.sizes.bytes;
  }

  /** Returns the size of the entries from `firstIndex` to `lastIndex`, which are in the log. */
  bytesBetween(firstIndex: number, lastIndex: number): number {
    return this.state.log.bytesBetween(firstIndex, lastIndex);
  }

  /**
   * Entries up to this index may be purged once they are applied. The log keeps `logRetentionBytes`
   * of entries, and more for members that respond and still lack them, up to `maxLogBytes`.
   */
  get purgeableIndex(): number {
    return this.purgeableBeyond(this.state.options.logRetentionBytes);
  }

  /**
   * Like `purgeableIndex`, with `retainedBytes` in place of `logRetentionBytes`, and with
   * `extraBytes` added to `maxLogBytes` for the receivers of snapshots.
   */
  purgeableBeyond(retainedBytes: number, extraBytes = 0): number {
    const [state, leader] = [this.state, this.#leader];
    // Without space on a majority, the entries for a member that is behind would stop all writes.
    if (leader === undefined || (this.isFull && this.isClusterFull))
      return state.purgeableIndex(retainedBytes, this.lastIndex, 0);
    return Math.min(
      state.purgeableIndex(retainedBytes, leader.neededAfter(false, retainedBytes), 0),
      state.purgeableIndex(retainedBytes, leader.neededAfter(true, retainedBytes), extraBytes),
    );
  }

  /** Returns the base of a log that starts after `index`, which is committed. */
  baseAt(index: number): LogBase {
    return this.state.log.baseAt(index);
  }

  /**
   * Whether this node needs a snapshot that ends with this committed entry. It does if the entry is
   * above the commit index and not in the log (paper figure 13, step 6).
   *
   * Check again after the node has stopped and before the snapshot replaces its state. The answer
   * cannot change after that.
   */
  needsSnapshot({ index, term }: { readonly index: number; readonly term: number }): boolean {
    return index > this.commit && !this.state.log.hasEntry(index, term);
  }

  /**
   * For a leader: whether member `id` can start again without its data. The other voters can then
   * still elect a leader that has all committed entries, because enough of them respond, are up to
   * date, and have not lost data. False on other nodes.
   */
  canRebuild(id: NodeId): boolean {
    return this.#leader?.canRebuild(id) ?? false;
  }

  /** The atomic entry groups in the log. See `Proposal.isGroup`. */
  get groups(): Pick<EntryGroups, 'endAtOrAfter' | 'endAtOrBefore' | 'between'> {
    return this.state.log.groups;
  }

  /** The log is flushed up to this index. */
  get durableIndex(): number {
    return this.state.writes.durableIndex;
  }

  /** Whether the disk is full, according to the last `diskSpace` event. */
  get isFull(): boolean {
    return this.state.isFull;
  }

  /**
   * For a leader: whether the voters with free disk space are not a majority. New entries might
   * then never be committed, and would block all later ones. The leader should accept only
   * proposals that free space.
   */
  get isClusterFull(): boolean {
    return this.#leader?.isClusterFull ?? false;
  }

  /** Whether the log may lack entries that this node has acknowledged; see `RecoveredState`. */
  get lostData(): boolean {
    return this.state.lostData;
  }

  /** The configuration in force: the last one in the log, committed or not. */
  get configuration(): IndexedConfiguration | undefined {
    return this.state.log.configuration;
  }

  /** Returns a new snapshot of the state, for operators. */
  status(): CoreStatus {
    const pendingReads = this.#leader?.pendingReads ?? this.#followerReads.pending;
    return this.state.status(this.transferTarget, pendingReads, this.#leader?.peerStatus() ?? []);
  }

  /**
   * Handles one event and returns the effects, which the caller must execute in order.
   *
   * Invalid messages are ignored. An assertion (`DLE_INTERNAL`) means a bug in the driver, or that
   * the leader contradicts an entry that is committed here. The cluster has then lost committed
   * data, and the node must stop to protect its copy.
   */
  step(event: Event): readonly CoreEffect[] {
    // Keeps time monotonic if the driver read the clock before it stepped another event.
    this.state.now = Math.max(this.state.now, event.now);
    switch (event.type) {
      case 'tick':
        (this.#leader ?? this.#election).tick();
        break;
      case 'message':
        this.#onMessage(event.message, event.entries);
        break;
      case 'propose':
        this.#propose(event.sizes, event.isGroup === true);
        break;
      case 'read':
        this.#read(event.id, event.level ?? 'linearizable');
        break;
      case 'flushed':
        this.#onFlushed(event.write);
        break;
      case 'changeMembers':
        this.#changeMembers(event.change);
        break;
      case 'diskSpace':
        this.#onDiskSpace(event.isFull);
        break;
      case 'snapshotEnded':
        this.#leader?.onSnapshotEnded(event.peer, event.index);
        break;
      case 'purge':
        this.#purge(event.index);
        break;
      case 'pause':
        this.#leader?.pause(event.pauseMs);
        break;
      case 'busy':
        this.#excuse(event.blockedMs, event.heldUpMs);
        break;
      case 'clockJump':
        this.#leader?.endLease();
        break;
      case 'resign':
        this.#leader?.resign();
        break;
      case 'transfer':
        this.#transfer(event.target, event.drains === true);
        break;
      case 'cancelTransfer':
        this.#leader?.cancelTransfer();
        break;
      case 'campaign':
        if (!this.#election.withholdsVotes) this.#election.startPreVote();
        break;
    }
    if (this.#leader?.mustStepDown) {
      // Reports the commit index first, so that the driver completes committed proposals before it
      // learns that this node no longer leads.
      this.state.reportCommit();
      this.#follow(this.state.term, 0);
    }
    this.#followerReads.checkLeader();
    return this.state.takeEffects();
  }

  /**
   * Extends timeouts after long steps, because a blocked node notices neither messages nor flushes.
   */
  #excuse(blockedMs: number, heldUpMs: number): void {
    (this.#leader ?? this.#election).excuse(blockedMs);
    this.state.writes.excuse(blockedMs, this.state.now);
    this.#followerReads.excuse(heldUpMs);
  }

  /**
   * Reports a change of disk space to the leader at once, because the leader uses it to decide
   * which proposals to accept.
   */
  #onDiskSpace(isFull: boolean): void {
    if (isFull === this.isFull) return;
    this.state.isFull = isFull;
    const { leader } = this.state;
    if (leader !== 0 && leader !== this.state.id) this.#follower.sendHeartbeatResponse(leader, 0);
  }

  #read(id: number, level: ReadLevel): void {
    if (this.#leader !== undefined) this.#leader.read(id, level);
    else if (level === 'follower') this.#followerReads.add(id, false);
    else if (level === 'followerLease') this.#followerReads.add(id, this.state.options.leaseReads);
    else this.state.emit({ type: 'readRefused', ids: [id], reason: 'notLeader' });
  }

  #propose(sizes: readonly number[], isGroup: boolean): void {
    const reason = this.#leader === undefined ? 'notLeader' : this.#leader.propose(sizes, isGroup);
    if (reason !== undefined) this.state.emit({ type: 'proposalRefused', reason });
  }

  #transfer(target: NodeId, drains: boolean): void {
    const refusal = this.#leader === undefined ? NOT_LEADER : this.#leader.transfer(target, drains);
    if (refusal !== undefined) this.state.emit({ type: 'transferRefused', ...refusal });
  }

  #changeMembers(change: MembershipChange): void {
    const refusal = this.#leader === undefined ? NOT_LEADER : this.#leader.changeMembers(change);
    if (refusal !== undefined) this.state.emit({ type: 'changeRefused', ...refusal });
  }

  #purge(index: number): void {
    if (index <= this.baseIndex) return;
    assert(index <= this.purgeableBeyond(0), `entry ${index} is still needed`);
    this.state.emit({ type: 'purge', base: this.state.log.purge(index) });
  }

  #onFlushed(write: number): void {
    this.state.writes.flushed(write);
    for (const message of this.state.heldMessages.release(write)) {
      if (message.type === 'voteRequest' && this.state.role !== 'candidate') continue;
      if (message.to !== this.state.id) this.state.send(message);
      // A candidate's vote for itself is a held message like all other votes.
      else if (message.type === 'voteResponse') this.#onVoteResponse(message);
    }
    this.#leader?.onFlushed();
  }

  #onMessage(message: Message, entries: EntryBatch | undefined): void {
    if (message.to !== this.state.id || message.from === this.state.id) return;
    if (!isValidMessage(message, entries)) return;
    if (message.type === 'voteRequest' && this.#election.ignores(message)) return;
    if (message.term > this.state.term && isInTermOfMessage(message)) {
      this.#follow(message.term, isFromLeader(message) ? message.from : 0);
    }
    if (message.type === 'preVoteRequest') this.#election.onPreVoteRequest(message);
    else if (message.type === 'preVoteResponse') this.#election.onPreVoteResponse(message);
    else if (message.term < this.state.term) this.#answerOldTerm(message);
    else this.#dispatch(message, entries);
  }

  /** Handles a message of the current term. */
  #dispatch(message: Message, entries: EntryBatch | undefined): void {
    switch (message.type) {
      case 'voteRequest':
        this.#election.onVoteRequest(message);
        break;
      case 'voteResponse':
        this.#onVoteResponse(message);
        break;
      case 'appendRequest':
        if (this.#heardFromLeader(message.from)) this.#follower.onAppend(message, entries);
        break;
      case 'heartbeat':
        if (!this.#heardFromLeader(message.from)) break;
        this.#election.leaderPauses(message.pauseMs ?? 0);
        this.#follower.onHeartbeat(message);
        this.#followerReads.onHeartbeat();
        break;
      case 'readIndexRequest':
        this.#leader?.onReadIndexRequest(message);
        break;
      case 'readIndexResponse':
        if (!this.#heardFromLeader(message.from)) break;
        this.#follower.onReadIndex(message);
        this.#followerReads.onResponse(message);
        break;
      case 'timeoutNow':
        if (this.#heardFromLeader(message.from)) this.#election.onTimeoutNow(message);
        break;
      case 'appendResponse':
        this.#leader?.onAppendResponse(message);
        break;
      case 'heartbeatResponse':
        this.#leader?.onHeartbeatResponse(message);
        break;
    }
  }

  /**
   * Tells the sender of an older term about the current term. This is needed because votes are
   * withheld: a node that is one term ahead could otherwise neither follow the leader nor replace
   * it.
   */
  #answerOldTerm(message: Message): void {
    if (message.type === 'voteRequest') this.#election.refuse(message);
    else if (isFromLeader(message)) this.#follower.rejectOldTerm(message);
  }

  /** Follows the leader of the current term. Returns false if that is another node. */
  #heardFromLeader(sender: NodeId): boolean {
    const { leader } = this.state;
    if (leader !== 0 && leader !== sender) return false;
    this.#follow(this.state.term, sender);
    this.#election.heardFromLeader();
    return true;
  }

  #onVoteResponse(message: VoteResponse): void {
    if (!this.#election.onVoteResponse(message)) return;
    this.state.become('leader', this.state.term, this.state.id);
    this.#leader = new Leader(this.state);
  }

  #follow(term: number, leader: NodeId): void {
    const wasLeading = this.#leader !== undefined;
    this.#leader?.end();
    this.#leader = undefined;
    this.state.become('follower', term, leader);
    if (wasLeading) this.#election.resetTimeout();
  }
}
