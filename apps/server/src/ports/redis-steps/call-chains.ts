import { type Clock, equalBytes } from '@dle/common';
import type { EarlierCall, SessionCall } from '@dle/protocol';
import { MAX_SLOTS } from '@dle/protocol/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import { OUT_OF_ORDER } from './refusals.js';

/** A link is forgotten after one to two times this many milliseconds. */
const KEPT_MS = 1_000;

/**
 * The leader's record of a call with a slot, which the next call of the connection is chained to.
 */
export class ChainLink {
  readonly call: SessionCall;
  /**
   * The calls of a chain share a `Write.lane`, so they wait behind one that waits for the disk.
   * Undefined for a merged call, which the chains of several clients follow.
   */
  readonly lane: object | undefined;
  #previous: ChainLink | undefined;
  /** The term in which all steps of the call have run, or 0 if no call may follow it. */
  #term = 0;
  #steps = 0;
  #bytes = 0;
  /** The replies of the call, unless its slot stores them all. */
  #unkept: readonly Uint8Array[] | undefined;
  /** Whether the call has a log entry, which then also stores the replies of earlier calls. */
  #hasEntry = false;

  constructor(call: SessionCall, previous: ChainLink | undefined, isGroup = false) {
    this.call = call;
    this.lane = isGroup ? undefined : (previous?.lane ?? call);
    this.#previous = previous;
  }

  /** Checks the chain before each evaluation of the call. @throws DleError `OUT_OF_ORDER` */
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
    // The chain is cut here, because the client's node already has the replies of older calls.
    link.#previous = undefined;
    if (bytes > thresholds.earlierReplyBytes) throw OUT_OF_ORDER;
  }

  /**
   * Returns the earlier calls whose replies the entry of this call must store. Otherwise a retry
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

  /** Lets the next call follow this one. `kept` is the number of replies in its entry, if any. */
  end(term: number, replies: readonly Uint8Array[], kept: number | undefined): void {
    this.#bytes = 0;
    for (const { length } of replies) this.#bytes += length;
    if (this.#bytes > thresholds.earlierReplyBytes) return;
    this.#term = term;
    this.#steps = replies.length;
    this.#unkept = kept === replies.length ? undefined : replies;
    this.#hasEntry = kept !== undefined;
  }

  /** Breaks the chain: no call that is evaluated from now on may follow this call. */
  break(): void {
    this.#term = 0;
  }
}

/**
 * Lets a call of a Redis connection run at the leader before the previous call is committed. The
 * call runs only if all steps of the previous call have run in the same term, so the log never
 * holds the later call without the earlier. A refused call has had no effect, and its node sends it
 * again once the earlier calls have ended.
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
  add(node: number, call: SessionCall, after?: EarlierCall, isGroup?: boolean): ChainLink {
    const link = new ChainLink(call, after && this.#find(node, call.session, after), isGroup);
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
