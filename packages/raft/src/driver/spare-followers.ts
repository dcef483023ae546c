import { majority } from '../core/quorum.js';
import type { RaftCore } from '../core/raft-core.js';
import type { Message, NodeId } from '../core/types.js';

/** A follower that has asked for a read index is not a spare for this many milliseconds. */
const READER_MS = 1_000;

/**
 * The highest index or round that a follower has confirmed. `place` orders the answers by arrival.
 */
interface Answer {
  number: number;
  place: number;
}

interface Follower {
  /** The follower's progress in entries (`index`), and in heartbeat rounds for reads (`round`). */
  readonly index: Answer;
  readonly round: Answer;
  readAt: number;
}

/**
 * Finds the spare followers: those that the quorum does not need, because enough others answer
 * sooner. A busy leader sends to spares less often. A spare stops being one when it overtakes a
 * needed follower.
 */
export class SpareFollowers {
  readonly #core: Pick<RaftCore, 'id' | 'term' | 'configuration'>;
  readonly #followers = new Map<NodeId, Follower>();
  #places = 0;

  constructor(core: Pick<RaftCore, 'id' | 'term' | 'configuration'>) {
    this.#core = core;
  }

  /** Records the progress that a message shows. Call it for each message that a leader receives. */
  note(message: Message, now: number): void {
    if (message.term !== this.#core.term) return;
    if (message.type === 'appendResponse') {
      if (!message.rejected) this.#raise(this.#followerOf(message.from).index, message.index);
    } else if (message.type === 'heartbeatResponse') {
      this.#raise(this.#followerOf(message.from).round, message.round);
    } else if (message.type === 'readIndexRequest') this.#followerOf(message.from).readAt = now;
  }

  has(id: NodeId, kind: 'index' | 'round', now: number): boolean {
    const own = this.#followers.get(id);
    const { voters, outgoing } = this.#core.configuration!.configuration;
    if (own === undefined || this.isReader(id, now) || outgoing?.length) return false;
    let ahead = 0;
    for (const voter of voters) {
      const other = this.#followers.get(voter);
      if (voter === this.#core.id || (other && isAhead(other[kind], own[kind]))) ahead++;
    }
    return ahead >= majority(voters.length) && voters.includes(id);
  }

  /**
   * Whether the follower has recently asked for a read index. Its reads may then wait for entries,
   * so none should be held back.
   */
  isReader(id: NodeId, now: number): boolean {
    return now - (this.#followers.get(id)?.readAt ?? Number.NEGATIVE_INFINITY) < READER_MS;
  }

  clear(): void {
    this.#followers.clear();
  }

  #raise(answer: Answer, number: number): void {
    if (number <= answer.number) return;
    answer.number = number;
    answer.place = ++this.#places;
  }

  #followerOf(id: NodeId): Follower {
    let follower = this.#followers.get(id);
    if (follower === undefined) {
      const readAt = Number.NEGATIVE_INFINITY;
      follower = { index: { number: 0, place: 0 }, round: { number: 0, place: 0 }, readAt };
      this.#followers.set(id, follower);
    }
    return follower;
  }
}

function isAhead(one: Answer, other: Answer): boolean {
  return one.number === other.number ? one.place < other.place : one.number > other.number;
}
