import { DleError } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { ReplyRest } from '../../backend.js';
import type { PortClient } from '../client.js';
import { CLIENT_LEFT } from '../dropped.js';
import { type FlowControl, MAX_UNSENT_BYTES } from './flow-control.js';
import type { Output } from './output.js';
import type { PortSocket } from './port-socket.js';

/** A subscriber that reads too slowly loses its connection, as in Redis. */
const MAX_UNSENT_MESSAGES = 32 * 1024 * 1024;
/** A client that has closed its socket answers data with a reset within this time, in milliseconds. */
const RESET_MS = 50;

/**
 * Writes the replies of a connection, and the messages between them. A message is never written
 * inside a reply: it is held while the reply has a `rest`, and dropped during a `probe`.
 */
export class ReplyWriter {
  /** The rest of a reply whose beginning is written. No further reply is written before its end. */
  rest: ReplyRest | undefined;
  readonly #socket: PortSocket;
  readonly #client: PortClient;
  readonly #output: Output;
  readonly #flow: FlowControl;
  /** Messages that have to wait for the end of a reply. */
  #held: { readonly messages: Uint8Array[]; bytes: number } | undefined;
  /** How many bytes of the next reply `probe` has already written. */
  #sentBytes = 0;

  constructor(socket: PortSocket, client: PortClient, output: Output, flow: FlowControl) {
    this.#socket = socket;
    this.#client = client;
    this.#output = output;
    this.#flow = flow;
  }

  /** Writes the replies that the client wants, and then the messages that were held. */
  write(replies: readonly Uint8Array[]): void {
    const client = this.#client;
    const wanted = client.wanted(replies);
    const hasPops = client.deliveries?.isAwaiting === true;
    const isLate = hasPops && client.deliveries!.sending(replies);
    if (isLate && this.#sentBytes === 0 && wanted[0]?.length) this.#probeLate(wanted[0]);
    const sent = this.#sentBytes;
    this.#sentBytes = 0;
    const unsent = sent === 0 ? wanted : wanted.with(0, wanted[0]!.subarray(sent));
    const held = this.rest === undefined ? this.#held : undefined;
    // Replies and invalidations share one write. Between two writes, the client could read from its
    // cache a value that it has just replaced.
    if (held !== undefined && client.tracker !== undefined) {
      this.#output.writeAll([...unsent, ...held.messages.splice(0)]);
    } else this.#output.writeAll(unsent);
    if (hasPops) this.#follow(replies);
    if (held !== undefined) this.releaseMessages();
  }

  /**
   * Writes the first byte of a reply, and delays all further output. If the client has left, the
   * node reads its end or its reset meanwhile, and the connection ends without that output.
   */
  #probeLate(first: Uint8Array): void {
    const { link, port } = this.#client;
    this.#output.writeShared(first.subarray(0, ++this.#sentBytes));
    this.#output.delayUntil(
      sleep(port.clock, RESET_MS).then(() => {
        if (link.isGone) throw CLIENT_LEFT;
      }),
    );
  }

  #follow(replies: readonly Uint8Array[]): void {
    let laterBytes = 0;
    if (this.#output.unsentBytes() === 0) {
      this.#whenSent(replies, laterBytes);
      return;
    }
    // A client can have the reply of a pop long before the replies behind it are sent.
    for (const { length } of replies) laterBytes += length;
    for (const reply of replies) {
      laterBytes -= reply.length;
      if (this.#client.deliveries!.awaits(reply)) this.#whenSent([reply], laterBytes);
    }
  }

  #whenSent(replies: readonly Uint8Array[], laterBytes: number): void {
    const client = this.#client;
    this.#output.whenSent(() => {
      client.deliveries!.sent(replies);
      if (client.isLeaving) client.deliveries!.confirm();
    }, laterBytes);
  }

  /** To be called before the `write` whose last reply goes on with `rest`. */
  readonly beginRest = (rest: ReplyRest): void => {
    this.rest = rest;
    this.holdMessages();
  };

  endRest(): void {
    const rest = this.rest!;
    this.rest = undefined;
    rest.close();
    this.releaseMessages();
  }

  /**
   * Resolves with whether a client that has ended its side still reads. Only writing tells: the
   * first two bytes of the reply are written separately, and the second write fails if the client
   * has closed its socket. `write` later writes the rest.
   */
  async probe(first: Uint8Array): Promise<boolean> {
    const socket = this.#socket;
    for (const waitMs of [RESET_MS, 1]) {
      if (!socket.writable) return false;
      this.#output.write(first.subarray(this.#sentBytes, ++this.#sentBytes));
      await sleep(this.#client.port.clock, waitMs);
    }
    return socket.writable;
  }

  push(message: Uint8Array): void {
    if (!this.#socket.writable || this.#sentBytes > 0) return;
    const { link } = this.#client;
    const held = this.#held;
    const unsent = this.#output.unsentBytes() + (held?.bytes ?? 0);
    const isBehind = unsent > MAX_UNSENT_BYTES && !link.memory.hasRoom(0, true);
    if (isBehind || unsent > MAX_UNSENT_MESSAGES) {
      const message = `the subscriber reads too slowly: ${unsent} bytes are queued for it`;
      link.fail(new DleError('DLE_OVERLOADED', message));
      return;
    }
    if (held !== undefined) {
      held.messages.push(message);
      held.bytes += message.length;
      return;
    }
    this.#client.activeAt = link.host.now();
    this.#output.writeShared(message);
    // This check lets the host notice that memory is short.
    if (this.#output.unsentBytes() > 0) this.#flow.hasRoom(0, false);
  }

  holdMessages(): void {
    this.#held ??= { messages: [], bytes: 0 };
  }

  releaseMessages(): void {
    if (this.#held === undefined) return;
    const { messages } = this.#held;
    this.#held = undefined;
    for (const message of messages) this.#output.writeShared(message);
  }
}
