import type { CoreState } from './core-state.js';
import type { Progress } from './progress.js';
import type { AppendResponse } from './types.js';

/** Sends log entries to the followers (paper section 5.3, the leader's side). */
export class Replication {
  readonly #state: CoreState;

  constructor(state: CoreState) {
    this.#state = state;
  }

  /** Sends the entries that the follower lacks, as far as its window allows. */
  send(peer: Progress): void {
    const { log } = this.#state;
    if (this.#needsSnapshot(peer)) return;
    if (peer.state === 'probe') {
      if (!peer.isProbeSent) this.#append(peer, this.#lastToSend(peer));
      return;
    }
    while (peer.next <= log.lastIndex) {
      const lastIndex = this.#lastToSend(peer);
      if (lastIndex < peer.next) return;
      this.#append(peer, lastIndex);
    }
  }

  /**
   * Sends a request without entries to check that the previous ones have arrived. The follower
   * rejects it if they were lost, and is then sent the entries again.
   */
  probe(peer: Progress): void {
    if (!this.#needsSnapshot(peer)) this.#append(peer, peer.next - 1);
  }

  /** Records the backlog that a response reports, and resumes sending if it has shrunk enough. */
  onBacklog(peer: Progress, bytes: number): void {
    const wasTooLarge = peer.backlog.isTooLarge;
    peer.backlog.onReport(bytes);
    if (wasTooLarge && !peer.backlog.isTooLarge) this.send(peer);
  }

  /** Sends to a follower in spite of its backlog; see `Backlog.allow`. */
  allowBacklog(peer: Progress): void {
    if (!peer.backlog.isTooLarge) return;
    const { log, commit } = this.#state;
    const lacking = log.bytesBetween(Math.max(peer.match, log.baseIndex) + 1, log.lastIndex);
    peer.backlog.allow(lacking, peer.match < commit);
    this.send(peer);
  }

  /** Handles a response. Returns whether it changed what the leader knows. */
  onResponse(peer: Progress, message: AppendResponse): boolean {
    const { log, now } = this.#state;
    if (!message.rejected) {
      if (message.index > log.lastIndex) return false;
      const isNew = peer.onAccepted(message.index);
      peer.updateCatchUpRound(now, log.lastIndex);
      return isNew;
    }
    // The follower's hint skips entries that cannot match the leader's log. The leader now also
    // skips its own entries that cannot match the hint.
    const hint = log.lastPossibleMatch(message.hintIndex, message.hintTerm);
    return peer.onRejected(message.index, hint);
  }

  /**
   * Whether the follower needs a snapshot before it can receive entries. Starts the transfer if it
   * is time for it.
   */
  #needsSnapshot(peer: Progress): boolean {
    if (peer.state === 'snapshot') return true;
    const { log, now, options } = this.#state;
    if (peer.next > log.baseIndex) return false;
    // A silent member gets no snapshot: the transfer would only pin log entries and files that
    // could be deleted.
    const isAway = peer.lastHeard + options.electionTimeoutMs <= now;
    if (isAway || now < peer.nextSnapshotAt) return true;
    peer.onSnapshotStarted();
    this.#state.emit({ type: 'sendSnapshot', to: peer.id });
    return true;
  }

  /**
   * Returns the last index of the next request, or `next - 1` if nothing may be sent. An entry that
   * exceeds the maximum batch size is sent alone. An entry that exceeds the window is sent when no
   * other request is in flight.
   */
  #lastToSend(peer: Progress): number {
    const { log, options } = this.#state;
    if (peer.next > log.lastIndex || peer.inflights.isFull || peer.backlog.isTooLarge) {
      return peer.next - 1;
    }
    const window = options.maxInflightBytes - peer.inflights.bytes;
    const lastIndex = log.sizes.lastWithin(peer.next, Math.min(window, options.maxAppendBytes));
    if (lastIndex >= peer.next) return lastIndex;
    const fitsAlone = log.bytesBetween(peer.next, peer.next) <= window;
    return fitsAlone || peer.inflights.count === 0 ? peer.next : lastIndex;
  }

  #append(peer: Progress, lastIndex: number): void {
    const { id, term, log, commit, round } = this.#state;
    const previousIndex = peer.next - 1;
    const previousTerm = log.termAt(previousIndex);
    this.#state.send({
      type: 'appendRequest',
      from: id,
      to: peer.id,
      term,
      previousIndex,
      previousTerm,
      lastIndex,
      commit,
      round,
    });
    peer.sentCommit = Math.min(commit, lastIndex);
    if (peer.state === 'probe') peer.isProbeSent = true;
    else if (lastIndex > previousIndex) {
      peer.onSent(lastIndex, log.bytesBetween(peer.next, lastIndex));
    }
  }
}
