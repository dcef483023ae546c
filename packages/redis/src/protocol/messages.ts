import { concatBytes, DleError } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import { decodeWords, encodeWords } from './steps.js';

/*
 * Messages that a script publishes must wait until its step is committed, and a step may be
 * evaluated twice. So the messages are sent in front of the step's reply, and the Redis port of the
 * client publishes them.
 */

/**
 * Marks a reply with messages: no RESP reply begins with this byte. The length of the messages
 * follows, in four bytes.
 */
const MARK = 0;
const HEADER_BYTES = 5;
const MAX_BYTES = 64 * 1024 * 1024;
/** The overhead of a message in memory and time, counted as bytes. */
const MESSAGE_BYTES = 64;
const SHARDED = Buffer.from('s');
const PLAIN = Buffer.from('p');
/**
 * The kinds of notes, which tell the port what a step has done. The letter of a note takes the
 * place of `SHARDED` or `PLAIN`.
 */
const NOTES = {
  flush: 102,
  read: 114,
  written: 119,
  call: 99,
  tooManyKeys: 111,
  expiry: 101,
  receipt: 104,
  scheduled: 100,
} as const;
const KINDS = new Map(
  Object.entries(NOTES).map(([kind, letter]) => [letter as number, kind as NoteKind]),
);
/** Size limit for the keys in the notes of a step. The calls have a separate limit of this size. */
const MAX_NOTE_BYTES = 1024 * 1024;

type NoteKind = keyof typeof NOTES;

export interface StepNote {
  readonly kind: NoteKind;
  /** The name of a flush command, a key, a Unix time, or the `encodeWords` of a database and a call. */
  readonly word: Uint8Array;
  /** The index of the note's step among the steps that ran together. */
  readonly step: number;
  /**
   * For `written`: whether the entry changes the key, after this step. It is false if the step has
   * deleted a key that an earlier step created. Undefined for other notes.
   */
  readonly isInEntry: boolean | undefined;
}

export interface StepMessage {
  readonly channel: Uint8Array;
  readonly message: Uint8Array;
  readonly isSharded: boolean;
}

export interface Detached {
  readonly messages: readonly StepMessage[];
  readonly notes: readonly StepNote[];
  readonly reply: Uint8Array;
}

/** Collects the messages of one step. */
export class StepMessages {
  readonly #words: Uint8Array[] = [];
  readonly #noted = new Set<string>();
  #keyBytes = 0;
  #callBytes = 0;
  #bytes = 0;

  /** @throws DleError `DLE_LIMIT` */
  add(channel: Uint8Array, message: Uint8Array, isSharded: boolean): void {
    this.#words.push(isSharded ? SHARDED : PLAIN, channel, message);
    this.#bytes += channel.length + message.length + MESSAGE_BYTES;
    if (this.#bytes <= MAX_BYTES) return;
    throw new DleError('DLE_LIMIT', `a script can publish at most ${MAX_BYTES} bytes`);
  }

  addFlush(command: string): void {
    this.#noteOnce('flush', Buffer.from(command));
  }

  /** Notes a Unix time in milliseconds for `REPORTS_EXPIRY`. */
  addExpiry(expiresAt: number): void {
    this.#noteOnce('expiry', Buffer.from(`${BigInt(Math.ceil(expiresAt))}`));
  }

  /** Notes that a script or transaction is a pop from this key, and gets a receipt. */
  addReceipt(key: Uint8Array): void {
    this.#noteOnce('receipt', key);
  }

  /** Notes that such a pop has taken from a sorted set, as schedulers of delayed jobs do. */
  addScheduled(): void {
    this.#noteOnce('scheduled', EMPTY_BYTES);
  }

  /** Notes a key for `REPORTS_KEYS`. See `StepNote.isInEntry`. */
  note(kind: 'read' | 'written', key: Uint8Array, isInEntry?: boolean): void {
    const detail = isInEntry === undefined ? EMPTY_BYTES : Uint8Array.of(Number(isInEntry));
    if (this.#keyBytes > MAX_NOTE_BYTES) this.#noteOnce('tooManyKeys', EMPTY_BYTES);
    else if (this.#noteOnce(kind, key, detail)) this.#keyBytes += key.length + MESSAGE_BYTES;
  }

  /**
   * Notes a command of a script for `REPORTS_CALLS`. Commands beyond the size limit are left out.
   */
  addCall(database: number, words: readonly Uint8Array[]): void {
    for (const { length } of words) this.#callBytes += length + MESSAGE_BYTES;
    if (this.#callBytes > MAX_NOTE_BYTES) return;
    const call = encodeWords([Uint8Array.of(database), ...words]);
    this.#words.push(Uint8Array.of(NOTES.call), call, EMPTY_BYTES);
  }

  #noteOnce(kind: NoteKind, word: Uint8Array, detail: Uint8Array = EMPTY_BYTES): boolean {
    const name = `${kind} ${latin1(word)}`;
    if (this.#noted.has(name)) return false;
    this.#noted.add(name);
    this.#words.push(Uint8Array.of(NOTES[kind]), word, detail);
    return true;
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

/**
 * Splits the reply of a step into messages, notes and the RESP reply. Returns undefined if the
 * reply has no messages or notes.
 */
export function detachMessages(bytes: Uint8Array, step: number = 0): Detached | undefined {
  if (!hasMessages(bytes)) return undefined;
  const end = HEADER_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(1, true);
  const words = decodeWords(bytes.subarray(HEADER_BYTES, end));
  const messages: StepMessage[] = [];
  const notes: StepNote[] = [];
  for (let at = 0; at < words.length; at += 3) {
    const isSharded = words[at]![0] === SHARDED[0];
    const kind = KINDS.get(words[at]![0]!);
    const [word, detail] = [words[at + 1]!, words[at + 2]!];
    if (kind === undefined) messages.push({ channel: word, message: detail, isSharded });
    else
      notes.push({ kind, word, step, isInEntry: detail.length > 0 ? detail[0] === 1 : undefined });
  }
  return { messages, notes, reply: bytes.subarray(end) };
}
