import type { Random } from '@dle/common';
import { assert, failedAssertion } from '@dle/common/internal';
import { HeldMessages } from './held-messages.js';
import { LogView } from './log-view.js';
import type { CoreStatus, PeerStatus } from './status.js';
import type { CoreEffect, CoreOptions, Message, NodeId, RecoveredState, Role } from './types.js';
import { WriteTracker } from './write-tracker.js';

/** Terms stay below this limit, so that `term + 1` is always a safe integer. */
export const MAX_TERM: number = 2 ** 52;

/**
 * A node that has lost data raises its term by this much. It exceeds the number of elections that
 * the lost part of the log can contain, so the node never votes or acknowledges twice in one term.
 */
export const DATA_LOSS_TERM_GAP: number = 2 ** 20;

/**
 * The state that all roles share: the log, term and vote, and the effects of the current step. It
 * is internal to the core. Only its methods change the term, vote, role, leader and commit index.
 */
export class CoreState {
  readonly id: NodeId;
  readonly options: CoreOptions;
  readonly random: Random;
  readonly log: Readonly<LogView>;
  readonly writes: Readonly<WriteTracker>;
  readonly heldMessages: HeldMessages = new HeldMessages();
  now: number;
  /**
   * The newest heartbeat round. It keeps rising when the node leads again, so that no round number
   * is used twice.
   */
  round = 0;
  /** Whether the disk of this node is full. */
  isFull = false;
  term: number;
  /** 0 if the node has not voted in this term. */
  vote: NodeId;
  role: Role = 'follower';
  /** 0 if the leader is unknown. */
  leader: NodeId = 0;
  commit: number;
  #reportedCommit: number;
  #savedTerm: number;
  #savedVote: NodeId;
  /** Whether the log may lack entries that this node has acknowledged. */
  lostData: boolean;
  #savedLostData: boolean;
  #voteWrite = 0;
  #effects: CoreEffect[] = [];

  constructor(random: Random, options: CoreOptions, recovered: RecoveredState, now: number) {
    this.id = options.id;
    this.random = random;
    this.options = options;
    this.now = now;
    this.log = new LogView(recovered.base, recovered.batches);
    this.writes = new WriteTracker(this.log.lastIndex);
    const { term, vote, commit, base, lostData } = recovered;
    assert(Number.isSafeInteger(term) && term <= MAX_TERM, `the recovered term ${term} is invalid`);
    assert(term >= this.log.lastTerm, 'the recovered term is lower than the last term in the log');
    const isInLog = commit >= base.index && commit <= this.log.lastIndex;
    assert(isInLog, 'the recovered commit index is not in the log');
    this.term = this.#savedTerm = term;
    this.vote = this.#savedVote = vote;
    this.lostData = this.#savedLostData = lostData;
    this.commit = this.#reportedCommit = commit;
  }

  /**
   * For a leader: whether it has committed an entry of its own term. It then knows every entry that
   * earlier leaders have committed (paper section 5.4.2).
   */
  get hasCommittedInTerm(): boolean {
    return this.log.termAt(this.commit) === this.term;
  }

  /**
   * When the oldest unflushed write exceeds `diskTimeoutMs`; `Infinity` if everything is flushed.
   * The only voter waits for its disk, because no other node could take over.
   */
  get diskDeadline(): number {
    const { voters } = this.log;
    if (voters.length === 1 && voters[0] === this.id) return Number.POSITIVE_INFINITY;
    return this.writes.pendingSince + this.options.diskTimeoutMs;
  }

