import { DleError } from '@dle/common';
import { latin1, type MemoryScale } from '@dle/common/internal';
import type { Protocol } from '../backend.js';
import { FULL_REPLY_BYTES, MAX_REPLY_BYTES, replyAdvice } from './replies.js';

/* Members of collections are strings with one character for each byte. So are replies here. */

const PIECE_BYTES = 64 * 1024;

/** Returns the encoding of a string of any bytes. */
export function bulkText(member: string): string {
  return `$${member.length}\r\n${member}\r\n`;
}

/** Returns an encoding as a reply. */
export function replyOf(encoded: string): Uint8Array {
  return Buffer.from(encoded, 'latin1');
}

/** @throws DleError `DLE_LIMIT` */
export function checkReplyLength(length: number): void {
  if (length <= MAX_REPLY_BYTES) return;
  const message = `a reply can have at most ${MAX_REPLY_BYTES} bytes: ask for less, or scan${replyAdvice(length)}`;
  throw new DleError('DLE_LIMIT', message);
}

/**
 * Does the same at the leader, for the node with `scale` that has forwarded the command.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function checkReplyFits(length: number, scale: MemoryScale): void {
  const most = scale.ofHeap(FULL_REPLY_BYTES);
  if (length <= most || most === FULL_REPLY_BYTES) return;
  const advice = scale.advice(most, FULL_REPLY_BYTES, length, 'The node of this connection');
  const message = `a reply can have at most ${most} bytes, and the call has changed nothing: ask for less`;
  throw new DleError('DLE_LIMIT', message + advice);
}

/** Collects the items of a reply of any length. Its methods throw `DLE_LIMIT` if it is too long. */
export class ReplyList {
  count = 0;
  /** The first items, in a few flat strings. Each `+` leaves an object until a string is flattened. */
  #flat = '';
  #rest = '';

  get bytes(): number {
    return this.#flat.length + this.#rest.length;
  }

  /** Adds a string of any bytes. */
  add(member: string): void {
    this.addEncoded(bulkText(member));
  }

  /** Adds one item, such as a nested array. */
  addEncoded(encoded: string): void {
    this.count++;
    this.#rest += encoded;
    if (this.#rest.length < PIECE_BYTES) return;
    checkReplyLength(this.bytes);
    this.#flat += latin1(replyOf(this.#rest));
    this.#rest = '';
  }

  array(): string {
    return `*${this.count}\r\n${this.#flat}${this.#rest}`;
  }

  set(protocol: Protocol): string {
    return protocol === 2 ? this.array() : `~${this.count}\r\n${this.#flat}${this.#rest}`;
  }

  /** The items are keys and values by turns. */
  map(protocol: Protocol): string {
    return protocol === 2 ? this.array() : `%${this.count / 2}\r\n${this.#flat}${this.#rest}`;
  }
}
