import { applyChange, enterJoint, isJoint, leaveJoint } from './configuration.js';
import type { CoreState } from './core-state.js';
import type { Peers } from './peers.js';
import { majority } from './quorum.js';
import type { ChangeRefusal, Configuration, MembershipChange } from './types.js';

/**
 * The leader's side of a membership change. One change runs at a time:
 *
 * 1. The leader appends the joint configuration `C+C'`. It needs a majority of both sets of voters.
 * 2. When it is committed, the leader appends the target `C'`.
 * 3. The change is complete when `C'` is committed.
 *
 * A change that keeps the voters appends `C'` at once.
 */
export class MembershipChanges {
  readonly #state: CoreState;
  readonly #peers: Peers;

  constructor(state: CoreState, peers: Peers) {
    this.#state = state;
    this.#peers = peers;
  }

  /** Whether the latest configuration removes this node from the voters. */
  get isRemoved(): boolean {
    const { id, log } = this.#state;
    return !log.voters.includes(id);
  }

  /** Whether that configuration is committed, so this node must step down. */
  get isRemovalCommitted(): boolean {
    return this.isRemoved && this.#isCommitted;
  }

  /** Returns the configuration to append first, or the reason why the change is refused. */
  begin(change: MembershipChange): Configuration | ChangeRefusal {
    const { log, hasCommittedInTerm } = this.#state;
    if (!hasCommittedInTerm) {
      // An earlier leader may have committed a configuration that this leader does not yet know to
      // be committed (Ongaro's correction of 2015 for single-server changes; it applies to joint
      // consensus too).
      const message = 'the new leader has not committed an entry yet; try again';
      return { reason: 'notReady', message };
    }
    if (!this.#isCommitted || isJoint(log.members)) {
      const message = 'another membership change is in progress; try again later';
      return { reason: 'changeUnderWay', message };
    }
    const result = applyChange(log.members, change);
    if ('problem' in result) return { reason: 'invalid', message: result.problem };
    const first = enterJoint(log.members, result.target);
    // A change that keeps the voters cannot cost the cluster its quorum.
    return isJoint(first) ? (this.#quorumProblem(change, first) ?? first) : first;
  }

  /** Returns a refusal if the new voters might not have a working majority. */
  #quorumProblem(
    { promote = [] }: MembershipChange,
    { voters }: Configuration,
  ): ChangeRefusal | undefined {
    const late = promote.find((id) => !this.#peers.isCaughtUp(id));
    if (late !== undefined) {
      const message = `node ${late} has not caught up yet; try again later`;
      return { reason: 'notCaughtUp', message };
    }
    const able = voters.filter((id) => this.#peers.isCaughtUp(id));
    if (able.length >= majority(voters.length)) return undefined;
    const message = `too few of the new voters ${voters.join(' ')} are up to date: ${able.join(' ') || 'none'}`;
    return { reason: 'wouldLoseQuorum', message };
  }

  /**
   * Returns the configuration that ends the joint phase, or undefined if it is not time for it. An
   * earlier leader may have started the joint phase.
   */
  nextConfiguration(): Configuration | undefined {
    const { log } = this.#state;
    if (!isJoint(log.members) || !this.#isCommitted || !this.#state.hasCommittedInTerm)
      return undefined;
    return leaveJoint(log.members);
  }

  get #isCommitted(): boolean {
    const { log, commit } = this.#state;
    return (log.configuration?.index ?? 0) <= commit;
  }
}
