import { type Clock, DleError, type Random } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import type { Answer, Control, Rpc } from '@dle/net';
import { rawLength } from '@dle/net/internal';
import { unavailable } from '../../base/shared/errors.js';
import { thresholds } from '../../base/shared/thresholds.js';

/*
 * Chunked transfer between members. Commands and replies can be larger than a frame, and would hold
 * up all other requests on their connection. So members send them in chunks, and the call carries
 * only the id of the transfer. On the wire, a transfer is a `parcel` and a chunk is a `part`.
 *
 * Two rules keep an id from naming the transfer of another call: a member uses one connection for
 * all requests of a call, and the ids of one node are invalid at any other node.
 */

/** The largest command or reply, with room for the lengths of its words. */
const MAX_TRANSFER_BYTES = 384 * 1024 * 1024;
/** A transfer is dropped when its member has not asked about it for this time, in milliseconds. */
const IDLE_MS = 60_000;
const REVIEW_MS = 1_000;
/** Ids are random numbers from here to 2^53. */
const FIRST_ID = 2 ** 52;

const PUT = 'putPart';
const GET = 'getPart';

export interface ChunkedTransfersComponents {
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
  readonly pending: Uint8Array[];
}

/** The chunked transfers in progress at the leader. Each belongs to one member's connection. */
export class ChunkedTransfers {
  readonly #components: ChunkedTransfersComponents;
  readonly #incoming = new Map<number, Incoming>();
  readonly #outgoing = new Map<number, Outgoing>();
  #hasTimer = false;

  constructor(components: ChunkedTransfersComponents) {
    this.#components = components;
  }

  /** Keeps replies until the member fetches them, and returns the id of the transfer. */
  offer(rpc: Rpc, replies: readonly Uint8Array[]): number {
    return this.#add(this.#outgoing, { rpc, pending: [...replies], idleMs: 0 });
  }

  /**
   * Refuses large replies for a member that has not fetched or received enough of its earlier ones.
   *
   * @throws DleError `DLE_OVERLOADED`
   */
  checkRoom(rpc: Rpc, replyBytes: number): void {
    if (replyBytes < thresholds.largeWriteBytes) return;
    let waiting = rpc.bufferedBytes;
    for (const held of this.#outgoing.values())
      if (held.rpc === rpc) waiting += rawLength(held.pending);
    if (waiting < thresholds.unansweredBytes) return;
    const message = `the leader still holds ${waiting} bytes of replies for this node; try again`;
    throw new DleError('DLE_OVERLOADED', message, { retryable: true, effect: 'none' });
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
    if (control.op === PUT) return { control: { parcel: this.#addChunk(rpc, control, raw) } };
    if (control.op !== GET) return undefined;
    return { control: {}, raw: this.#nextChunk(rpc, Number(control.parcel)) };
  }

  #add<Transfer extends Held>(transfers: Map<number, Transfer>, transfer: Transfer): number {
    const { random } = this.#components;
    const id = FIRST_ID + (random.nextUint32() >>> 12) * 2 ** 32 + random.nextUint32();
    transfers.set(id, transfer);
    if (!this.#hasTimer) this.#reviewLater();
    return id;
  }

  #addChunk(rpc: Rpc, control: Control, chunk: Uint8Array): number {
    const id = Number(control.parcel ?? this.#expect(rpc, checkedSize(control.bytes)));
    const transfer = find(this.#incoming, rpc, id);
    const { bytes, received } = transfer;
    if (control.at !== received || received + chunk.length > bytes.length) throw dropped();
    bytes.set(chunk, received);
    transfer.received += chunk.length;
    return id;
  }

  #expect(rpc: Rpc, size: number): number {
    const most = memoryScale.ofBuffers(MAX_TRANSFER_BYTES);
    if (size > most) {
      const message = `the call has ${size} bytes, and the leader takes ${most}`;
      throw new DleError(
        'DLE_LIMIT',
        message + memoryScale.advice(most, MAX_TRANSFER_BYTES, size, 'The leader'),
      );
    }
    const [term, bytes] = [this.#components.term(), Buffer.allocUnsafeSlow(size)];
    return this.#add(this.#incoming, { rpc, term, bytes, received: 0, idleMs: 0 });
  }

  #nextChunk(rpc: Rpc, id: number): Uint8Array[] {
    const { pending } = find(this.#outgoing, rpc, id);
    const taken: Uint8Array[] = [];
    let room = thresholds.transferChunkBytes;
    for (; room > 0 && pending.length > 0; room -= taken.at(-1)!.length) {
      taken.push(pending[0]!.subarray(0, room));
      if (pending[0]!.length <= room) pending.shift();
      else pending[0] = pending[0]!.subarray(room);
    }
    if (pending.length === 0) this.#outgoing.delete(id);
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
      const isAbandoned = (transfer: Held): boolean => {
        transfer.idleMs += REVIEW_MS;
        return transfer.idleMs > IDLE_MS || transfer.rpc.closedReason !== undefined;
      };
      const term = this.#components.term();
      for (const [id, transfer] of this.#incoming) {
        if (isAbandoned(transfer) || transfer.term !== term) this.#incoming.delete(id);
      }
      for (const [id, held] of this.#outgoing) if (isAbandoned(held)) this.#outgoing.delete(id);
      if (this.#incoming.size + this.#outgoing.size > 0) this.#reviewLater();
    }, REVIEW_MS);
  }
}

function find<Transfer extends Held>(
  transfers: Map<number, Transfer>,
  rpc: Rpc,
  id: number,
): Transfer {
  const transfer = transfers.get(id);
  if (transfer?.rpc !== rpc) throw dropped();
  transfer.idleMs = 0;
  return transfer;
}

function dropped(): DleError {
  return unavailable('the leader has dropped a large call; try again');
}

/** Sends one request on the connection to which the transfer belongs. */
export type AskHolder = (control: Control, raw?: Uint8Array) => Promise<Answer>;

/** Sends `bytes` to the leader in chunks, and resolves with the id of the transfer. */
export async function sendInChunks(ask: AskHolder, bytes: Uint8Array): Promise<number> {
  const { transferChunkBytes } = thresholds;
  let id: unknown;
  for (let at = 0; at < bytes.length; at += transferChunkBytes) {
    const control = { op: PUT, parcel: id, bytes: bytes.length, at };
    id = (await ask(control, bytes.subarray(at, at + transferChunkBytes))).control.parcel;
  }
  return Number(id);
}

export async function fetchInChunks(
  ask: AskHolder,
  { id, bytes }: { readonly id: number; readonly bytes: number },
): Promise<Uint8Array> {
  const whole = Buffer.allocUnsafeSlow(checkedSize(bytes));
  for (let at = 0; at < bytes;) {
    const chunk = (await ask({ op: GET, parcel: id })).raw as Uint8Array;
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}

function checkedSize(bytes: unknown): number {
  if (typeof bytes === 'number' && bytes >= 0 && bytes <= MAX_TRANSFER_BYTES) return bytes;
  throw new DleError('DLE_INVALID_ARGUMENT', `a member has announced a transfer of ${bytes} bytes`);
}
