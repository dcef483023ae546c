import { randomBelow } from '@dle/common/internal';
import { votersOf } from './configuration.js';
import { type CoreState, MAX_TERM } from './core-state.js';
import { voteResult } from './quorum.js';
import { RestartPoll } from './restart-poll.js';
import type {
  NodeId,
  PreVoteRequest,
  PreVoteResponse,
  RecoveredState,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from './types.js';

/** Election timeouts are drawn from [T, 2T). */
const MAX_TIMEOUTS = 2;
/** A follower waits for a pausing leader during at most this many election timeouts. */
const MAX_PAUSE_TIMEOUTS = 10;

/**
 * Starts elections, and grants and counts votes (paper section 5.2, pre-vote of dissertation 9.6).
 */
export class Election {
  readonly #state: CoreState;
  readonly #votes = new Map<NodeId, boolean>();
  /** Voters whose response says that they have lost data. */
  readonly #lostData = new Set<NodeId>();
  /** This node withholds its vote until this time. */
  #withheldUntil = Number.NEGATIVE_INFINITY;
  /**
   * The promise not to vote that this node may have made before its restart, possibly with a longer
   * election timeout: when it ends, and the last term before the restart.
   */
  #inherited: { readonly until: number; readonly term: number } | undefined;
  #deadline = 0;
  /** When this node last became a candidate. */
  #campaignedAt = 0;
  /** The last term in which this candidate has left the next attempt to a rival. */
  #yieldedIn = 0;
  /**
   * The election deadline after a pause that the leader has announced. Later append requests do not
   * shorten it.
   */
  #pausedUntil = Number.NEGATIVE_INFINITY;
  /** Detects that all voters have restarted. It exists from a restart until there is a leader. */
  #poll: RestartPoll | undefined;

  constructor(
    state: CoreState,
    { restarted, silentMs = 0 }: Pick<RecoveredState, 'restarted' | 'silentMs'>,
  ) {
    this.#state = state;
    const { now, options, log } = state;
    // The previous process may have answered a leader just before it ended. That leader may rely on
    // the answer for lease reads.
    const silentSince = now - silentMs;
    if (restarted) this.#withheldUntil = silentSince + MAX_TIMEOUTS * options.electionTimeoutMs;
    if (restarted && options.eagerElections) {
      this.#poll = new RestartPoll(state, this.#withheldUntil);
    }
    this.resetTimeout();
    // Only a part of the startup time shortens the first timeout. The rest is left for connecting
    // to the other members.
    this.#deadline -= Math.min(silentMs, options.electionTimeoutMs / 2);
    if (restarted && options.maxLeaseMs !== undefined) {
      this.#inherited = { until: silentSince + options.maxLeaseMs, term: state.term };
      this.#keepInheritedPromise();
    }
    // The only voter of a cluster does not need to wait for a leader.
    if (log.wasAlwaysOnlyVoter(state.id) && this.#canCampaign()) this.#deadline = now;
  }

  get deadline(): number {
    const campaignsAt = Math.max(this.#deadline, this.#pausedUntil);
    return this.#poll === undefined ? campaignsAt : Math.min(campaignsAt, this.#poll.deadline);
  }

  /** Starts a pre-vote if the election timeout has passed. */
  tick(): void {
    const { now } = this.#state;
    const isPollDue = this.#poll !== undefined && now >= this.#poll.deadline;
    if (isPollDue) this.#poll!.asked();
    if (now >= Math.max(this.#deadline, this.#pausedUntil)) this.startPreVote();
    else if (isPollDue && this.#canCampaign()) this.#askForPreVotes();
  }

  /**
   * Extends the timeouts after this node was blocked for `ms`. Its promise not to vote is
   * unchanged.
   */
  excuse(ms: number): void {
    this.#deadline += ms;
    this.#pausedUntil += ms;
  }

  /** Draws a new timeout from [T, 2T), so that nodes rarely campaign at the same time. */
  resetTimeout(): void {
    const { now, random, options } = this.#state;
    const { electionTimeoutMs } = options;
    this.#deadline = now + electionTimeoutMs + randomBelow(random, electionTimeoutMs);
    this.#keepInheritedPromise();
  }

  /**
   * Withholds votes until the inherited promise ends. This node does not campaign until then
   * either, because it would vote for itself.
   */
  #keepInheritedPromise(): void {
    if (this.#inherited === undefined) return;
    const { random, options } = this.#state;
    const { until } = this.#inherited;
    this.#withheldUntil = Math.max(this.#withheldUntil, until);
    if (this.#deadline >= until) return;
    this.#deadline = until + randomBelow(random, options.electionTimeoutMs);
  }

  /**
   * Withholds votes for an election timeout from now. This may shorten an earlier promise, which is
   * safe: a leader of the same term is the same node, and the lease of an older leader ended before
   * this leader was elected.
   */
  heardFromLeader(): void {
    const { now, random, options } = this.#state;
    this.#poll = undefined;
    this.#withheldUntil = now + options.electionTimeoutMs;
    const { electionTimeoutMs, failoverSpreadPercent = 100 } = options;
    const spreadMs = (electionTimeoutMs * failoverSpreadPercent) / 100;
    this.#deadline = this.#withheldUntil + randomBelow(random, spreadMs);
    if (this.#inherited?.term === this.#state.term) this.#keepInheritedPromise();
    else this.#inherited = undefined;
  }

  /**
   * Postpones the election by the pause that a heartbeat announces; 0 ends an earlier pause. Call
   * it for each heartbeat, after `heardFromLeader`.
   */
  leaderPauses(pauseMs: number): void {
    const mostMs = MAX_PAUSE_TIMEOUTS * this.#state.options.electionTimeoutMs;
    this.#pausedUntil =
      pauseMs === 0 ? Number.NEGATIVE_INFINITY : this.#deadline + Math.min(pauseMs, mostMs);
  }

  /**
   * Whether this node ignores vote requests because a leader is alive (paper section 6). Only the
   * time counts and not the term: the leader may rely on it for lease reads even if this node has
   * moved to another term.
   */
  get withholdsVotes(): boolean {
    const { role, now } = this.#state;
    return role === 'leader' || now < this.#withheldUntil;
  }

  /** Whether this node must ignore the request and its term because it withholds its vote. */
  ignores({ from, term, transfer }: VoteRequest): boolean {
    const { term: currentTerm, vote } = this.#state;
    if (term < currentTerm || transfer || !this.withholdsVotes) return false;
    // Granting the same vote again is safe.
    return term > currentTerm || vote !== from;
  }

  /** Campaigns at once because the leader has asked for it (dissertation 3.10). */
  onTimeoutNow({ lastIndex = Number.POSITIVE_INFINITY }: TimeoutNow): void {
    if (this.#state.log.lastIndex > lastIndex) return;
    if (this.#canCampaign()) this.#startVote(true);
  }

  /**
   * Asks the voters whether they would vote for this node. This changes no term, so a node that
   * cannot win does not disturb the leader.
   */
  startPreVote(): void {
    const state = this.#state;
    this.resetTimeout();
    if (!this.#canCampaign()) {
      // The leader is silent, but this node may not campaign, so it only forgets the leader.
      state.become('follower', state.term, 0);
      return;
    }
    state.become('preCandidate', state.term, 0);
    this.#votes.clear();
    this.#votes.set(state.id, true);
    if (this.#result() === 'won') {
      this.#startVote(false);
      return;
    }
    this.#askForPreVotes();
  }

  #askForPreVotes(): void {
    const state = this.#state;
    const { lastIndex, lastTerm } = state.log;
    for (const to of this.#otherVoters()) {
      const term = state.term + 1;
      state.send({ type: 'preVoteRequest', from: state.id, to, term, lastIndex, lastTerm });
    }
  }

  /**
   * Starts an election in a new term. The vote requests, and the node's vote for itself, wait until
   * the vote and the log are flushed. Otherwise the candidate could crash, lose both, and ask again
   * in the same term with a shorter log. Late answers to the first request would then count for the
   * second.
   */
  #startVote(transfer: boolean): void {
    const state = this.#state;
    state.become('candidate', state.term + 1, 0);
    state.voteFor(state.id);
    this.#campaignedAt = state.now;
    this.#votes.clear();
    this.resetTimeout();
    const { id: from, term, lostData } = state;
    const { lastIndex, lastTerm } = state.log;
    state.sendAfterFlush(
      { type: 'voteResponse', from, to: from, term, granted: true, lostData },
      lastIndex,
    );
    for (const to of this.#otherVoters()) {
      state.sendAfterFlush(
        { type: 'voteRequest', from, to, term, lastIndex, lastTerm, transfer },
        lastIndex,
      );
    }
  }

  onPreVoteRequest(message: PreVoteRequest): void {
    const state = this.#state;
    const isNewer = message.term > state.term;
    if (this.#poll?.hear(message) && this.#canCampaign()) {
      this.#startVote(true);
      return;
    }
    if (isNewer && this.withholdsVotes) return;
    const granted = isNewer && state.log.isUpToDate(message.lastIndex, message.lastTerm);
    const term = granted ? message.term : state.term;
    const { id: from, lostData } = state;
    const to = message.from;
    state.sendAfterFlush({ type: 'preVoteResponse', from, to, term, granted, lostData }, 0);
    // With three voters, a silent leader and a requester that cannot win, this node is the only
    // possible winner. It campaigns at once, because no vote can be split.
    const isOnlyChoice = isNewer && !granted && state.leader !== 0 && state.leader !== to;
    const hasTimedOut = state.options.eagerElections && state.now >= this.#pausedUntil;
    if (isOnlyChoice && hasTimedOut && this.#otherVoters().length === 2) this.startPreVote();
  }

  /** Handles a request of the current term. */
  onVoteRequest(message: VoteRequest): void {
    const state = this.#state;
    const isFree = state.vote === message.from || (state.vote === 0 && state.leader === 0);
    const granted = isFree && state.log.isUpToDate(message.lastIndex, message.lastTerm);
    if (granted) {
      state.voteFor(message.from);
      this.resetTimeout();
    } else if (state.role === 'candidate' && state.options.eagerElections) this.#breakTie(message);
    this.#answer(message, granted);
  }

  /**
   * Decides which of two candidates of one term tries again if the vote is split: the one with the
   * better log, or else with the lower id. Random timeouts alone split the next vote too if
   * messages or flushes take a large part of them. The next attempt leaves time for the other votes
   * of this term: as long as the rival's request has taken, and a heartbeat interval.
   */
  #breakTie({ from, lastIndex, lastTerm }: VoteRequest): void {
    const { id, term, log, now, options } = this.#state;
    const isEqual = lastIndex === log.lastIndex && lastTerm === log.lastTerm;
    if (isEqual ? from < id : log.isUpToDate(lastIndex, lastTerm)) {
      this.#yieldedIn = term;
      this.resetTimeout();
    } else if (this.#yieldedIn !== term) {
      const waitMs = now - this.#campaignedAt + options.heartbeatIntervalMs;
      this.#deadline = Math.min(this.#deadline, now + waitMs);
    }
  }

  /** Refuses a request of an older term. The response contains the current term. */
  refuse(message: VoteRequest): void {
    this.#answer(message, false);
  }

  #answer({ from: to }: VoteRequest, granted: boolean): void {
    const { id: from, term, lostData } = this.#state;
    this.#state.sendAfterFlush({ type: 'voteResponse', from, to, term, granted, lostData }, 0);
  }

  onPreVoteResponse(message: PreVoteResponse): void {
    const state = this.#state;
    if (state.role !== 'preCandidate') return;
    // Ignores a late response, which grants an earlier request for another term.
    if (message.granted && message.term !== state.term + 1) return;
    this.#recordVote(message);
    const result = this.#result();
    if (result === 'won') this.#startVote(false);
    else if (result === 'lost') state.become('follower', state.term, 0);
  }

  /** Handles a response of the current term. Returns whether this node has won the election. */
  onVoteResponse(message: VoteResponse): boolean {
    const state = this.#state;
    if (state.role !== 'candidate') return false;
    this.#recordVote(message);
    const result = this.#result();
    if (result === 'lost') state.become('follower', state.term, 0);
    return result === 'won';
  }

  #recordVote({ from, granted, lostData }: PreVoteResponse | VoteResponse): void {
    this.#votes.set(from, granted);
    if (lostData) this.#lostData.add(from);
    else this.#lostData.delete(from);
  }

  #result(): 'won' | 'lost' | 'pending' {
    return voteResult(this.#state.log.members, this.#votes, this.#lostData);
  }

  /**
   * Whether this node is a voter, or was one before an uncommitted configuration removed it. Such a
   * node may be the only one that holds the entry that removes it, and no other node could then be
   * elected. It does not count its own vote, and leads only until its removal is committed.
   */
  #canCampaign(): boolean {
    const { id, term, commit, log, now, diskDeadline, lostData } = this.#state;
    // With a hanging disk, the node could neither save its vote nor lead.
    if (term >= MAX_TERM || now >= diskDeadline) return false;
    // A node that has lost data may lack committed entries, so it must not lead.
    if (lostData) return false;
    if (votersOf(log.members).includes(id)) return true;
    return (log.configuration?.index ?? 0) > commit && votersOf(log.previousMembers).includes(id);
  }

  #otherVoters(): readonly NodeId[] {
    return votersOf(this.#state.log.members).filter((voter) => voter !== this.#state.id);
  }
}
