import { votersOf } from './configuration.js';
import type { CoreState } from './core-state.js';
import type { NodeId, PreVoteRequest } from './types.js';

/**
 * Detects that all voters have restarted, so that no leader relies on their promises not to vote,
 * and an election can begin at once.
 *
 * Only the leader that wrote this node's last entry can still hold a lease that matters. The leases
 * of earlier leaders ended before its election. A later leader with a lease has committed an entry
 * that this node lacks, so this node cannot win. That one leader has stopped leading if it asks for
 * pre-votes with an entry of its term, or if it is not a voter of the committed configuration.
 */
export class RestartPoll {
  readonly #state: CoreState;
  readonly #term: number;
  /**
   * The voters that have asked for pre-votes, each with whether this node is the better candidate.
   */
  readonly #askers = new Map<NodeId, boolean>();
  /** When the polling ends. After that, the ordinary pre-votes tell the others of the restart. */
  readonly #endsAt: number;
  #nextAt: number;

  constructor(state: CoreState, endsAt: number) {
    this.#state = state;
    this.#term = state.term;
    this.#nextAt = state.now;
    this.#endsAt = endsAt;
  }

  /**
   * When this node has to send its pre-vote requests again, because the others may not have been
   * listening yet.
   */
  get deadline(): number {
    const isOn = this.#nextAt < this.#endsAt && this.#state.term === this.#term;
    return isOn ? this.#nextAt : Number.POSITIVE_INFINITY;
  }

  asked(): void {
    this.#nextAt = this.#state.now + this.#state.options.heartbeatIntervalMs;
  }

  /**
   * Notes a pre-vote request, and returns whether this node should campaign at once. With equal
   * logs, the node with the lowest id campaigns.
   */
  hear({ from, term, lastIndex, lastTerm }: PreVoteRequest): boolean {
    const { id, log, commit } = this.#state;
    if (term !== this.#term + 1 || this.#state.term !== this.#term) return false;
    const isBetter = lastIndex === log.lastIndex ? id < from : lastIndex < log.lastIndex;
    this.#askers.set(from, isBetter && lastTerm === log.lastTerm);
    if ((log.configuration?.index ?? 0) > commit) return false;
    return votersOf(log.members).every((voter) => voter === id || this.#askers.get(voter) === true);
  }
}
