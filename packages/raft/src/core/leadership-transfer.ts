import type { CoreState } from './core-state.js';
import type { Peers } from './peers.js';
import type { Progress } from './progress.js';
import type { NodeId, TransferRefusal } from './types.js';

/** A transfer that drains a backlog waits for the next commit during this many election timeouts. */
const DRAIN_TIMEOUTS = 10;

/**
 * The leader's side of a leadership transfer (dissertation 3.10):
 *
 * 1. The leader accepts no more proposals.
 * 2. When the target has all entries and all are committed, the leader sends it `timeoutNow`.
 * 3. The target wins an election, and its higher term ends this leadership.
 *
 * After an election timeout the leader gives up and accepts proposals again. A transfer that drains
 * first waits until the backlog is committed, because proposals would wait for it anyway. The
 * target then has an election timeout to get the last entries, and another one to take over.
 */
export class LeadershipTransfer {
  readonly #state: CoreState;
  readonly #peers: Peers;
  /** The next leader, or 0 if no transfer is in progress. */
  target: NodeId = 0;
  /** The target of the last transfer, or 0 if there was none. */
  #lastTarget: NodeId = 0;
  /** When the transfer is given up. */
  deadline: number = Number.POSITIVE_INFINITY;
  #isTargetAsked = false;
  #askedAt = 0;
  #drains = false;
  /** The commit index at the last renewal of the deadline. */
  #drainedTo = 0;

  constructor(state: CoreState, peers: Peers) {
    this.#state = state;
    this.#peers = peers;
  }

  /**
   * The last index that a `timeoutNow` message has named, `Infinity` if one has named none, or 0 if
   * none was sent. Such a message can arrive late, and voters do not withhold their votes from the
   * campaign that it starts. So the leader has no lease until it has committed a later entry, after
   * which that campaign cannot win.
   */
  get askedAt(): number {
    return this.#askedAt;
  }

  /**
   * Starts a transfer to `target`, or to another up-to-date voter if `target` is 0. Returns the
   * reason if it is refused. With `drains`, the target only has to keep up with the commits.
   */
  begin(target: NodeId, drains: boolean): TransferRefusal | undefined {
    const { id, log, now, options } = this.#state;
    const chosen = target === 0 ? this.#nextVoter(drains) : target;
    if (this.target !== 0) {
      const message = `leadership is already being transferred to node ${this.target}`;
      return { reason: 'transferUnderWay', message };
    }
    if (chosen === id || (chosen !== 0 && !log.members.voters.includes(chosen))) {
      const message = chosen === id ? 'is already the leader' : 'is not a voter';
      return { reason: 'invalid', message: `node ${chosen} ${message}` };
    }
    if (!this.#isReady(chosen, drains)) {
      const message =
        chosen === 0 ? 'no other voter is up to date' : `node ${chosen} is not up to date`;
      return { reason: 'notCaughtUp', message: `${message}; try again later` };
    }
    this.target = chosen;
    this.#lastTarget = chosen;
    this.#drains = drains;
    this.deadline = now + options.electionTimeoutMs;
    this.#renewDeadline();
    this.#isTargetAsked = false;
    this.#state.emit({ type: 'transferStarted', target: chosen });
    this.advance();
    return undefined;
  }

