import { assert } from '@dle/common/internal';
import type { CoreState } from './core-state.js';
import { promiseMsOf } from './lease.js';
import type {
  AppendRequest,
  EntryBatch,
  Heartbeat,
  NodeId,
  ReadIndexResponse,
  TimeoutNow,
} from './types.js';

/** Handles the messages of the current leader (paper section 5.3). */
export class Follower {
  readonly #state: CoreState;
  /** The newest read index response, kept until the entry at its index has arrived in this log. */
  #readIndex: ReadIndexResponse | undefined;

  constructor(state: CoreState) {
    this.#state = state;
  }

  onAppend(message: AppendRequest, entries: EntryBatch | undefined): void {
    const { log } = this.#state;
    const { previousIndex, previousTerm } = message;
    // Entries up to the base are committed, so the leader's log has the same ones.
    if (previousIndex >= log.baseIndex && !log.hasEntry(previousIndex, previousTerm)) {
      this.#reject(message);
      return;
    }
    if (entries !== undefined) this.#appendNew(entries);
    const { id: from, term } = this.#state;
    // The acknowledgement covers only the entries that this request has verified. Later entries in
    // the log may come from another leader.
    const lastIndex = Math.max(message.lastIndex, log.baseIndex);
    this.#state.sendAfterFlush(
      {
        type: 'appendResponse',
        from,
        to: message.from,
        term,
        rejected: false,
        index: lastIndex,
        hintIndex: 0,
        hintTerm: 0,
        round: message.round,
      },
      lastIndex,
    );
    this.#state.advanceCommit(Math.min(message.commit, lastIndex));
    if (this.#readIndex !== undefined) this.onReadIndex(this.#readIndex);
  }

  /**
   * Takes a read index as the commit index, so that the read need not wait for the next heartbeat.
   * This is safe if the log has that entry: it is a committed entry of the leader's term, so the
   * log also has all earlier ones.
   */
  onReadIndex(response: ReadIndexResponse): void {
    const { log, commit } = this.#state;
    const { index, term } = response;
    const isInLog = index > commit && log.hasEntry(index, term);
    if (isInLog) this.#state.advanceCommit(index);
    this.#readIndex = isInLog || index <= commit ? undefined : response;
  }

  onHeartbeat(message: Heartbeat): void {
    const { log } = this.#state;
    // The leader sends at most the index that this node has acknowledged in this term. If that is
    // beyond the end of the log, the log has lost entries.
    if (message.commit > log.lastIndex) {
      this.#state.onDataLoss();
      return;
    }
    this.#state.advanceCommit(message.commit);
    this.sendHeartbeatResponse(message.from, message.round);
  }

  /**
   * Reports the state of this node to the leader. `round` is that of the heartbeat, or 0 if this is
   * not an answer.
   */
  sendHeartbeatResponse(to: NodeId, round: number): void {
    const { id: from, term, lostData, isFull, options } = this.#state;
    const promiseMs = promiseMsOf(options);
    this.#state.sendAfterFlush(
      { type: 'heartbeatResponse', from, to, term, round, lostData, isFull, promiseMs },
      0,
    );
  }

  /**
   * Appends the entries that the log does not have yet. It truncates the log only at a conflicting
   * entry, so that a delayed request removes nothing.
   */
  #appendNew(entries: EntryBatch): void {
    const { log, commit } = this.#state;
    const lastIndex = entries.firstIndex + entries.count - 1;
    let fromIndex = Math.max(entries.firstIndex, log.baseIndex + 1);
    while (
      fromIndex <= Math.min(lastIndex, log.lastIndex) &&
      log.termAt(fromIndex) === entries.termAt(fromIndex)
    ) {
      fromIndex++;
    }
    if (fromIndex > lastIndex) return;
    assert(
      fromIndex > commit,
      `node ${this.#state.leader} leads term ${this.#state.term} without entry ${fromIndex}, which is committed: the cluster has lost data`,
    );
    const replaces = fromIndex <= log.lastIndex;
    const write = this.#state.writeEntries(fromIndex, lastIndex);
    if (replaces) log.truncate(fromIndex);
    log.append(entries, fromIndex);
    this.#state.emit({ type: 'appendReceived', write, entries, fromIndex, replaces });
  }

  /**
   * Rejects the request with a hint where the logs may match. The leader can skip all entries that
   * this log cannot have.
   */
  #reject(message: AppendRequest): void {
    const { log } = this.#state;
    const possible = log.lastPossibleMatch(message.previousIndex, message.previousTerm);
    const hintIndex = Math.max(possible, log.baseIndex);
    const { previousIndex, round } = message;
    this.#sendRejection(message.from, previousIndex, hintIndex, log.termAt(hintIndex), round);
  }

  /** Rejects a message of an older term. The response contains the current term. */
  rejectOldTerm(message: AppendRequest | Heartbeat | TimeoutNow): void {
    const index = message.type === 'appendRequest' ? message.previousIndex : 0;
    this.#sendRejection(message.from, index, 0, 0, 0);
  }

  #sendRejection(
    to: NodeId,
    index: number,
    hintIndex: number,
    hintTerm: number,
    round: number,
  ): void {
    const { id: from, term } = this.#state;
    this.#state.sendAfterFlush(
      {
        type: 'appendResponse',
        from,
        to,
        term,
        rejected: true,
        index,
        hintIndex,
        hintTerm,
        round,
      },
      0,
    );
  }
}
