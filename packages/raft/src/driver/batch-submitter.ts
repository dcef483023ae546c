import type { Clock } from '@dle/common';
import { TurnTask } from '@dle/common/internal';
import type { RaftCore } from '../core/raft-core.js';
import type { AppendRequest } from '../core/types.js';
import type { CoreRunner } from './core-runner.js';
import type { FullLogPolicy } from './full-log-policy.js';
import { heldByAll } from './log-purger.js';
import type { LogSpace } from './log-space.js';
import type { PendingCalls } from './pending-calls.js';
import type { Proposal, Transport } from './ports.js';

interface BatchSubmitterComponents<P extends Proposal> {
  readonly core: RaftCore;
  readonly runner: CoreRunner;
  readonly calls: PendingCalls<P>;
  readonly space: LogSpace<P>;
  readonly fullLog: FullLogPolicy;
  readonly clock: Clock;
  readonly transport: Transport;
}

/** Passes the proposals and reads of one event-loop turn to the core together. */
export class BatchSubmitter<P extends Proposal> {
  readonly #components: BatchSubmitterComponents<P>;
  readonly #turnEnd: TurnTask;
  /** Disks are full, and all proposals of this term after this index free space. */
  #freeing: { readonly term: number; readonly index: number } | undefined;

  constructor(components: BatchSubmitterComponents<P>) {
    this.#components = components;
    this.#turnEnd = new TurnTask(components.clock, () => this.submit());
  }

  /** Submits all queued calls at the end of the event-loop turn. */
  schedule(): void {
    this.#turnEnd.schedule();
  }

  /** Submits all queued calls now. */
  submit(): void {
    if (this.#components.runner.isStopped) return;
    this.#turnEnd.isScheduled = false;
    this.#submitReads();
    this.#submitProposals();
    // The followers can then write at the same time as this node.
    this.#components.transport.flush?.();
  }

  /**
   * Marks a request whose entries free space. Followers cannot tell that from entries with puts.
   * They would refuse what this leader has accepted, and no later delete could be committed.
   */
  mark(request: AppendRequest): AppendRequest {
    const freeing = this.#freeing;
    const givesBack = freeing?.term === request.term && request.previousIndex >= freeing.index;
    return givesBack
      ? { ...request, givesBack, heldByAll: heldByAll(this.#components.core) }
      : request;
  }

  #submitReads(): void {
    const { calls, clock, runner } = this.#components;
    if (calls.reads.size === 0) return;
    for (const { id, level } of calls.reads.take(runner.callTime)) {
      if (runner.isStopped) return;
      runner.step({ type: 'read', now: clock.now(), id, level });
    }
  }

  #submitProposals(): void {
    const { core, runner, calls, space, fullLog, clock } = this.#components;
    while (calls.proposals.queued > 0 && !runner.isStopped) {
      const { isClusterFull } = core;
      const isFull = isClusterFull || space.refusal !== undefined;
      const batch = calls.proposals.take(isFull);
      // Space is reserved first: the core promises the entries to the followers in the same step.
      const error = space.reserveProposals(batch, isClusterFull);
      if (error === undefined) {
        const { isGroup, givesBack } = batch.proposals[0]!;
        if (!isFull || !givesBack) this.#freeing = undefined;
        else if (this.#freeing?.term !== core.term) {
          this.#freeing = { term: core.term, index: core.lastIndex };
        }
        runner.step({ type: 'propose', now: clock.now(), sizes: batch.sizes, isGroup });
      } else {
        calls.proposals.refused(error);
        fullLog.onRefusal();
      }
    }
  }
}
