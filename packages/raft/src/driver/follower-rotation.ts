import { majority } from '../core/quorum.js';
import type { RaftCore } from '../core/raft-core.js';
import type { AppendRequest, Message, NodeId } from '../core/types.js';

/** The weight of the newest batch in the averages. */
const WEIGHT = 1 / 16;
/** The rotation is on while at least this share of the batches arises during a flush. */
const MIN_QUEUED_SHARE = 1 / 3;
/**
 * It is off while batches follow each other more closely than this many milliseconds. A request for
 * each of them would then cost more processor time than it saves in waiting.
 */
const MIN_GAP_MS = 1;
/** A longer pause between two batches counts as this many milliseconds, and ends the rotation. */
const MAX_GAP_MS = 100;

interface Follower {
  /** The last index of each request that the follower has not acknowledged, oldest first. */
  readonly inFlight: number[];
  sentAt: number;
  /** As in its last response. */
  awaitsCommit: boolean;
}

/**
 * Chooses the followers that get a batch at once, when batches often arise during a flush. If all
 * followers got the same batches, they would flush in step, and a batch would wait for a flush at
 * each of them. So a batch goes only to as many followers as the quorum needs, and the others are
 * idle for the next batch. The choice is by the fewest requests in flight, which passes over a
 * slow, distant or lost follower.
 */
export class FollowerRotation {
  readonly #core: Pick<RaftCore, 'id' | 'term' | 'configuration'>;
  readonly #followers = new Map<NodeId, Follower>();
  /** The last index of the newest batch, and when that batch arose. */
  #batchEnd = 0;
  #batchAt = Number.NEGATIVE_INFINITY;
  /** Moving averages over the batches. */
  #gapMs = 0;
  #queuedShare = 0;
  /** The followers for the newest batch. Undefined while the rotation is off. */
  #chosen: readonly NodeId[] | undefined;

  constructor(core: Pick<RaftCore, 'id' | 'term' | 'configuration'>) {
    this.#core = core;
  }

  /**
   * To be called for each request with a new batch. Returns whether its follower is chosen for the
   * batch, or undefined if the rotation is off.
   */
  isChosen(
    { to, lastIndex }: AppendRequest,
    isFlushing: boolean,
    now: number,
  ): boolean | undefined {
    if (lastIndex !== this.#batchEnd) {
      const gapMs = Math.min(now - this.#batchAt, MAX_GAP_MS);
      this.#batchEnd = lastIndex;
      this.#batchAt = now;
      this.#gapMs += WEIGHT * (gapMs - this.#gapMs);
      if (gapMs === MAX_GAP_MS) this.#queuedShare = 0;
      else this.#queuedShare += WEIGHT * (Number(isFlushing) - this.#queuedShare);
      const isOn = this.#queuedShare >= MIN_QUEUED_SHARE && this.#gapMs >= MIN_GAP_MS;
      this.#chosen = isOn ? this.#choose() : undefined;
    }
    return this.#chosen?.includes(to);
  }

  /** Whether the rotation is on, and nothing at the follower waits for the next commit. */
  mayWait(id: NodeId): boolean {
    return this.#chosen !== undefined && this.#followers.get(id)?.awaitsCommit === false;
  }

  /** To be called when a request with new entries leaves. */
  sent({ to, lastIndex }: AppendRequest, now: number): void {
    let follower = this.#followers.get(to);
    if (follower === undefined) {
      follower = { inFlight: [], sentAt: now, awaitsCommit: false };
      this.#followers.set(to, follower);
    }
    follower.inFlight.push(lastIndex);
    follower.sentAt = now;
  }

  /** To be called for each message that a leader gets. */
  note(message: Message): void {
    if (message.type !== 'appendResponse' || message.rejected) return;
    const follower = this.#followers.get(message.from);
    if (follower === undefined || message.term !== this.#core.term) return;
    const { inFlight } = follower;
    follower.awaitsCommit = message.awaitsCommit === true;
    while (inFlight.length > 0 && inFlight[0]! <= message.index) inFlight.shift();
  }

  clear(): void {
    this.#followers.clear();
    this.#batchEnd = 0;
    this.#batchAt = Number.NEGATIVE_INFINITY;
  }

  #choose(): readonly NodeId[] | undefined {
    const { id, configuration } = this.#core;
    const { voters, outgoing } = configuration!.configuration;
    const known = voters.filter((voter) => this.#followers.has(voter));
    const needed = majority(voters.length) - (voters.includes(id) ? 1 : 0);
    if (outgoing?.length || known.length <= needed) return undefined;
    known.sort((oneId, otherId) => {
      const [one, other] = [this.#followers.get(oneId)!, this.#followers.get(otherId)!];
      return one.inFlight.length - other.inFlight.length || one.sentAt - other.sentAt;
    });
    return known.slice(0, needed);
  }
}
