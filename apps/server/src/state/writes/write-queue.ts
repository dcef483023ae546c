import { type Clock, DleError, isDleError } from '@dle/common';
import { failedAssertion, memoryScale, TurnTask } from '@dle/common/internal';
import type { FairTurns } from '@dle/net';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { Busy } from '../../base/shared/busy.js';
import type { DiskWaits } from '../../base/shared/disk-waits.js';
import { unavailable } from '../../base/shared/errors.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { RETRY_MS } from '../../base/shared/waits.js';
import { Batch, leaderChanged, type Write } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import { ColdWrites } from './cold-writes.js';

/**
 * Writes are evaluated for this time even if reading requests has used up the turn, in
 * milliseconds. Otherwise requests would arrive faster than they end.
 */
const MIN_SLICE_MS = 10;
/**
 * If evaluating a batch takes this many milliseconds, its writes are answered before the next batch
 * is evaluated. A commit takes several turns, and another long step could otherwise delay each of
 * them.
 */
const LONG_BATCH_MS = 100;
/**
 * The queue waits while the writes of this many full batches have left it and are not settled. Each
 * write takes about 2 KB of the heap, however small its entry is.
 */
const UNSETTLED_BATCHES = memoryScale.isTight ? 1 / 2 : memoryScale.ofHeap(32);
/** The queue is long from this part of a full batch on. */
const LONG_PART = 1 / 8;

export interface WriteQueueComponents {
  readonly clock: Clock;
  /** The clock on which `expire` measures how long writes have waited. */
  readonly patientClock: Clock;
  readonly turns: Pick<FairTurns, 'hasTime'>;
  readonly busy: Busy;
  readonly raft: RaftNode<LogProposal>;
  readonly state: LatestState;
  readonly disk: DiskWaits;
  /** Writes wait while the compaction of the store is behind. */
  readonly backlog: { readonly cleared: Promise<void> | undefined };
  /** Returns the free space on the disk of another member, as far as it is known. */
  readonly freeBytesAt?: (node: number) => number | undefined;
  /** Whether this leader has applied an entry of its own term. Writes wait until then. */
  readonly isReady: () => boolean;
  /** See `Batch.onAdded`. A write that this callback pushes can join the same batch. */
  readonly added?: Batch['onAdded'];
}

/** Stands in the queue for writes that are still encoded, because that takes far less memory. */
export interface EncodedWrites {
  decode(): readonly Write[];
  /** Called instead of `decode` if none of the writes is evaluated. */
  settle(error: DleError): void;
}

/** Writes without entries. They settle when the state that they have read is applied. */
interface ReadOnlyWrites {
  readonly index: number;
  readonly batch: Batch;
  readonly since: number;
}

/**
 * Evaluates writes at the leader, once, in order of arrival, unless they wait for the disk. Each
 * write sees the state after all earlier writes. The log gets plain puts and deletes.
 *
 * Invariants:
 *
 * - Nothing else proposes entries, so a batch gets the indexes with which it was evaluated.
 * - When a batch begins, `LatestState` ends where the log ends. A refused batch is taken back.
 * - No write is evaluated while an atomic entry group is unapplied, because the state lacks it.
 * - Each write is in the queue, parked, or in one batch, and each batch gets one outcome.
 */
export class WriteQueue {
  readonly #components: WriteQueueComponents;
  readonly #cold: ColdWrites;
  readonly #turnEnd: TurnTask;
  #queue: (Write | EncodedWrites)[] = [];
  /** Since when the queue has made no progress. `run` sets it if it leaves writes behind. */
  #stalledSince: number | undefined;
  #readOnly: ReadOnlyWrites[] = [];
  /** The number and the size of the writes that wait for the outcome of their batch. */
  #unsettled = 0;
  #unsettledBytes = 0;
  /** The backlog of compaction after which the queue is already scheduled. */
  #awaited: Promise<void> | undefined;
  /** Cancels the next look at a transfer of the leadership, which may have failed by then. */
  #cancelRetry: (() => void) | undefined;
  #isEvaluating = false;
  /** Until this time, `run` continues without checking the time budget of the turn. */
  #sliceEndsAt = 0;
  /** No write is evaluated until the entry at this index is applied. */
  #heldUntil = 0;
  /**
   * Whether an atomic entry group is waiting for its outcome. Raft applies its own timeout to it.
   */
  #hasGroup = false;
  /** Why the queue accepts no more writes. */
  #closed: DleError | undefined;

