import { startMicrotask } from '@dle/common/internal';
import type { Step } from '@dle/redis';
import { isListing, isReadOnly } from '@dle/redis/internal';
import type { ApiParts } from '../api/client-api.js';
import type { SettleSteps, StepsCall, StepsResult } from '../redis-steps/steps-write.js';
import { LeaderCalls } from './leader-calls.js';
import { LocalReads, type ReadRound } from './local-reads.js';
import { MemberRequests } from './member-requests.js';

/** Decides where the calls of Redis clients run: reads at this node, and all else at the leader. */
export class CallRouter {
  readonly reads: LocalReads;
  readonly leader: LeaderCalls;
  readonly members: MemberRequests;
  readonly electionTimeoutMs: number;
  readonly longWaits: ApiParts['longWaits'];
  readonly #components: ApiParts;

  constructor(components: ApiParts) {
    this.#components = components;
    this.electionTimeoutMs = components.electionTimeoutMs;
    this.longWaits = components.longWaits;
    this.leader = new LeaderCalls(components);
    this.reads = new LocalReads(components, this.leader);
    this.members = new MemberRequests(components, this.leader);
  }

  /**
   * Runs the first steps of a call once.
   *
   * @throws DleError `DLE_UNAVAILABLE`, `DLE_MEMBER_REMOVED`
   */
  run(whole: StepsCall, settle: SettleSteps, round?: ReadRound): void {
    const consensus = this.#components.consensus();
    const settleMapped: SettleSteps = (error, result) => {
      // A large read is sliced here only in its turn. Sent ahead, it gets no reply and is resent.
      if (result?.isLargeRead && whole.after === undefined)
        this.reads.readSlices(whole, settleMapped);
      else if (error === undefined) settle(undefined, result);
      // The error is passed on in a microtask, for the reason given at `Responder.fail`.
      else startMicrotask(() => settle(this.#components.toClientError(error)));
    };
    const end = whole.steps.findIndex(isListing);
    const call = end > 0 ? { ...whole, steps: whole.steps.slice(0, end) } : whole;
    if (end === 0) this.reads.list(call, settleMapped);
    else if (call.slot === undefined && !call.delivered && onlyReads(call))
      this.reads.read(consensus, call, settleMapped, round);
    else this.leader.writePaced(consensus, call, settleMapped);
  }

  /** Runs steps that undo pops and deletes receipts, in the name of this node. It is idempotent. */
  settleReceipts(steps: readonly Step[], delivered: readonly string[]): Promise<StepsResult> {
    const { countSubscribers } = this.members;
    const call = { steps, delivered, caller: this.#components.access.member, countSubscribers };
    return new Promise((resolve, reject) =>
      this.run(
        { ...call, protocol: 2, slot: undefined, isRetry: false, from: undefined },
        (error, result) => (error ? reject(error) : resolve(result!)),
      ),
    );
  }
}

/** Whether any node can run the steps. Only the leader knows whether a watched key has changed. */
export function onlyReads({ steps }: Pick<StepsCall, 'steps'>): boolean {
  return steps.every((step) => step.watches.length === 0 && isReadOnly(step));
}
