import { failedAssertion } from '@dle/common/internal';
import type { CoreState } from './core-state.js';
import { groupMs } from './entry-groups.js';
import { LeadershipTransfer } from './leadership-transfer.js';
import { allowsLease, Lease } from './lease.js';
import { MembershipChanges } from './membership-changes.js';
import { Peers } from './peers.js';
import type { Progress } from './progress.js';
import { majority, undamagedQuorum } from './quorum.js';
import { ReadIndexRounds } from './read-index-rounds.js';
import { Replication } from './replication.js';
import type { PeerStatus } from './status.js';
import type {
  AppendResponse,
  ChangeRefusal,
  Configuration,
  Heartbeat,
  HeartbeatResponse,
  MembershipChange,
  NodeId,
  ProposalRefusal,
  ReadIndexRequest,
  ReadLevel,
  TransferRefusal,
} from './types.js';

/** The assumed size of the leader's empty entry: a record header and its key. No log needs more. */
const NOOP_BYTES = 72;
/**
 * The assumed size of a configuration entry. The core does not see the encoded entry, and needs the
 * size only for windows and limits.
 */
const CONFIGURATION_BYTES = 256;

/**
 * The leader keeps log entries for a silent member during at most this many election timeouts. The
 * member may be installing a snapshot meanwhile.
 */
const KEEP_LOG_TIMEOUTS = 20;

/**
 * Followers learn of a commit with the next entries. If none are proposed for this many
 * milliseconds, followers that await the commit get a separate message. A client that writes in a
 * loop proposes sooner than that.
 */
const ANNOUNCE_COMMIT_MS = 2;

/**
 * The leader of one term. `RaftCore` creates it after a won election and discards it when the node
 * steps down.
 */
export class Leader {
  readonly #state: CoreState;
  readonly #replication: Replication;
  readonly #reads: ReadIndexRounds;
  readonly #peers: Peers;
  readonly #changes: MembershipChanges;
  readonly #transfer: LeadershipTransfer;
  readonly #lease: Lease;
  #nextHeartbeat: number;
  #announceAt = Number.POSITIVE_INFINITY;
  /**
   * The commit index at the last call of `#isCommitStalled`, and the time since which it has
   * stalled.
   */
  #stalledCommit = 0;
  #stalledSince = 0;
  /**
   * For `#isCommitOverdue`: the last log index at an earlier heartbeat, and the time of that
   * heartbeat.
   */
  #awaitedIndex = 0;
  #awaitedSince = 0;
  /** The end of the last announced pause. Members do not count as silent before it. */
  #pausedUntil = Number.NEGATIVE_INFINITY;
  /** Whether this node must step down at the end of the step. */
  mustStepDown = false;

  /**
   * Appends an empty entry of the new term at once (paper section 8). Committing it also commits
   * all earlier entries and allows linearizable reads.
   *
   * The entry replaces an unfinished atomic entry group. No entry of such a group can be committed,
   * because a group is committed as a whole, and a leader has all committed entries.
   */
  constructor(state: CoreState) {
    this.#state = state;
    this.#replication = new Replication(state);
    this.#reads = new ReadIndexRounds(state);
    const { log, now, options } = state;
    const index = log.groups.endAtOrBefore(log.lastIndex) + 1;
    const replaces = index <= log.lastIndex;
    if (replaces) log.truncate(index);
    this.#peers = new Peers(state);
    this.#changes = new MembershipChanges(state, this.#peers);
    this.#transfer = new LeadershipTransfer(state, this.#peers);
    this.#lease = new Lease(state, this.#peers);
    this.#nextHeartbeat = now + options.heartbeatIntervalMs;
    this.#appendNoop(replaces);
  }