  /**
   * Returns the index up to which the log may be purged so that these entries stay: the last
   * `retainedBytes`, and those after `neededAfter` up to a total of `maxLogBytes` and `extraBytes`.
   */
  purgeableIndex(retainedBytes: number, neededAfter: number, extraBytes: number): number {
    const { lastIndex, baseIndex } = this.log;
    const unretained = this.log.sizes.firstWithin(lastIndex, retainedBytes) - 1;
    const excess = this.log.sizes.firstWithin(lastIndex, this.options.maxLogBytes + extraBytes) - 1;
    const purgeable = Math.min(this.#reportedCommit, unretained, Math.max(neededAfter, excess));
    return Math.max(baseIndex, this.log.groups.endAtOrBefore(purgeable));
  }

  /** Returns the status of the core. The arguments depend on its role. */
  status(transferTarget: NodeId, pendingReads: number, peers: readonly PeerStatus[]): CoreStatus {
    const { id, role, term, vote, leader, commit, lostData, log } = this;
    return {
      id,
      role,
      term,
      vote,
      leader,
      voters: log.members.voters,
      outgoing: log.members.outgoing ?? [],
      learners: log.members.learners ?? [],
      configurationIndex: log.configuration?.index ?? 0,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      durableIndex: this.writes.durableIndex,
      commit,
      heldMessages: this.heldMessages.size,
      lostData,
      transferTarget,
      pendingReads,
      peers,
    };
  }

  emit(effect: CoreEffect): void {
    this.#effects.push(effect);
  }

  /**
   * Changes the role, the leader, and possibly to a higher term. A new term starts without a vote,
   * and drops the held messages of the old term.
   */
  become(role: Role, term: number, leader: NodeId): void {
    if (!(Number.isSafeInteger(term) && term >= this.term && term <= MAX_TERM))
      throw failedAssertion(`invalid term ${term}`);
    if (role === this.role && term === this.term && leader === this.leader) return;
    if (term > this.term) {
      this.term = term;
      this.vote = 0;
      this.heldMessages.clear();
    }
    this.role = role;
    this.leader = leader;
    this.emit({ type: 'role', role, term, leader });
  }

  voteFor(candidate: NodeId): void {
    assert(this.vote === 0 || this.vote === candidate, 'a node has only one vote per term');
    this.vote = candidate;
  }

  /**
   * Called when the log lacks entries that this node has acknowledged. The node moves to a much
   * higher term, in which its earlier votes and acknowledgements do not count. This forces an
   * election, and the next leader finds out which entries are missing.
   */
  onDataLoss(): void {
    this.lostData = true;
    this.become('follower', this.term + DATA_LOSS_TERM_GAP, 0);
  }

  /**
   * Clears `lostData` once the log holds a durable entry of a leader that was elected after the
   * loss. That leader's first entry follows all entries that were committed before, so this log
   * holds them too. Terms from before the loss are lower by at least `DATA_LOSS_TERM_GAP`.
   */
  #clearLostData(): void {
    if (this.log.termAt(this.writes.durableIndex) + DATA_LOSS_TERM_GAP <= this.term) return;
    this.lostData = false;
    this.saveVote();
  }

  /**
   * Writes the term, the vote and the mark of lost data if they have changed. Returns the number of
   * the write that holds them.
   */
  saveVote(): number {
    const isSaved =
      this.term === this.#savedTerm &&
      this.vote === this.#savedVote &&
      this.lostData === this.#savedLostData;
    if (!isSaved) {
      this.#savedTerm = this.term;
      this.#savedVote = this.vote;
      this.#savedLostData = this.lostData;
      this.#voteWrite = this.writes.add(this.now);
      const [write, term, vote] = [this.#voteWrite, this.term, this.vote];
      this.emit({ type: 'saveVote', write, term, vote, lostData: this.lostData });
    }
    return this.#voteWrite;
  }

  /**
   * Returns the number of a write for these entries. The term is always written before its entries.
   */
  writeEntries(firstIndex: number, lastIndex: number): number {
    if (!(firstIndex > this.commit))
      throw failedAssertion(`entry ${firstIndex} is committed and cannot be replaced`);
    this.saveVote();
    return this.writes.addEntries(firstIndex, lastIndex, this.now);
  }

  send(message: Message): void {
    if (message.to === this.id) throw failedAssertion('a node cannot send a message to itself');
    this.#effects.push({ type: 'send', message });
  }

  /**
   * Sends the message as soon as the current term and vote, and all entries up to `index`, are
   * flushed. Until then `heldMessages` keeps it.
   */
  sendAfterFlush(message: Message, index: number): void {
    const write = Math.max(this.saveVote(), this.writes.writeOf(index));
    if (this.writes.isFlushed(write)) this.send(message);
    else this.heldMessages.hold(write, message);
  }

  /**
   * Raises the commit index, which never ends inside an atomic entry group. It ignores a lower
   * index.
   */
  advanceCommit(index: number): void {
    if (!(index <= this.log.lastIndex))
      throw failedAssertion(`entry ${index} is committed but not in the log`);
    this.commit = Math.max(this.commit, this.log.groups.endAtOrBefore(index));
  }

  /** Ends the step: saves the vote, reports the commit index, and returns the effects. */
  takeEffects(): readonly CoreEffect[] {
    this.saveVote();
    this.reportCommit();
    if (this.lostData) this.#clearLostData();
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  reportCommit(): void {
    // A committed entry may not be flushed on this node yet. Only flushed entries may be applied:
    // otherwise a crash could leave a state that is ahead of its log.
    const flushed = Math.min(this.commit, this.writes.durableIndex);
    if (flushed <= this.#reportedCommit) return;
    const index = this.log.groups.endAtOrBefore(flushed);
    if (index > this.#reportedCommit) {
      this.#reportedCommit = index;
      this.emit({ type: 'commit', index });
    }
  }
}
