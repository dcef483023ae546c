import type { DleError } from '@dle/common';
import type { CoreEffect, NodeId, Role } from '../core/types.js';
import { transferFailed } from './errors.js';
import { PendingCall, type Settle } from './waiting-calls.js';

export type TransferEffect = Extract<
  CoreEffect,
  { readonly type: 'transferStarted' | 'transferRefused' | 'transferFailed' }
>;

/** The leadership transfer that a caller waits for. */
export class PendingTransfer {
  readonly #call = new PendingCall();
  /** The target of the transfer, or 0 until the core has started it. */
  #target: NodeId = 0;
  #maxBacklogMs = Number.POSITIVE_INFINITY;

  /** See `RaftNode.transfer`. It is `Infinity` while no transfer is pending. */
  get maxBacklogMs(): number {
    return this.#maxBacklogMs;
  }

  /** Returns an error if another transfer is pending. */
  start(settle: Settle, now: number, maxBacklogMs: number): DleError | undefined {
    if (this.#call.isPending) {
      return transferFailed('transferUnderWay', 'leadership is already being transferred');
    }
    this.#call.start(settle, now);
    this.#target = 0;
    this.#maxBacklogMs = maxBacklogMs;
    return undefined;
  }

  onEffect(effect: TransferEffect): void {
    if (effect.type === 'transferStarted') this.#target = effect.target;
    else if (effect.type === 'transferRefused') {
      this.fail(transferFailed(effect.reason, effect.message));
    } else {
      this.fail(transferFailed('timeout', 'the target did not become leader in time'));
    }
  }

  /** The transfer ends when a leader is known again. */
  onRole({ role, leader }: { readonly role: Role; readonly leader: NodeId }): void {
    if (leader === 0 || this.#target === 0) return;
    if (role !== 'leader' && leader === this.#target) this.#end(undefined, leader);
    else this.fail(transferFailed('otherLeader', `node ${leader} has become the leader`));
  }

  expire(before: number): void {
    if (!this.#call.isOlderThan(before)) return;
    this.fail(transferFailed('timeout', 'no node became leader in time'));
  }

  fail(error: DleError): void {
    this.#end(error, 0);
  }

  #end(error: DleError | undefined, leader: NodeId): void {
    this.#target = 0;
    this.#maxBacklogMs = Number.POSITIVE_INFINITY;
    this.#call.end(error, leader);
  }
}
