import { type Clock, DleError, type Random } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import type { Answer, Control, Rpc } from '@dle/net';
import { unavailable } from '../shared/errors.js';
import { thresholds } from '../shared/thresholds.js';

/*
 * Chunked transfer between members. Commands and replies can be larger than a frame, and would hold
 * up all other requests on their connection. So members send them in chunks, and the call carries
 * only the id of the transfer. On the wire, a transfer is a `parcel` and a chunk is a `part`.
 *
 * Two rules keep an id from naming the transfer of another call: a member uses one connection for
 * all requests of a call, and the ids of one node are invalid at any other node. Older releases
 * follow neither rule, so each rule has to suffice alone.
 */

/** The largest command or reply, with room for the lengths of its words. */
const MAX_PARCEL_BYTES = 384 * 1024 * 1024;
/** A transfer is dropped when its member has not asked about it for this time, in milliseconds. */
const IDLE_MS = 60_000;
const REVIEW_MS = 1_000;
/** Ids are random numbers from here to 2^53. Older releases count from 1. */
const FIRST_ID = 2 ** 52;

const PUT = 'putPart';
const GET = 'getPart';

export interface ParcelsComponents {
  readonly clock: Clock;
  readonly random: Random;
  /** The term of this node, if it takes part in the cluster. */
  readonly term: () => number | undefined;
}

interface Held {
  readonly rpc: Rpc;
  idleMs: number;
}

/** Commands that are being received. They can run only in the term of their first chunk. */
interface Incoming extends Held {
  readonly term: number | undefined;
  readonly bytes: Uint8Array;
  received: number;
}

/** Replies that wait to be fetched. They outlive a change of leader, so the member can finish. */
interface Outgoing extends Held {
  /** The bytes that the member has not fetched yet. */
  readonly parts: Uint8Array[];
}

/** The chunked transfers in progress at the leader. Each belongs to one member's connection. */
export class Parcels {
  readonly #components: ParcelsComponents;
  readonly #incoming = new Map<number, Incoming>();
  readonly #outgoing = new Map<number, Outgoing>();
  #hasTimer = false;

  constructor(components: ParcelsComponents) {
    this.#components = components;
  }

  /** Keeps replies until the member fetches them, and returns the id of the transfer. */
  offer(rpc: Rpc, parts: readonly Uint8Array[]): number {
    return this.#add(this.#outgoing, { rpc, parts: [...parts], idleMs: 0 });
  }

