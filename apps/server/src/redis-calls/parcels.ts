import { type Clock, DleError } from '@dle/common';
import type { Answer, Control, Rpc } from '@dle/net';
import { unavailable } from '../shared/errors.js';

/*
 * Commands and replies can be larger than a frame, and would hold up all other requests of their
 * connection. So members send them as parcels, part by part, and the call names only the parcel.
 */

/** Anything larger travels as a parcel, in parts of this size. */
export const PART_BYTES: number = 4 * 1024 * 1024;
/** The largest command or reply, with room for the lengths of its words. */
const MAX_PARCEL_BYTES = 384 * 1024 * 1024;
/** A parcel is dropped when its member has not asked about it for this time, in milliseconds. */
const IDLE_MS = 60_000;
const REVIEW_MS = 1_000;

const PUT = 'putPart';
const GET = 'getPart';

interface Parcel {
  readonly rpc: Rpc;
  /** The parts that have not been fetched, or the memory for those that arrive. */
  readonly parts: Uint8Array[];
  idleMs: number;
}

/** The parcels that wait at the leader. Each belongs to the connection of one member. */
export class Parcels {
  readonly #clock: Clock;
  readonly #parcels = new Map<number, Parcel>();
  #lastId = 0;
  #hasTimer = false;

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /** Keeps `parts` until the member fetches them, and returns the id of the parcel. */
  offer(rpc: Rpc, parts: readonly Uint8Array[]): number {
    this.#parcels.set(++this.#lastId, { rpc, parts: [...parts], idleMs: 0 });
    if (!this.#hasTimer) this.#reviewLater();
    return this.#lastId;
  }

  /** Returns what a member has sent, and forgets it. @throws DleError `DLE_UNAVAILABLE` */
  take(rpc: Rpc, id: number): Uint8Array {
    const [bytes] = this.#find(rpc, id).parts;
    this.#parcels.delete(id);
    return bytes!;
  }

  /** Answers a request for a part. Undefined for other requests. @throws DleError */
  answer(control: Control, raw: Uint8Array, rpc: Rpc): Answer | undefined {
    if (control.op === GET)
      return { control: {}, raw: this.#nextPart(rpc, Number(control.parcel)) };
    if (control.op !== PUT) return undefined;
    const bytes = checkedSize(control.bytes);
    const parcel = Number(control.parcel ?? this.offer(rpc, [Buffer.allocUnsafeSlow(bytes)]));
    this.#find(rpc, parcel).parts[0]!.set(raw, Number(control.at));
    return { control: { parcel } };
  }

  #nextPart(rpc: Rpc, id: number): Uint8Array[] {
    const { parts } = this.#find(rpc, id);
    const taken: Uint8Array[] = [];
    for (let room = PART_BYTES; room > 0 && parts.length > 0; room -= taken.at(-1)!.length) {
      taken.push(parts[0]!.subarray(0, room));
      if (parts[0]!.length <= room) parts.shift();
      else parts[0] = parts[0]!.subarray(room);
    }
    if (parts.length === 0) this.#parcels.delete(id);
    return taken;
  }

  #find(rpc: Rpc, id: number): Parcel {
    const parcel = this.#parcels.get(id);
    if (parcel?.rpc !== rpc) throw unavailable('the leader has dropped a large call; try again');
    parcel.idleMs = 0;
    return parcel;
  }

  /** Counts reviews and not time, so that a long step of this node drops nothing. */
  #reviewLater(): void {
    this.#hasTimer = true;
    this.#clock.setTimer(() => {
      this.#hasTimer = false;
      for (const [id, parcel] of this.#parcels) {
        parcel.idleMs += REVIEW_MS;
        if (parcel.idleMs > IDLE_MS || parcel.rpc.closedReason) this.#parcels.delete(id);
      }
      if (this.#parcels.size > 0) this.#reviewLater();
    }, REVIEW_MS);
  }
}

/** Sends one request to the leader that has the parcel. */
export type AskLeader = (control: Control, raw?: Uint8Array) => Promise<Answer>;

/** Resolves with the id of the parcel at the leader. */
export async function sendParcel(ask: AskLeader, bytes: Uint8Array): Promise<number> {
  let parcel: unknown;
  for (let at = 0; at < bytes.length; at += PART_BYTES) {
    const control = { op: PUT, parcel, bytes: bytes.length, at };
    ({ parcel } = (await ask(control, bytes.subarray(at, at + PART_BYTES))).control);
  }
  return Number(parcel);
}

export async function fetchParcel(
  ask: AskLeader,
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
