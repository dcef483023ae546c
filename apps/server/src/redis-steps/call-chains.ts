import { type Clock, type DleError, equalBytes } from '@dle/common';
import { type EarlierCall, MAX_SLOTS, type SessionCall } from '@dle/protocol';
import { unavailable } from '../shared/errors.js';
import { thresholds } from '../shared/thresholds.js';

/** A link that no call has named for so many milliseconds, or twice as many, is forgotten. */
const KEPT_MS = 1_000;

export const OUT_OF_ORDER: DleError = unavailable(
  'the commands in front of these have not all run; try again',
);

/** What the leader knows of a call with a slot, for the calls that its connection sends behind it. */
export class ChainLink {
  readonly call: SessionCall;
  #previous: ChainLink | undefined;
  /** The term in which all its steps have run. 0 if no call may follow it. */
  #term = 0;
  #steps = 0;
  #bytes = 0;
  /** Its replies, unless its slot has them all. */
  #unkept: readonly Uint8Array[] | undefined;
  /** Whether it has an entry, which has the replies of the calls in front of it. */
  #hasEntry = false;

  constructor(call: SessionCall, previous: ChainLink | undefined) {
    this.call = call;
    this.#previous = previous;
  }

  /** To be called before each evaluation. @throws DleError `OUT_OF_ORDER` */
  begin(after: EarlierCall | undefined, term: number): void {
    this.break();
    if (after === undefined) return;
    const previous = this.#previous;
    if (previous === undefined || previous.#term !== term || previous.#steps !== after.steps) {
      throw OUT_OF_ORDER;
    }
    let bytes = 0;
    let link = previous;
    for (let left = after.open; ; link = link.#previous!) {
      bytes += link.#bytes;
      if (--left <= 0 || link.#previous === undefined) break;
    }
    // The node has the replies of all calls before that one.
    link.#previous = undefined;
    if (bytes > thresholds.earlierReplyBytes) throw OUT_OF_ORDER;
  }

  /**
   * Returns the calls in front of it whose replies its entry has to store. Without these, a retry
   * would run their steps again, and they would see the changes of this call.
   */
  unkeptCalls(): readonly {
    readonly call: SessionCall;
    readonly replies: readonly Uint8Array[];
  }[] {
    const calls = [];
    for (let link = this.#previous; link !== undefined; link = link.#previous) {
      if (link.#unkept !== undefined) calls.push({ call: link.call, replies: link.#unkept });
      if (link.#hasEntry) break;
    }
    return calls;
  }

  /** Lets a call follow this one. `kept`: how many replies its entry has, if there is one. */
  end(term: number, replies: readonly Uint8Array[], kept: number | undefined): void {
    this.#bytes = 0;
    for (const { length } of replies) this.#bytes += length;
    if (this.#bytes > thresholds.earlierReplyBytes) return;
    this.#term = term;
    this.#steps = replies.length;
    this.#unkept = kept === replies.length ? undefined : replies;
    this.#hasEntry = kept !== undefined;
  }

  /** No call that is evaluated from now on may follow this one. */
  break(): void {
    this.#term = 0;
  }
}

/**
 * Lets a call of a Redis connection run while the one in front of it is not committed yet. It runs
 * only if all steps of that one have run in the same term, so the log never has it without them.
 * A call that is refused has had no effect, and its node sends it again in its turn.
 */
export class CallChains {
  readonly #clock: Clock;
  /** The newest link of each slot of each node. */
  #links = new Map<number, ChainLink>();
  #olderLinks = new Map<number, ChainLink>();
  #isSweeping = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** To be called when a first attempt arrives. `node` is 0 for the leader itself. */
  add(node: number, call: SessionCall, after: EarlierCall | undefined): ChainLink {
    const link = new ChainLink(call, after && this.#find(node, call.session, after));
    this.#links.set(node * MAX_SLOTS + call.slot, link);
    if (!this.#isSweeping) this.#sweepLater();
    return link;
  }

  #find(node: number, session: Uint8Array, { slot, sequence }: EarlierCall): ChainLink | undefined {
    const place = node * MAX_SLOTS + slot;
    const link = this.#links.get(place) ?? this.#olderLinks.get(place);
    const isNamed = link?.call.sequence === sequence && equalBytes(link.call.session, session);
    return isNamed ? link : undefined;
  }

  #sweepLater(): void {
    this.#isSweeping = true;
    this.#clock.setTimer(() => {
      this.#olderLinks = this.#links;
      this.#links = new Map();
      this.#isSweeping = false;
      if (this.#olderLinks.size > 0) this.#sweepLater();
    }, KEPT_MS);
  }
}
