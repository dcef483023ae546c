import { DleError } from '@dle/common';
import { groupMs } from '../core/entry-groups.js';
import { outcomeUnknown } from './errors.js';
import type { Proposal } from './ports.js';
import { CallsByIndex, type Settle } from './waiting-calls.js';

/** A batch is full when it has this many entries. This bounds the work of one step. */
const MAX_BATCH_ENTRIES = 4_096;
/** Maximum size of a batch. A larger proposal, or an atomic entry group, forms a batch alone. */
const MAX_BATCH_BYTES = 4 * 1024 * 1024;

export interface ProposalBatch<P> {
  readonly proposals: readonly P[];
  /** The size of each entry in bytes. A proposal can have several entries. */
  readonly sizes: readonly number[];
  readonly settles: readonly Settle[];
  /** The position of the last entry of each proposal in the batch. */
  readonly offsets: readonly number[];
  /** The size of the whole batch. */
  readonly bytes: number;
}

/**
 * All proposals that wait for an answer. They are queued until the event-loop turn ends, and are
 * then in the log until they are applied. Each one is answered exactly once.
 */
export class ProposalQueue<P extends Proposal> {
  #queued: P[] = [];
  #queuedSettles: Settle[] = [];
  #queuedBytes = 0;
  /** The batch that `take` has returned, until `accepted` or `refused` is called. */
  #taken: ProposalBatch<P> | undefined;
  readonly #inLog: CallsByIndex = new CallsByIndex();
  readonly #maxBytes: number;
  #isClosed = false;

  constructor(options: { readonly maxBytes: number }) {
    this.#maxBytes = options.maxBytes;
  }

  /** The size of all queued proposals and of all batches that are not completely answered. */
  get bytes(): number {
    return this.#queuedBytes + this.#inLog.bytes;
  }

  get queued(): number {
    return this.#queued.length;
  }

  /** Returns since when the oldest proposal after `commit` is in the log, if there is one. */
  uncommittedSince(commit: number): number | undefined {
    return this.#inLog.waitingSince(commit);
  }

  /** Refuses new proposals. The current ones continue. */
  close(): void {
    this.#isClosed = true;
  }

  /** Queues a proposal. Returns `DLE_OVERLOADED` or, after `close`, `DLE_UNAVAILABLE` instead. */
  push(proposal: P, settle: Settle): DleError | undefined {
    if (this.#isClosed) {
      const message = 'the leader is stopping; try again';
      return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
    }
    const { bytes } = this;
    if (bytes > 0 && bytes + (proposal.isGroup ? 0 : proposal.bytes) > this.#maxBytes) {
      return new DleError(
        'DLE_OVERLOADED',
        `${bytes} bytes of writes are waiting for a majority; try again later`,
        { retryable: true },
      );
    }
    this.#queuedBytes += proposal.bytes;
    this.#queued.push(proposal);
    this.#queuedSettles.push(settle);
    return undefined;
  }

  /**
   * Removes the next batch from the queue. The caller must then call `accepted` or `refused`.
   *
   * @param isUniform whether all proposals of the batch must have the same `givesBack`.
   */
  take(isUniform: boolean = false): ProposalBatch<P> {
    const sizes: number[] = [];
    const offsets: number[] = [];
    let bytes = 0;
    while (offsets.length < this.#queued.length && sizes.length < MAX_BATCH_ENTRIES) {
      const next = this.#queued[offsets.length]!;
      if (offsets.length > 0 && bytes + next.bytes > MAX_BATCH_BYTES) break;
      if (offsets.length > 0 && (next.isGroup || this.#queued[0]!.isGroup)) break;
      if (isUniform && next.givesBack !== this.#queued[0]!.givesBack) break;
      bytes += next.bytes;
      if (next.sizes === undefined) sizes.push(next.bytes);
      else for (const size of next.sizes) sizes.push(size);
      offsets.push(sizes.length - 1);
    }
    this.#queuedBytes -= bytes;
    const proposals = this.#queued.splice(0, offsets.length);
    const settles = this.#queuedSettles.splice(0, offsets.length);
    this.#taken = { proposals, sizes, settles, offsets, bytes };
    return this.#taken;
  }

  /** The core has accepted the batch. Its first entry gets the index `firstIndex`. */
  accepted(firstIndex: number, now: number): readonly P[] {
    const batch = this.#taken!;
    this.#taken = undefined;
    const since = batch.proposals[0]!.isGroup ? now + groupMs(batch.bytes) : now;
    this.#inLog.addRun(batch, firstIndex, since);
    return batch.proposals;
  }

  /** The batch was refused. None of it is in the log. */
  refused(error: DleError): void {
    const settles = this.#taken?.settles ?? [];
    this.#taken = undefined;
    for (const settle of settles) settle(error, 0);
  }

  applied(index: number): void {
    this.#inLog.settleUpTo(index);
  }

  /**
   * Fails proposals that are in the log since before the time `before`. They may still be
   * committed.
   */
  expire(before: number): void {
    this.#inLog.expire(before, () => outcomeUnknown('no majority has accepted the write in time'));
  }

  /**
   * This node no longer leads. The proposals up to `commit` go on waiting until they are applied.
   * Another leader may still commit the later ones, but that can take any time, so they fail at
   * once with an unknown outcome.
   */
  lostLeadership(commit: number): void {
    this.#inLog.failAfter(commit, outcomeUnknown('the leader changed'));
  }

  /** Fails all proposals: those in the log with `inLog`, the others with `queued`. */
  fail(inLog: DleError, queued: DleError): void {
    this.#inLog.failAll(inLog);
    this.refused(queued);
    while (this.#queued.length > 0) {
      this.take();
      this.refused(queued);
    }
  }
}
