import { checkOptions, DleError, type OptionNames } from '@dle/common';
import type { RaftCore } from '../core/raft-core.js';
import type { MembershipChange } from '../core/types.js';
import { changeRefused, outcomeUnknown } from './errors.js';
import { PendingCall, type Settle } from './waiting-calls.js';

const FIELDS: OptionNames<MembershipChange> = {
  add: true,
  promote: true,
  demote: true,
  remove: true,
  members: true,
};

/** Returns an error if `change` has an unknown field, which would otherwise be ignored. */
export function unknownFieldError(change: MembershipChange): DleError | undefined {
  try {
    checkOptions(change, FIELDS, 'changeMembers');
    return undefined;
  } catch (thrown) {
    return DleError.from(thrown);
  }
}

/** The membership change that a caller waits for. */
export class PendingChange {
  readonly #call = new PendingCall();
  /** The term in which the change was passed to the core, or 0 before that. */
  #term = 0;

  /** Returns an error if another change is pending. */
  start(settle: Settle, now: number): DleError | undefined {
    if (this.#call.isPending) {
      const message = 'another membership change is in progress; try again later';
      return changeRefused({ reason: 'changeUnderWay', message });
    }
    this.#call.start(settle, now);
    this.#term = 0;
    return undefined;
  }

  /** Called before the change is passed to the core. */
  submitted({ term }: Pick<RaftCore, 'term'>): void {
    this.#term = term;
  }

  /**
   * Called after each step of the core. The change is complete when a configuration that is not
   * joint is committed. After a change of term this is not certain: the next leader may have
   * replaced the new configuration, so that the old one is in force again.
   */
  stepped(core: Pick<RaftCore, 'configuration' | 'commit' | 'role' | 'term'>): void {
    if (this.#term === 0 || !this.#call.isPending) return;
    const { index, configuration } = core.configuration!;
    const isComplete = configuration.outgoing === undefined && index <= core.commit;
    if (isComplete && core.term === this.#term) this.#call.end(undefined, index);
    else if (core.role !== 'leader' || core.term !== this.#term) {
      this.fail(outcomeUnknown('the leader changed'));
    }
  }

  expire(before: number): void {
    if (!this.#call.isOlderThan(before)) return;
    this.fail(outcomeUnknown('no majority has accepted the change in time'));
  }

  fail(error: DleError): void {
    this.#call.end(error, 0);
  }
}
