import { concatBytes, DleError, EMPTY_BYTES } from '@dle/common';
import { decodeWords, encodeWords } from './steps.js';

/*
 * A script can publish messages. They must wait until its step is committed, and a step may be
 * evaluated twice. So they travel in front of its reply, and the port of the client publishes them.
 */

/** No reply begins with this byte. The length of the messages follows, in four bytes. */
const MARK = 0;
const HEADER_BYTES = 5;
const MAX_BYTES = 64 * 1024 * 1024;
/** A message takes about so much memory and time beside its bytes. */
const MESSAGE_BYTES = 64;
const SHARDED = Buffer.from('s');
const PLAIN = Buffer.from('p');
/** No message: the name of a flush, which the port logs with its client. */
const FLUSH = Buffer.from('f');

export interface StepMessage {
  readonly channel: Uint8Array;
  readonly message: Uint8Array;
  readonly isSharded: boolean;
}

export interface Detached {
  readonly messages: readonly StepMessage[];
  /** The names of the flush commands that scripts have run. */
  readonly flushes: readonly Uint8Array[];
  readonly reply: Uint8Array;
}

/** Collects the messages of one step. */
export class StepMessages {
  readonly #words: Uint8Array[] = [];
  readonly #flushes = new Set<string>();
  #bytes = 0;

  /** @throws DleError `DLE_LIMIT` */
  add(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void {
    this.#words.push(isSharded ? SHARDED : PLAIN, channel, message);
    this.#bytes += channel.length + message.length + MESSAGE_BYTES;
    if (this.#bytes <= MAX_BYTES) return;
    throw new DleError('DLE_LIMIT', `a script can publish at most ${MAX_BYTES} bytes`);
  }

  addFlush(command: string): void {
    if (this.#flushes.has(command)) return;
    this.#flushes.add(command);
    this.#words.push(FLUSH, Buffer.from(command), EMPTY_BYTES);
  }

  attachTo(reply: Uint8Array): Uint8Array {
    const words = encodeWords(this.#words);
    const header = Buffer.alloc(HEADER_BYTES, MARK);
    header.writeUInt32LE(words.length, 1);
    return concatBytes([header, words, reply]);
  }
}

export function hasMessages(reply: Uint8Array): boolean {
  return reply[0] === MARK;
}

/** Takes the reply of a step apart. Returns undefined if it has no messages. */
export function detachMessages(bytes: Uint8Array): Detached | undefined {
  if (!hasMessages(bytes)) return undefined;
  const end = HEADER_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(1, true);
  const words = decodeWords(bytes.subarray(HEADER_BYTES, end));
  const messages: StepMessage[] = [];
  const flushes: Uint8Array[] = [];
  for (let at = 0; at < words.length; at += 3) {
    const isSharded = words[at]![0] === SHARDED[0];
    if (words[at]![0] === FLUSH[0]) flushes.push(words[at + 1]!);
    else messages.push({ channel: words[at + 1]!, message: words[at + 2]!, isSharded });
  }
  return { messages, flushes, reply: bytes.subarray(end) };
}