  /** When the next tick is due. A single-node leader needs no ticks. */
  get deadline(): number {
    if (this.#peers.all.length === 0) return Number.POSITIVE_INFINITY;
    const { diskDeadline } = this.#state;
    return Math.min(this.#nextHeartbeat, this.#announceAt, this.#transfer.deadline, diskDeadline);
  }

  get transferTarget(): NodeId {
    return this.#transfer.target;
  }

  /** Returns a new list of the state of each follower. */
  peerStatus(): readonly PeerStatus[] {
    return this.#peers.all.map((peer) => ({
      id: peer.id,
      isRemoved: this.#peers.isRemoved(peer.id),
      isCaughtUp: this.#peers.isCaughtUp(peer.id),
      keepsUp: this.#peers.keepsUp(peer.id),
      lostData: peer.lostData === true,
      state: peer.state,
      match: peer.match,
      next: peer.next,
      inflightAppends: peer.inflights.count,
      inflightBytes: peer.inflights.bytes,
      silentMs: this.#state.now - peer.lastHeard,
    }));
  }

  /** See `RaftCore.canRebuild`. */
  canRebuild(id: NodeId): boolean {
    const { voters, outgoing = [] } = this.#state.log.members;
    return [voters, outgoing].every((set) => {
      if (!set.includes(id)) return true;
      const others = set.filter((voter) => voter !== id && this.#peers.isCaughtUp(voter));
      const undamaged = others.filter((voter) => this.#isUndamaged(voter));
      // The rebuilt member votes again, but its vote does not count as undamaged.
      return (
        others.length + 1 >= majority(set.length) && undamaged.length >= undamagedQuorum(set.length)
      );
    });
  }

  #isUndamaged(id: NodeId): boolean {
    return id === this.#state.id || this.#peers.get(id)?.lostData === false;
  }

  /** See `RaftCore.isClusterFull`. */
  get isClusterFull(): boolean {
    const { now, isFull, options } = this.#state;
    const silent = now - options.electionTimeoutMs;
    let isAnyFull = isFull;
    for (const peer of this.#peers.all) isAnyFull ||= peer.isFull;
    // Silent members count as full, but only if at least one member has reported a full disk.
    if (!isAnyFull) return false;
    const hasSpace = (peer: Progress) => (peer.isFull || peer.lastHeard <= silent ? 0 : 1);
    return this.#peers.reachedByQuorum(hasSpace, isFull ? 0 : 1) === 0;
  }

  /**
   * The entries after this index must stay in the log: a responding member still lacks them, or a
   * snapshot is being sent. With `onlyReceivers`, only members count that are receiving a snapshot
   * or have installed one in this term.
   *
   * After a silence of one election timeout, a member counts only until the log has grown by
   * `retainedBytes` since its last answer. So the log for a dead member does not follow the rate
   * of writes, and a member that is far behind does not lose its entries in a short pause.
   */
  neededAfter(onlyReceivers: boolean, retainedBytes: number): number {
    const { now, log, options } = this.#state;
    const silent = now - KEEP_LOG_TIMEOUTS * options.electionTimeoutMs;
    const unretained = log.sizes.firstWithin(log.lastIndex, retainedBytes) - 1;
    let needed = Number.POSITIVE_INFINITY;
    for (const { id, state, match, lastHeard, lastIndexWhenHeard, installedAt } of this.#peers
      .all) {
      if (this.#peers.isRemoved(id)) continue;
      if (onlyReceivers && state !== 'snapshot' && !Number.isFinite(installedAt)) continue;
      const isResponding = lastHeard + options.electionTimeoutMs > now;
      const isPausing = lastHeard >= silent && lastIndexWhenHeard >= unretained;
      if (state === 'snapshot') needed = Math.min(needed, log.baseIndex);
      else if (isResponding || isPausing || installedAt >= silent) needed = Math.min(needed, match);
    }
    return needed;
  }

  get pendingReads(): number {
    return this.#reads.pending;
  }

  /**
   * Appends entries of these sizes. They are sent to the followers in the same step, in parallel
   * with the flush on this node.
   */
  propose(sizes: readonly number[], isGroup: boolean): ProposalRefusal | undefined {
    // A removed leader accepts no proposals, so that its successor has all entries.
    if (this.#transfer.target !== 0 || this.#changes.isRemoved) return 'transferring';
    const { term, log, commit, options } = this.#state;
    const uncommitted = log.bytesBetween(commit + 1, log.lastIndex);
    let proposed = 0;
    for (const bytes of sizes) proposed += bytes;
    // The size of an atomic entry group is not counted. It may exceed the limit by itself, and
    // would then be refused for as long as the log is busy.
    const isTooMuch = uncommitted + (isGroup ? 0 : proposed) > options.maxUncommittedBytes;
    if (uncommitted > 0 && isTooMuch) return 'overloaded';
    if (!(sizes.length > 0)) throw failedAssertion('a proposal needs at least one entry');
    const firstIndex = log.lastIndex + 1;
    const write = this.#state.writeEntries(firstIndex, log.lastIndex + sizes.length);
    for (const bytes of sizes) log.appendOne(term, bytes);
    const count = sizes.length;
    if (isGroup) {
      for (let index = firstIndex; index < log.lastIndex; index++) log.groups.continueAfter(index);
      this.#state.writes.allow(groupMs(proposed));
    }
    this.#state.emit({ type: 'appendProposed', write, firstIndex, count, term });
    this.#sendToAll();
    return undefined;
  }

  /** Starts a leadership transfer. Returns the reason if it is refused. */
  transfer(target: NodeId, drains: boolean): TransferRefusal | undefined {
    return this.#transfer.begin(target, drains);
  }

  cancelTransfer(): void {
    this.#transfer.cancel();
  }

  /** Tells the followers that this node may be silent for `pauseMs` from now on. */
  pause(pauseMs: number): void {
    this.#pausedUntil = this.#state.now + pauseMs;
    this.#sendHeartbeats();
  }

  /**
   * Does not count the `ms` for which this node was blocked as silence of the members. Leases are
   * not extended.
   */
  excuse(ms: number): void {
    for (const peer of this.#peers.all)
      peer.lastHeard = Math.min(peer.lastHeard + ms, this.#state.now);
  }

  /** Steps down, and asks the most up-to-date voter to campaign. */
  resign(): void {
    this.#transfer.transferNow();
    this.mustStepDown = true;
  }

  /** Starts a membership change. Returns the reason if it is refused. */
  changeMembers(change: MembershipChange): ChangeRefusal | undefined {
    if (this.#transfer.target !== 0) {
      const message = `leadership is being transferred to node ${this.#transfer.target}; retry there`;
      return { reason: 'transferring', message };
    }
    const first = this.#changes.begin(change);
    if ('reason' in first) return first;
    this.#appendConfiguration(first);
    return undefined;
  }

  /**
   * Sends heartbeats when they are due. Steps down if the disk hangs, or if no quorum has answered
   * within an election timeout (check-quorum): the other members may have elected a new leader.
   */
  tick(): void {
    if (this.#state.now >= this.#announceAt) this.#announceCommit();
    const { now, options, diskDeadline } = this.#state;
    if (now >= diskDeadline) {
      this.resign();
      return;
    }
    this.#transfer.expire();
    if (now < this.#nextHeartbeat) return;
    const contact = this.#peers.reachedByQuorum((peer) => peer.lastHeard, now);
    if (Math.max(contact, this.#pausedUntil) + options.electionTimeoutMs <= now) {
      this.mustStepDown = true;
      return;
    }
    if (this.#isCommitStalled() && this.#transfer.transferToShorterLog()) {
      this.mustStepDown = true;
      return;
    }
    if (this.#isCommitOverdue()) {
      for (const peer of this.#peers.all) this.#replication.allowBacklog(peer);
    }
    this.#peers.dropRemoved();
    this.#peers.markCommit();
    this.#regainLease();
    this.#nextHeartbeat = now + options.heartbeatIntervalMs;
    this.#sendHeartbeats();
  }

  /**
   * Whether the commit index has stalled because too many disks are full for the last entries of
   * this log. These entries would also block all later deletes. A new leader that lacks them can
   * continue.
   */
  #isCommitStalled(): boolean {
    const { now, commit, log, options } = this.#state;
    if (!this.isClusterFull || commit === log.lastIndex || commit !== this.#stalledCommit) {
      this.#stalledCommit = commit;
      this.#stalledSince = now;
    }
    return now - this.#stalledSince >= options.diskTimeoutMs;
  }

  /** Whether an entry has waited for its commit for an election timeout. */
  #isCommitOverdue(): boolean {
    const { now, commit, log, options } = this.#state;
    if (commit >= this.#awaitedIndex) {
      this.#awaitedIndex = log.lastIndex;
      this.#awaitedSince = now;
    }
    return now - this.#awaitedSince >= options.electionTimeoutMs;
  }

  onAppendResponse(message: AppendResponse): void {
    const peer = this.#onContact(message);
    if (peer === undefined) return;
    if (this.#replication.onResponse(peer, message)) {
      this.#commitByQuorum();
      this.#replication.send(peer);
      this.#transfer.advance();
      peer.awaitsCommit = message.awaitsCommit === true;
      this.#announceCommitSoon();
    }
  }

  onHeartbeatResponse(message: HeartbeatResponse): void {
    const peer = this.#onContact(message);
    if (peer === undefined) return;
    const { log, now } = this.#state;
    this.#lease.onResponse(peer, message);
    peer.lostData = message.lostData;
    peer.isFull = message.isFull;
    peer.updateCatchUpRound(now, log.lastIndex);
    if (peer.match < log.lastIndex) this.#replication.probe(peer);
  }

  /**
   * Handles the end of a snapshot transfer to `id`. `index` is the last entry that the snapshot
   * contains, or 0 if the transfer failed.
   */
  onSnapshotEnded(id: NodeId, index: number): void {
    const peer = this.#peers.get(id);
    if (peer?.state !== 'snapshot') return;
    const { now, log, options } = this.#state;
    if (index > 0) peer.onSnapshotInstalled(index, now);
    else peer.onSnapshotFailed(log.lastIndex, now, options.electionTimeoutMs);
    this.#replication.send(peer);
  }

  onFlushed(): void {
    this.#commitByQuorum();
    this.#transfer.advance();
    this.#announceCommitSoon();
  }

  read(id: number, level: ReadLevel): void {
    if (allowsLease(level) && this.hasLease(this.#state.now)) {
      this.#state.emit({ type: 'readable', ids: [id], index: this.#state.commit });
      return;
    }
    if (this.#reads.add(id)) this.#startReadRound();
    else this.#state.emit({ type: 'readRefused', ids: [id], reason: 'overloaded' });
  }

  onReadIndexRequest(message: ReadIndexRequest): void {
    if (this.#peers.get(message.from) === undefined) return;
    if (message.byLease === true && this.hasLease(this.#state.now)) {
      const { id: from, term, commit: index } = this.#state;
      const { from: to, request } = message;
      const type = 'readIndexResponse';
      this.#state.send({ type, from, to, term, request, index, byLease: true });
      return;
    }
    this.#reads.addRequest(message);
    this.#startReadRound();
  }

  endLease(): void {
    this.#lease.end();
  }

  hasLease(now: number): boolean {
    // A removed leader has no lease, because a sole remaining voter elects itself right after a
    // restart.
    if (this.#changes.isRemoved) return false;
    const { hasCommittedInTerm, commit } = this.#state;
    return hasCommittedInTerm && commit > this.#transfer.askedAt && this.#lease.isValidAt(now);
  }

  /**
   * Appends an empty entry after a failed transfer. The lease is valid again only after another
   * commit (see `LeadershipTransfer.askedAt`), and there may be no client write to cause one.
   */
  #regainLease(): void {
    const { log, options, isFull } = this.#state;
    const { askedAt, target } = this.#transfer;
    if (askedAt !== log.lastIndex || target !== 0 || !options.leaseReads) return;
    if (!isFull && !this.isClusterFull && !this.#changes.isRemoved) this.#appendNoop(false);
  }

  end(): void {
    this.#reads.refuseAll();
  }

  #onContact(message: AppendResponse | HeartbeatResponse): Progress | undefined {
    const peer = this.#peers.get(message.from);
    // This leader has not sent that round yet, so the message is invalid.
    if (peer === undefined || message.round > this.#state.round) return undefined;
    peer.lastHeard = this.#state.now;
    peer.lastIndexWhenHeard = this.#state.log.lastIndex;
    this.#replication.onBacklog(peer, message.backlog ?? 0);
    if (message.round > peer.ackedRound) {
      peer.ackedRound = message.round;
      this.#confirmReads();
    }
    return peer;
  }

  /**
   * Commits the entries that a quorum has flushed. This node counts only with its flushed entries.
   * A leader counts replicas only for entries of its own term; this commits all earlier entries too
   * (paper section 5.4.2, figure 8).
   */
  #commitByQuorum(): void {
    const { log, term, writes, commit } = this.#state;
    if (commit === log.lastIndex) return;
    const flushed = this.#peers.reachedByQuorum((peer) => peer.match, writes.durableIndex);
    const index = log.groups.endAtOrBefore(flushed);
    if (index <= this.#state.commit || log.termAt(index) !== term) return;
    this.#state.advanceCommit(index);
    this.#notifyRemoved();
    this.#startReadRound();
    const next = this.#changes.nextConfiguration();
    if (next !== undefined) this.#appendConfiguration(next);
    if (this.#changes.isRemovalCommitted) this.resign();
  }

  #announceCommitSoon(): void {
    const { commit, log, now } = this.#state;
    if (commit < log.lastIndex) return;
    for (const peer of this.#peers.all) {
      if (peer.lacksCommit(commit))
        this.#announceAt = Math.min(this.#announceAt, now + ANNOUNCE_COMMIT_MS);
    }
  }

  /**
   * Sends the commit index in an empty append request, which, unlike a heartbeat, also works for a
   * follower that is still flushing the entries.
   */
  #announceCommit(): void {
    this.#announceAt = Number.POSITIVE_INFINITY;
    for (const peer of this.#peers.all) {
      if (peer.lacksCommit(this.#state.commit)) this.#replication.probe(peer);
    }
  }

  /** Tells removed members the new commit index at once. The next leader does not send to them. */
  #notifyRemoved(): void {
    for (const peer of this.#peers.all) {
      if (this.#peers.isRemoved(peer.id)) this.#replication.probe(peer);
    }
  }

  #appendNoop(replaces: boolean): void {
    const { term, log } = this.#state;
    const index = log.lastIndex + 1;
    const write = this.#state.writeEntries(index, index);
    log.appendOne(term, NOOP_BYTES);
    this.#state.emit({ type: 'appendNoop', write, index, term, ...(replaces && { replaces }) });
    this.#sendToAll();
  }

  /** Appends a configuration. It is in force as soon as it is in the log (paper section 6). */
  #appendConfiguration(configuration: Configuration): void {
    const { term, log } = this.#state;
    const index = log.lastIndex + 1;
    const write = this.#state.writeEntries(index, index);
    log.appendConfiguration(term, CONFIGURATION_BYTES, configuration);
    this.#state.emit({ type: 'appendConfiguration', write, index, term, configuration });
    this.#peers.updateMembers();
    this.#sendToAll();
    // The members that have already answered may now be a quorum, and no further answer may come.
    this.#confirmReads();
  }

  #sendToAll(): void {
    this.#announceAt = Number.POSITIVE_INFINITY;
    for (const peer of this.#peers.all) this.#replication.send(peer);
  }

  #startReadRound(): void {
    if (!this.#reads.start()) return;
    this.#sendHeartbeats();
    this.#confirmReads();
  }

  #confirmReads(): void {
    const round = this.#peers.reachedByQuorum((peer) => peer.ackedRound, this.#state.round);
    if (this.#reads.confirm(round)) this.#startReadRound();
  }

  #sendHeartbeats(): void {
    this.#lease.beginRound();
    const { id: from, term, commit, round, now } = this.#state;
    const pauseMs = Math.ceil(this.#pausedUntil - now);
    for (const peer of this.#peers.all) {
      const heartbeat: Heartbeat = {
        type: 'heartbeat',
        from,
        to: peer.id,
        term,
        commit: Math.min(peer.match, commit),
        round,
      };
      this.#state.send(pauseMs > 0 ? { ...heartbeat, pauseMs } : heartbeat);
    }
  }
}
