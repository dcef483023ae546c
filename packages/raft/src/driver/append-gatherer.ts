import type { AppendRequest, NodeId } from '../core/types.js';

/** A request of this size is worth a message of its own, in bytes. */
const ENOUGH_BYTES = 16 * 1024;

interface GathererComponents {
  readonly sender: { send(request: AppendRequest): void };
  /** Whether this node still leads in the term of the request and has its entries in the log. */
  readonly isCurrent: (request: AppendRequest) => boolean;
}

interface Gathered {
  readonly request: AppendRequest;
  readonly bytes: number;
}

/**
 * Joins the append requests that arise while the leader flushes. Their entries wait for its next
 * flush anyway, so the followers get them as one request when that flush begins. To the core, this
 * is a delay in the network.
 */
export class AppendGatherer {
  readonly #components: GathererComponents;
  readonly #maxBytes: number;
  readonly #held = new Map<NodeId, Gathered>();

  constructor(components: GathererComponents, maxAppendBytes: number) {
    this.#components = components;
    this.#maxBytes = Math.min(ENOUGH_BYTES, maxAppendBytes);
  }

  /** Keeps a request until `release`. `bytes`: the size of its entries, or more. */
  hold(request: AppendRequest, bytes: number): void {
    const held = this.#held.get(request.to);
    const canJoin =
      held?.request.term === request.term &&
      held.request.lastIndex === request.previousIndex &&
      held.bytes + bytes <= this.#maxBytes;
    if (canJoin) {
      const { previousIndex, previousTerm } = held.request;
      const joined = { ...request, previousIndex, previousTerm };
      this.#held.set(request.to, { request: joined, bytes: held.bytes + bytes });
    } else if (bytes >= this.#maxBytes) this.send(request);
    else {
      this.#releaseTo(request.to);
      this.#held.set(request.to, { request, bytes });
    }
  }

  /** Sends a request now, after the one that is held for the same follower. */
  send(request: AppendRequest): void {
    this.#releaseTo(request.to);
    this.#components.sender.send(request);
  }

  /** Sends all held requests. Returns whether there were any. */
  release(): boolean {
    if (this.#held.size === 0) return false;
    for (const to of this.#held.keys()) this.#releaseTo(to);
    return true;
  }

  #releaseTo(to: NodeId): void {
    const held = this.#held.get(to);
    if (held === undefined) return;
    this.#held.delete(to);
    const { sender, isCurrent } = this.#components;
    if (isCurrent(held.request)) sender.send(held.request);
  }
}
