import type { DleError } from '@dle/common';
import type { CoreEffect, NodeId } from '../core/types.js';
import { changeRefused, outcomeUnknown, proposalRefused, readRefused } from './errors.js';
import { PendingChange } from './pending-change.js';
import { PendingTransfer, type TransferEffect } from './pending-transfer.js';
import type { Proposal } from './ports.js';
import { ProposalQueue } from './proposal-queue.js';
import { ReadQueue } from './read-queue.js';

type CallResult =
  | TransferEffect
  | Extract<CoreEffect, { readonly type: 'proposalRefused' | 'readRefused' | 'changeRefused' }>;

/** All calls on a node that wait for an answer. */
export class PendingCalls<P extends Proposal> {
  readonly proposals: ProposalQueue<P>;
  readonly reads: ReadQueue = new ReadQueue();
  readonly change: PendingChange = new PendingChange();
  readonly transfer: PendingTransfer = new PendingTransfer();

  constructor({ maxProposalBytes }: { readonly maxProposalBytes: number }) {
    this.proposals = new ProposalQueue({ maxBytes: maxProposalBytes });
  }

  /** Handles the answer of the core to a call. */
  onResult(effect: CallResult, leader: NodeId): void {
    switch (effect.type) {
      case 'proposalRefused':
        this.proposals.refused(proposalRefused(effect.reason, leader));
        break;
      case 'readRefused':
        this.reads.refused(effect.ids, readRefused(effect.reason, leader));
        break;
      case 'changeRefused':
        this.change.fail(changeRefused(effect));
        break;
      default:
        this.transfer.onEffect(effect);
    }
  }

  /** The state machine has applied all entries up to `index`. */
  applied(index: number): void {
    this.proposals.applied(index);
    this.reads.applied(index);
  }

  /** Fails the calls that have been waiting since before the time `before`. */
  expire(before: number): void {
    this.proposals.expire(before);
    this.reads.expire(before);
    this.change.expire(before);
    this.transfer.expire(before);
  }

  /** Fails all calls, because the node has stopped with `error`. */
  failAll(error: DleError): void {
    const unknown = outcomeUnknown(`the node stopped (${error.message})`);
    this.proposals.fail(unknown, error);
    this.reads.failAll(error);
    this.change.fail(unknown);
    this.transfer.fail(error);
  }
}
