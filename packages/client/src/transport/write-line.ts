import { type Clock, type DleError, isDleError, type Random } from '@dle/common';
import type { OrderMark } from '@dle/protocol';
import { orderStateIn } from '@dle/protocol/internal';
import { Notifier } from '../base/notifier.js';
import { mayHaveEffect } from './call-errors.js';
import type { NodeConnection } from './node-connection.js';

export interface WriteKind {
  /** Whether a session makes it safe to send the request again. */
  readonly hasSession: boolean;
  /** Whether the request deletes something, which a full disk allows. */
  readonly deletes: boolean;
  /**
   * Whether later writes wait for the answer to this request. The cluster then need not store an
   * outcome that changed nothing, because a retry cannot see the effect of a later write.
   */
  readonly isAlone: boolean;
}

/** The place of one request in the line, through all its attempts. */
export class Place {
  readonly number: number;
  readonly kind: WriteKind;
  /** The sequence number of the newest attempt, or 0 if the leader does not check its order. */
  sequence = 0;
  /**
   * If set, the request must not be retried and fails with this error: it was refused, and a later
   * write may have taken effect.
   */
  overtaken: DleError | undefined;
  /** Wakes the request when it may be sent. It is created when the request first has to wait. */
  turn: Notifier | undefined;

  constructor(number: number, kind: WriteKind) {
    this.number = number;
    this.kind = kind;
  }
}

/**
 * Sends the write requests of a client in order. All requests in flight use one connection, and the
 * leader begins each only after its predecessor (`OrderMark`). After a failure, the line waits
 * until no request is in flight, and then resumes with the oldest request.
 */
export class WriteLine {
  /**
   * The errors of the oldest request, by node. The timeout errors of later requests cite them too.
   */
  failures: Map<NodeConnection, DleError> | undefined;
  /** The number of deletes that wait at the `WriteGate`, behind all requests of the line. */
  comingDeletes = 0;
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
  /** The sequence number of the last attempt that has taken effect, or may have. */
  #effective = 0;

  constructor(components: { readonly clock: Clock; readonly random: Random }) {
    this.#clock = components.clock;
    this.#random = components.random;
  }

  get isEmpty(): boolean {
    return this.#inFlight === 0 && this.#waiting.length === 0;
  }

  /** Adds a request at the end of the line. It must end with `leave` or with `succeeded`. */
  join(kind: WriteKind): Place {
    const place = new Place(++this.#places, kind);
    this.#waiting.push(place);
    return place;
  }

  /**
   * Whether the request may be sent now on `connection`, by default that of the requests in flight.
   */
  hasTurn(place: Place, connection: NodeConnection | undefined = this.#connection): boolean {
    if (this.#waiting[0] !== place) return false;
    return this.#inFlight === 0 || (!this.#isBlocked && connection === this.#connection);
  }

  /** Notifies when `hasTurn` may have changed. */
  turnOf(place: Place): Notifier {
    place.turn ??= new Notifier(this.#clock);
    return place.turn;
  }

  /** Notes an attempt. Returns its mark, or undefined if the node's welcome has no `era`. */
  send(place: Place, connection: NodeConnection, era: number | undefined): OrderMark | undefined {
    const { hasSession, isAlone } = place.kind;
    const isFirst = this.#inFlight++ === 0;
    // After a failure, the oldest request is retried alone before all others follow.
    this.#isBlocked = isAlone || (isFirst && this.#hasFailed);
    if (isFirst) this.#hasFailed = false;
    this.#connection = connection;
    this.#waiting.shift();
    this.#wake();
    place.sequence = 0;
    if (era === undefined) return undefined;
    this.#era ||= era;
    this.#writer ??= (this.#random.nextUint32() >>> 11) * 2 ** 32 + this.#random.nextUint32();
    const sequence = ++this.#sequence;
    if (this.#era > 0) place.sequence = sequence;
    const keepsOutcomes = hasSession && !isAlone;
    return { writer: this.#writer, era: this.#era, sequence, isFirst, keepsOutcomes };
  }

  /**
   * Records an answer. If `isUnfinished`, a part of the request will be resent from the same place.
   */
  succeeded(place: Place, isUnfinished: boolean): void {
    this.failures = undefined;
    this.#effective = Math.max(this.#effective, place.sequence);
    if (isUnfinished) this.#putBack(place, true);
    this.#landed();
  }

  /** Records a failed attempt, and puts the request back at its place in the line. */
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

  /**
   * Whether retrying a write that failed on a full disk would hold up later deletes that free
   * space.
   */
  blocksDeletes({ number }: Place, error: DleError): boolean {
    if (!isDiskFull(error)) return false;
    return (
      this.comingDeletes > 0 || this.#waiting.some((one) => one.number > number && one.kind.deletes)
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