  /** Returns what a member has sent, and forgets it. @throws DleError `DLE_UNAVAILABLE` */
  take(rpc: Rpc, id: number): Uint8Array {
    const { term, bytes, received } = find(this.#incoming, rpc, id);
    this.#incoming.delete(id);
    if (term !== this.#components.term() || received < bytes.length) throw dropped();
    return bytes;
  }

  /** Answers a request to put or get a chunk. Undefined for other requests. @throws DleError */
  answer(control: Control, raw: Uint8Array, rpc: Rpc): Answer | undefined {
    if (control.op === PUT) return { control: { parcel: this.#addPart(rpc, control, raw) } };
    if (control.op !== GET) return undefined;
    return { control: {}, raw: this.#nextPart(rpc, Number(control.parcel)) };
  }

  #add<Parcel extends Held>(parcels: Map<number, Parcel>, parcel: Parcel): number {
    const { random } = this.#components;
    const id = FIRST_ID + (random.nextUint32() >>> 12) * 2 ** 32 + random.nextUint32();
    parcels.set(id, parcel);
    if (!this.#hasTimer) this.#reviewLater();
    return id;
  }

  #addPart(rpc: Rpc, control: Control, part: Uint8Array): number {
    const id = Number(control.parcel ?? this.#expect(rpc, checkedSize(control.bytes)));
    const parcel = find(this.#incoming, rpc, id);
    const { bytes, received } = parcel;
    if (control.at !== received || received + part.length > bytes.length) throw dropped();
    bytes.set(part, received);
    parcel.received += part.length;
    return id;
  }

  #expect(rpc: Rpc, size: number): number {
    const most = memoryScale.ofBuffers(MAX_PARCEL_BYTES);
    if (size > most) {
      const message = `the call has ${size} bytes, and the leader takes ${most}`;
      throw new DleError(
        'DLE_LIMIT',
        message + memoryScale.advice(most, MAX_PARCEL_BYTES, size, 'The leader'),
      );
    }
    const [term, bytes] = [this.#components.term(), Buffer.allocUnsafeSlow(size)];
    return this.#add(this.#incoming, { rpc, term, bytes, received: 0, idleMs: 0 });
  }

  #nextPart(rpc: Rpc, id: number): Uint8Array[] {
    const { parts } = find(this.#outgoing, rpc, id);
    const taken: Uint8Array[] = [];
    let room = thresholds.parcelPartBytes;
    for (; room > 0 && parts.length > 0; room -= taken.at(-1)!.length) {
      taken.push(parts[0]!.subarray(0, room));
      if (parts[0]!.length <= room) parts.shift();
      else parts[0] = parts[0]!.subarray(room);
    }
    if (parts.length === 0) this.#outgoing.delete(id);
    return taken;
  }

  /**
   * Schedules the removal of abandoned transfers. Idle time is counted in reviews and not by the
   * clock, so that a long step of this node drops no transfer.
   */
  #reviewLater(): void {
    this.#hasTimer = true;
    this.#components.clock.setTimer(() => {
      this.#hasTimer = false;
      const isAbandoned = (parcel: Held): boolean => {
        parcel.idleMs += REVIEW_MS;
        return parcel.idleMs > IDLE_MS || parcel.rpc.closedReason !== undefined;
      };
      const term = this.#components.term();
      for (const [id, parcel] of this.#incoming) {
        if (isAbandoned(parcel) || parcel.term !== term) this.#incoming.delete(id);
      }
      for (const [id, parcel] of this.#outgoing) if (isAbandoned(parcel)) this.#outgoing.delete(id);
      if (this.#incoming.size + this.#outgoing.size > 0) this.#reviewLater();
    }, REVIEW_MS);
  }
}

function find<Parcel extends Held>(parcels: Map<number, Parcel>, rpc: Rpc, id: number): Parcel {
  const parcel = parcels.get(id);
  if (parcel?.rpc !== rpc) throw dropped();
  parcel.idleMs = 0;
  return parcel;
}

function dropped(): DleError {
  return unavailable('the leader has dropped a large call; try again');
}

/** Sends one request on the connection to which the transfer belongs. */
export type AskHolder = (control: Control, raw?: Uint8Array) => Promise<Answer>;

/** Sends `bytes` to the leader in chunks, and resolves with the id of the transfer. */
export async function sendParcel(ask: AskHolder, bytes: Uint8Array): Promise<number> {
  const { parcelPartBytes } = thresholds;
  let parcel: unknown;
  for (let at = 0; at < bytes.length; at += parcelPartBytes) {
    const control = { op: PUT, parcel, bytes: bytes.length, at };
    ({ parcel } = (await ask(control, bytes.subarray(at, at + parcelPartBytes))).control);
  }
  return Number(parcel);
}

export async function fetchParcel(
  ask: AskHolder,
  { id, bytes }: { readonly id: number; readonly bytes: number },
): Promise<Uint8Array> {
  const whole = Buffer.allocUnsafeSlow(checkedSize(bytes));
  for (let at = 0; at < bytes; ) {
    const part = (await ask({ op: GET, parcel: id })).raw as Uint8Array;
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

function checkedSize(bytes: unknown): number {
  if (typeof bytes === 'number' && bytes >= 0 && bytes <= MAX_PARCEL_BYTES) return bytes;
  throw new DleError('DLE_INVALID_ARGUMENT', `a member has announced a parcel of ${bytes} bytes`);
}