  constructor(components: WriteQueueComponents) {
    this.#components = components;
    this.#turnEnd = new TurnTask(components.clock, this.run);
    this.#cold = new ColdWrites(components.disk, (writes) => {
      if (this.isEmpty) this.#stalledSince = undefined;
      this.#queue = [...writes, ...this.#queue];
      this.schedule();
    });
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Whether the latest state is complete, and no write waits. */
  get isIdle(): boolean {
    if (this.#components.backlog.cleared !== undefined) return false;
    return this.#heldUntil === 0 && this.isEmpty && this.#cold.isEmpty;
  }

  /** Whether a write that is pushed now is likely to outlive V8's young generation. */
  get isLong(): boolean {
    return this.#queue.length >= LONG_PART * thresholds.batchEntries;
  }

  push(write: Write | EncodedWrites): void {
    if (this.#queue.push(write) === 1) this.#stalledSince = undefined;
    this.#turnEnd.schedule();
  }

  /** Evaluates the queue at the end of this turn of the event loop. */
  schedule(): void {
    if (this.#queue.length > 0) this.#turnEnd.schedule();
  }

  /** To be called when more entries have been applied. */
  applied(): void {
    const appliedIndex = this.#components.state.applied();
    if (this.#heldUntil > 0 && this.#heldUntil <= appliedIndex) {
      this.#heldUntil = 0;
      this.#stalledSince = undefined;
      this.schedule();
    }
    while (this.#readOnly.length > 0 && this.#readOnly[0]!.index <= appliedIndex) {
      this.#settle(this.#readOnly.shift()!.batch, undefined);
    }
  }

  /** Fails all writes that arrived before the time `before`. They have changed nothing. */
  expire(before: number): void {
    if (this.#hasGroup || (this.isEmpty && this.#readOnly.length === 0)) return;
    const error = unavailable('the leader could not commit an entry in time; try again');
    while (this.#readOnly.length > 0 && this.#readOnly[0]!.since < before) {
      this.#settle(this.#readOnly.shift()!.batch, error);
    }
    if (this.#stalledSince !== undefined && this.#stalledSince < before) {
      for (const write of this.#queue.splice(0)) write.settle(error);
    }
  }

  /** Fails all waiting writes. They have changed nothing. */
  fail(error: DleError): void {
    const answered = this.#readOnly.flatMap(({ batch }) => batch.writes);
    const waiting = [...answered, ...this.#cold.takeAll(), ...this.#queue];
    for (const { batch } of this.#readOnly.splice(0)) this.#count(batch, -1);
    this.#queue = [];
    this.#heldUntil = 0;
    this.#components.state.reset();
    for (const write of waiting) write.settle(error);
  }

  /** Fails all waiting writes, and all later ones. */
  close(error: DleError): void {
    this.#closed = error;
    this.fail(error);
  }

  /** Evaluates the queue at once, as far as the time of this turn allows. */
  readonly run = (): void => {
    const { raft, isReady, state, clock, patientClock, busy } = this.#components;
    if (this.#isEvaluating) return;
    this.#isEvaluating = true;
    busy.begin();
    this.#sliceEndsAt = clock.now() + MIN_SLICE_MS;
    try {
      while (this.#queue.length > 0) {
        const end = this.#closed ?? (raft.isLeader ? undefined : (raft.stopped ?? leaderChanged()));
        if (end !== undefined) {
          this.fail(end);
          return;
        }
        try {
          if (this.#heldUntil > 0 || !isReady() || this.#awaitsCompaction()) return;
          if (this.#awaitsTransfer() || this.#awaitsOutcomes) return;
          state.readLogTail();
        } catch (thrown) {
          this.fail(DleError.from(thrown));
          return;
        }
        const batch = this.#nextBatch();
        this.#propose(batch, clock.now() - this.#sliceEndsAt > LONG_BATCH_MS);
        if (this.#queue.length === 0) return;
        if (this.#isTurnOver() || this.#awaitsOutcomes) {
          this.#stalledSince = undefined;
          this.schedule();
          return;
        }
      }
    } finally {
      if (this.#queue.length > 0) this.#stalledSince ??= patientClock.now();
      this.#isEvaluating = false;
      busy.end();
    }
  };

  get #awaitsOutcomes(): boolean {
    if (this.#unsettledBytes >= thresholds.unansweredBytes) return true;
    return this.#unsettled + this.#cold.count >= UNSETTLED_BATCHES * thresholds.batchEntries;
  }

  #count({ writes, bytes, replyBytes }: Batch, sign: 1 | -1): void {
    this.#unsettled += sign * writes.length;
    this.#unsettledBytes += sign * (bytes + replyBytes);
  }

  /** Notes that the writes of a batch get their outcome, which makes room for further ones. */
  #noteOutcomes(batch: Batch): void {
    if (this.#awaitsOutcomes) this.schedule();
    this.#count(batch, -1);
  }

  #settle(batch: Batch, error: DleError | undefined): void {
    this.#noteOutcomes(batch);
    for (const write of batch.writes) write.settle(error);
  }

  #awaitsCompaction(): boolean {
    const { cleared } = this.#components.backlog;
    if (cleared !== this.#awaited) void cleared?.then(() => this.schedule());
    this.#awaited = cleared;
    return cleared !== undefined;
  }

  /**
   * Writes wait for the end of a transfer of the leadership. If they were refused, their clients
   * would send them again and again, over the network that has to carry the backlog and the votes.
   */
  #awaitsTransfer(): boolean {
    const { raft, clock } = this.#components;
    if (raft.core.transferTarget === 0) return false;
    this.#cancelRetry?.();
    this.#cancelRetry = clock.setTimer(() => this.schedule(), RETRY_MS);
    return true;
  }

  #isTurnOver(): boolean {
    const { clock, turns } = this.#components;
    const now = clock.now();
    return now >= this.#sliceEndsAt && !turns.hasTime(now);
  }

  #nextBatch(): Batch {
    const { raft, state } = this.#components;
    const { lastIndex, term } = raft.core;
    if (state.lastIndex !== lastIndex) throw failedAssertion('a batch builds on the whole log');
    if (state.lacksGroup)
      throw failedAssertion('a batch waits until an atomic entry group is applied');
    // On a full disk, each write gets its own batch. Deletes are then accepted while puts are
    // refused.
    const isAlone = raft.refusal !== undefined || raft.core.isClusterFull;
    const batch = new Batch(state, lastIndex + 1, term, isAlone);
    batch.onAdded = this.#components.added;
    let taken = 0;
    // These writes come before the rest of the queue, the last one first.
    let front: Write[] = [];
    while (front.length > 0 || taken < this.#queue.length) {
      const write = front.pop() ?? this.#queue[taken++]!;
      if ('decode' in write) {
        front = write.decode().toReversed();
        continue;
      }
      const { index } = batch;
      try {
        if (this.#cold.evaluate(write, batch)) batch.noteWrite(write, index);
      } catch (thrown) {
        write.settle(DleError.from(thrown));
      }
      const next = batch.takeNext();
      if (next.length > 0) front.push(...next.toReversed());
      const isFull =
        batch.bytes >= thresholds.batchBytes || batch.sizes.length >= thresholds.batchEntries;
      const isLast = front.length === 0 && taken === this.#queue.length;
      if (isLast || isAlone || isFull || batch.group !== undefined) break;
      const heldBytes = this.#unsettledBytes + batch.bytes + batch.replyBytes;
      if (heldBytes >= thresholds.unansweredBytes) break;
      if (this.#awaitsOutcomes || this.#isTurnOver()) break;
    }
    this.#queue.splice(0, taken);
    if (front.length > 0) this.#queue = [...front.reverse(), ...this.#queue];
    this.#cold.load();
    return batch;
  }

  #propose(batch: Batch, isLong: boolean): void {
    const { raft, state } = this.#components;
    const { group } = batch;
    if (batch.isEmpty) {
      if (batch.writes.length > 0) this.#confirm(batch, isLong && group === undefined);
    } else {
      const settle = (error: DleError | undefined): void => {
        this.#noteOutcomes(batch);
        batch.settle(error);
      };
      const refusal = this.#submit(batch, settle);
      if (refusal !== undefined) {
        state.takeBack(batch.firstIndex);
        const writes = batch.writes.concat(group?.write ?? []);
        const goesAlone = isDleError(refusal, 'DLE_DISK_FULL') && writes.length > 1;
        // The writes are retried one by one. Parked writes are queued again behind them, because a
        // parked write may have to follow one of them.
        if (goesAlone) this.#queue = [...writes, ...this.#cold.takeAll(), ...this.#queue];
        else for (const write of writes) write.settle(refusal);
        return;
      }
      if (batch.index !== raft.core.lastIndex + 1)
        throw failedAssertion('a batch has the indexes that it expected');
      this.#count(batch, 1);
      batch.accepted();
      if (isLong) this.#holdUntil(raft.core.lastIndex);
    }
    if (group !== undefined) this.#proposeGroup(group, group.write!);
  }

  /**
   * Proposes an atomic entry group in a busy section: writing and applying it block the event loop.
   */
  #proposeGroup({ proposal, draft }: NonNullable<Batch['group']>, write: Write): void {
    const { raft, state, busy } = this.#components;
    const settle = (error: DleError | undefined): void => {
      this.#hasGroup = false;
      write.settle(error);
      busy.end();
    };
    this.#hasGroup = true;
    busy.begin();
    busy.renew();
    const isNext = proposal.firstIndex === raft.core.lastIndex + 1;
    const refusal = isNext
      ? (this.#lackOfRoom(proposal) ?? this.#submit(proposal, settle))
      : leaderChanged();
    if (refusal !== undefined) {
      settle(refusal);
      return;
    }
    state.skipGroup();
    this.#holdUntil(raft.core.lastIndex);
    for (const callback of draft.accepted) callback();
  }

  /**
   * Returns `DLE_DISK_FULL` if at least half of the voters lack the space for an atomic entry
   * group. Its entries would fill their disks, and could still not be committed.
   */
  #lackOfRoom({ bytes }: LogProposal): DleError | undefined {
    const { raft, freeBytesAt } = this.#components;
    const { voters = [] } = raft.core.configuration?.configuration ?? {};
    const short = voters.filter((node) => (freeBytesAt?.(node) ?? bytes) < bytes);
    if (2 * short.length < voters.length) return undefined;
    const message = `node ${short.join(' and node ')} cannot store ${bytes} more bytes: delete data and try again`;
    return new DleError('DLE_DISK_FULL', message, { retryable: true });
  }

  /**
   * Proposes the entries, and returns the error if the log refuses them at once. Otherwise `settle`
   * is called later.
   */
  #submit(proposal: LogProposal, settle: Write['settle']): DleError | undefined {
    const { raft } = this.#components;
    let refusal: DleError | undefined;
    let isProposing = true;
    raft.propose(proposal, (error) => {
      if (isProposing) refusal = error;
      else settle(error);
    });
    raft.submit();
    isProposing = false;
    return refusal;
  }

  #holdUntil(index: number): void {
    this.#heldUntil = index;
    this.applied();
  }

  /**
   * Settles writes without entries when two conditions are met:
   *
   * 1. A majority has confirmed that this node led when they were evaluated. For reads, such as a
   *    script that calls no write, the lease is enough.
   * 2. All entries that they have read are committed and applied.
   */
  #confirm(batch: Batch, isLong: boolean): void {
    const { raft, patientClock } = this.#components;
    const index = raft.core.lastIndex;
    if (isLong) this.#heldUntil = Number.POSITIVE_INFINITY;
    this.#count(batch, 1);
    const level = batch.writes.every(({ isRead }) => isRead === true) ? 'lease' : 'linearizable';
    raft.read((error) => {
      if (isLong && this.#heldUntil === Number.POSITIVE_INFINITY) this.#holdUntil(index);
      if (error !== undefined) {
        this.#settle(batch, error);
        return;
      }
      this.#readOnly.push({ index, batch, since: patientClock.now() });
      this.applied();
    }, level);
  }
}
