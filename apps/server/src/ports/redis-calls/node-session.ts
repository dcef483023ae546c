import { type Clock, DleError, type Random } from '@dle/common';
import type { SessionCall } from '@dle/protocol';
import { MAX_SLOTS } from '@dle/protocol/internal';
import type { Caller } from '../../state/access/access.js';
import type { CallRouter } from './call-router.js';

/** The time to live of a session of a node, in milliseconds. Nothing keeps it alive. */
export const SESSION_TTL_MS = 120_000;
/** New calls use a session for this time. The rest of its life is for their retries. */
const USED_MS = 60_000;

export interface NodeSessionComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly commands: Pick<CallRouter, 'leader'>;
}

/** Called with a call in a free slot, or with the reason why no session could be opened. */
type Taker = (call: SessionCall | DleError) => void;

/**
 * The session through whose slots the commands of the Redis clients of this node run exactly once.
 * It is opened by the first write, and replaced by the first one after a minute.
 */
export class NodeSession {
  readonly #components: NodeSessionComponents;
  #id: Uint8Array | undefined;
  #usedUntil = 0;
  /** The free slots. The most recently freed slot is reused first, so the store holds few slots. */
  #free: number[] = [];
  #unused = 0;
  #sequence = 0;
  readonly #waiting = new Set<{ readonly caller: Caller; readonly take: Taker }>();
  #isOpening = false;

  constructor(components: NodeSessionComponents) {
    this.#components = components;
  }

  /** Calls `take` when a slot is free. `now`: the time of the clock. */
  take(caller: Caller, now: number, take: Taker): void {
    if (now > this.#usedUntil) this.#id = undefined;
    if (this.#waiting.size === 0 && this.#hasFreeSlot) {
      take(this.#nextCall());
      return;
    }
    this.#waiting.add({ caller, take });
    this.#serve();
  }

  /** Returns a call in the session of `earlier`, if that has a free slot now. */
  takeBehind({ session }: SessionCall): SessionCall | undefined {
    const isFree = session === this.#id && this.#waiting.size === 0;
    // Calls that are sent ahead may use only half of the slots. The rest is for the oldest calls.
    const isUsual = this.#unused - this.#free.length < MAX_SLOTS / 2;
    return isFree && isUsual ? this.#nextCall() : undefined;
  }

  /** Frees the slot of a call. `hasEnded`: the cluster does not know its session any more. */
  release({ session, slot }: SessionCall, hasEnded: boolean = false): void {
    if (session !== this.#id) return;
    if (hasEnded) this.#id = undefined;
    else this.#free.push(slot);
    if (this.#waiting.size > 0) this.#serve();
  }

  get #hasFreeSlot(): boolean {
    return this.#id !== undefined && (this.#free.length > 0 || this.#unused < MAX_SLOTS);
  }

  #nextCall(): SessionCall {
    const slot = this.#free.pop() ?? this.#unused++;
    // `random` tells apart processes that share a session. A node never shares its session.
    return { session: this.#id!, slot, sequence: ++this.#sequence, random: 0 };
  }

  #serve(): void {
    for (const waiter of this.#waiting) {
      if (!this.#hasFreeSlot) {
        if (this.#id === undefined && !this.#isOpening) void this.#open(waiter.caller);
        return;
      }
      this.#waiting.delete(waiter);
      waiter.take(this.#nextCall());
    }
  }

  /** Any valid token may open a session. */
  async #open(caller: Caller): Promise<void> {
    const { clock, random, commands } = this.#components;
    const askedAt = clock.now();
    this.#isOpening = true;
    try {
      this.#id = await commands.leader.openSession(SESSION_TTL_MS, random.nextUint32(), caller);
      [this.#usedUntil, this.#free, this.#unused] = [askedAt + USED_MS, [], 0];
    } catch (thrown) {
      const error = DleError.from(thrown);
      const isOwn = error.code === 'DLE_UNAUTHENTICATED';
      for (const waiter of [...this.#waiting]) {
        if (isOwn && waiter.caller !== caller) continue;
        this.#waiting.delete(waiter);
        waiter.take(error);
      }
    }
    this.#isOpening = false;
    this.#serve();
  }
}
