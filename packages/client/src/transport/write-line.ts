import { type Clock, type DleError, isDleError, type Random } from '@dle/common';
import { type OrderMark, orderStateIn } from '@dle/protocol';
import { Notifier } from '../base/notifier.js';
import { mayHaveEffect } from './call-errors.js';
import type { NodeConnection } from './node-connection.js';

export interface WriteKind {
  /** Whether a session makes it safe to send the request again. */
  readonly hasSession: boolean;
  /** Whether the request deletes something, which a full disk allows. */
  readonly deletes: boolean;
  /**
   * Whether later writes wait for its answer. The cluster then need not store an outcome without a
   * change: a retry meets no later write.
   */
  readonly isAlone: boolean;
}

export const PLAIN_PUT: WriteKind = { hasSession: false, deletes: false, isAlone: false };
export const PLAIN_DELETE: WriteKind = { ...PLAIN_PUT, deletes: true };

/** The place of one request in the line, through all its attempts. */
export class Place {
  readonly number: number;
  readonly kind: WriteKind;
  /** Of the newest attempt. 0 if the leader does not check its order. */
  sequence = 0;
  /** Why it must not be sent again: it was refused, and a later write may have taken effect. */
  overtaken: DleError | undefined;
  /** Set once the request has had to wait. */
  turn: Notifier | undefined;

  constructor(number: number, kind: WriteKind) {
    this.number = number;
    this.kind = kind;
  }
}

/**
 * Sends the write requests of a client in their order. Those in flight use one connection, and the
 * leader begins each only after the one before it (`OrderMark`). After a failure, the line waits
 * for all of them, and then begins again with the oldest request.
 */
export class WriteLine {
  /** Why the oldest request does not get on. The timeouts of those behind it name that too. */
  failures: Map<NodeConnection, DleError> | undefined;
  readonly #clock: Clock;
  readonly #random: Random;
  /** The requests that are not in flight, the oldest first. */
  readonly #waiting: Place[] = [];
  /** The requests that were refused since the line last had none in flight. */
  readonly #refused: { readonly place: Place; readonly error: DleError }[] = [];
  #places = 0;
  #inFlight = 0;
  #connection: NodeConnection | undefined;
  /** Whether further requests wait until none is in flight. */
  #isBlocked = false;
  #hasFailed = false;
  #writer: number | undefined;
  #era = 0;
  #sequence = 0;
  /** The last attempt that has taken effect, or may have. */
  #effective = 0;

  constructor(components: { readonly clock: Clock; readonly random: Random }) {
    this.#clock = components.clock;
    this.#random = components.random;
  }

  get isEmpty(): boolean {
    return this.#inFlight === 0 && this.#waiting.length === 0;
  }

  /** Returns the last place. Its request must end with `leave`, or with `succeeded`. */
  join(kind: WriteKind): Place {
    const place = new Place(++this.#places, kind);
    this.#waiting.push(place);
    return place;
  }

  /** Whether the request may be sent now. Default `connection`: that of the others. */
  hasTurn(place: Place, connection: NodeConnection | undefined = this.#connection): boolean {
    if (this.#waiting[0] !== place) return false;
    return this.#inFlight === 0 || (!this.#isBlocked && connection === this.#connection);
  }

  /** Notifies when `hasTurn` may have changed. */
  turnOf(place: Place): Notifier {
    place.turn ??= new Notifier(this.#clock);
    return place.turn;
  }

  /** Notes an attempt. Returns its mark, or undefined for a node of an earlier release. */
  send(place: Place, connection: NodeConnection): OrderMark | undefined {
    const { hasSession, isAlone } = place.kind;
    const isFirst = this.#inFlight++ === 0;
    // After a failure, one request tries the way before all others are sent again.
    this.#isBlocked = isAlone || (isFirst && this.#hasFailed);
    if (isFirst) this.#hasFailed = false;
    this.#connection = connection;
    this.#waiting.shift();
    this.#wake();
    place.sequence = 0;
    const era = connection.rpc?.welcome.era;
    if (era === undefined) return undefined;
    this.#era ||= era;
    this.#writer ??= (this.#random.nextUint32() >>> 11) * 2 ** 32 + this.#random.nextUint32();
    const sequence = ++this.#sequence;
    if (this.#era > 0) place.sequence = sequence;
    const keepsOutcomes = hasSession && !isAlone;
    return { writer: this.#writer, era: this.#era, sequence, isFirst, keepsOutcomes };
  }

  /** `isUnfinished`: a part of the request will be sent again, and keeps the place. */
  succeeded(place: Place, isUnfinished: boolean): void {
    this.failures = undefined;
    this.#effective = Math.max(this.#effective, place.sequence);
    if (isUnfinished) this.#putBack(place, true);
    this.#landed();
  }

  /** The request waits at its place again. */
  failed(place: Place, error: DleError): void {
    const known = orderStateIn(error);
    if (known !== undefined) {
      this.#era = known.era;
      this.#sequence = Math.max(this.#sequence, known.sequence);
    } else if (mayHaveEffect(error)) {
      this.#effective = Math.max(this.#effective, place.sequence);
    } else if (place.sequence > 0 && (!place.kind.hasSession || isDiskFull(error))) {
      this.#refused.push({ place, error });
    }
    this.#putBack(place, !isDleError(error, 'DLE_ABORTED'));
    this.#landed();
  }

  /** Whether a write that has failed with `error` would keep deletes from making room. */
  blocksDeletes({ number }: Place, error: DleError): boolean {
    return (
      isDiskFull(error) && this.#waiting.some((one) => one.number > number && one.kind.deletes)
    );
  }

  /** Gives up the place of a request that is not in flight. Idempotent. */
  leave(place: Place): void {
    const at = this.#waiting.indexOf(place);
    if (at >= 0) this.#waiting.splice(at, 1);
    if (at === 0) this.#wake();
  }

  #putBack(place: Place, isFailure: boolean): void {
    const at = this.#waiting.findIndex(({ number }) => number > place.number);
    this.#waiting.splice(at < 0 ? this.#waiting.length : at, 0, place);
    this.#hasFailed ||= isFailure;
    this.#isBlocked ||= isFailure;
  }

  #landed(): void {
    if (--this.#inFlight > 0) return;
    if (this.#refused.length > 0) {
      for (const { place, error } of this.#refused.splice(0)) {
        if (place.sequence < this.#effective) place.overtaken = error;
      }
    }
    this.#wake();
  }

  #wake(): void {
    this.#waiting[0]?.turn?.notify();
  }
}

function isDiskFull({ code }: DleError): boolean {
  return code === 'DLE_DISK_FULL';
}