  /**
   * Sends `timeoutNow` as soon as the target has all entries and all are committed. The outcome of
   * every earlier proposal is then known on this node.
   */
  advance(): void {
    if (this.target === 0 || this.#isTargetAsked) return;
    const { log, commit } = this.#state;
    if (commit > this.#drainedTo) this.#renewDeadline();
    if (commit < log.lastIndex || this.#peers.get(this.target)?.match !== log.lastIndex) return;
    this.#isTargetAsked = true;
    this.#sendTimeoutNow(this.target);
    // Proposals that were accepted during the election would end with an unknown outcome.
    this.#renewDeadline();
  }

  /** Gives up at once, unless the target may already be campaigning. */
  cancel(): void {
    if (this.target === 0 || this.#isTargetAsked) return;
    this.deadline = this.#state.now;
    this.expire();
  }

  /** Gives up when the transfer has taken too long. */
  expire(): void {
    if (this.#state.now < this.deadline) return;
    this.#state.emit({ type: 'transferFailed', target: this.target });
    this.target = 0;
    this.#isTargetAsked = false;
    this.deadline = Number.POSITIVE_INFINITY;
  }

  /**
   * Asks the most up-to-date voter to campaign, without waiting for it to catch up. Used when this
   * node is about to step down.
   */
  transferNow(): void {
    const successor = this.#mostUpToDateVoter();
    if (successor === 0 || this.#isTargetAsked) return;
    // Only one voter is asked, because two candidates would split the votes.
    this.#isTargetAsked = true;
    this.#sendTimeoutNow(successor);
  }

  /**
   * Asks a voter that lacks the uncommitted end of this log to campaign, because the other disks
   * have no space for these entries. Chooses the voter with the shortest log that can still win.
   * Returns false if there is none.
   */
  transferToShorterLog(): boolean {
    const { voters } = this.#state.log.members;
    if (this.#peers.reachedByQuorum((peer) => (this.#isResponding(peer) ? 1 : 0), 0) === 0)
      return false;
    const needed = this.#peers.reachedByQuorum((peer) => peer.match, Number.POSITIVE_INFINITY);
    const successor = this.#peers.all
      .filter(
        (peer) => peer.match >= needed && this.#isResponding(peer) && voters.includes(peer.id),
      )
      .sort((a, b) => a.match - b.match)[0];
    if (successor !== undefined) this.#sendTimeoutNow(successor.id);
    return successor !== undefined;
  }

  /**
   * Returns the next up-to-date voter in the order of ids, or 0 if there is none. The search begins
   * after this node, so that two nodes that cannot lead do not transfer back and forth. After a
   * failed transfer it begins after the last target, so that another voter gets a try.
   */
  #nextVoter(drains: boolean): NodeId {
    const { id, log } = this.#state;
    const isReady = (voter: NodeId) => voter !== id && this.#isReady(voter, drains);
    const ready = log.members.voters.filter(isReady);
    return ready.find((voter) => voter > (this.#lastTarget || id)) ?? ready[0] ?? 0;
  }

  /** Returns the responding voter with the longest acknowledged log, or 0 if no voter responds. */
  #mostUpToDateVoter(): NodeId {
    const { log } = this.#state;
    let best: NodeId = 0;
    let most = 0;
    for (const peer of this.#peers.all) {
      const { id, match } = peer;
      if (!this.#isResponding(peer) || match <= most || !log.members.voters.includes(id)) continue;
      best = id;
      most = match;
    }
    return best;
  }

  #isReady(voter: NodeId, drains: boolean): boolean {
    return drains ? this.#peers.keepsUp(voter) : this.#peers.isCaughtUp(voter);
  }

  #renewDeadline(): void {
    if (!this.#drains) return;
    const { commit, log, now, options } = this.#state;
    const timeouts = commit < log.lastIndex ? DRAIN_TIMEOUTS : 1;
    this.#drainedTo = commit;
    this.deadline = now + timeouts * options.electionTimeoutMs;
  }

  #isResponding({ lastHeard }: Progress): boolean {
    return lastHeard + this.#state.options.electionTimeoutMs > this.#state.now;
  }

  #sendTimeoutNow(to: NodeId): void {
    const { id: from, term, log } = this.#state;
    const { lastIndex } = log;
    const { match, makesPromises } = this.#peers.get(to)!;
    // The message names `lastIndex` only if the receiver has all entries of this leader. Otherwise
    // the receiver's log may be longer, with entries of an earlier leader, and it would ignore the
    // message.
    const isLimited = match === lastIndex && makesPromises;
    this.#askedAt = isLimited ? Math.max(this.#askedAt, lastIndex) : Number.POSITIVE_INFINITY;
    this.#state.send({ type: 'timeoutNow', from, to, term, ...(isLimited && { lastIndex }) });
  }
}
