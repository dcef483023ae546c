import { MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { thresholds } from '../thresholds.js';
import { ByteQueue } from './byte-queue.js';
import { MAX_COMMAND_BYTES } from './command-limit.js';
import { parseInteger } from './integers.js';
import { splitLine } from './split-line.js';
import { isWord } from './words.js';

const LF = 10;
const CR = 13;
const DOLLAR = 36;
const STAR = 42;
const ZERO = 48;

/** The longest line: an inline command, or a length. */
const MAX_LINE = 64 * 1024;
const MAX_WORDS = 2 ** 31 - 1;
const MAX_WORD_BYTES = 512 * 1024 * 1024;
/** What a word adds to the size of its command, in addition to its bytes. */
export const WORD_OVERHEAD = 64;
/** What a word takes in memory in addition to its bytes. */
export const WORD_MEMORY = 112;
/** Longer than the name of every command. */
const MAX_NAME_BYTES = 32;
/** The commands whose words may be longer than a value of the store: a string or a payload. */
const LONG_WRITES = 'set setex psetex setnx mset msetnx getset append setrange restore'.split(' ');
/** The size that counts for a word that is too long. No amount of memory allows this size. */
const TOO_LONG_SIZE = 2 ** 29;
/** Limits for a client that has not authenticated yet. */
const STRANGER_WORDS = 10;
const STRANGER_WORD_BYTES = 16_384;

/**
 * Returned for a command with more words than one call of `next` reads. The next call continues it.
 */
export const UNFINISHED: Command = [];

/** Stands for a command whose bytes were read and dropped. It has no words. */
export class Dropped extends Array<Uint8Array> {
  /** The first word. Empty if it had not arrived. */
  name: Uint8Array = EMPTY_BYTES;
  /** Whether the command is too large. Otherwise there was no memory for the command. */
  isOversized = false;
  /** The size of the command, as it counts against `MAX_COMMAND_BYTES`. */
  size = 0;
}

/**
 * A client has sent bytes that are not valid RESP. It gets this message, and the connection ends.
 */
export class ProtocolError extends Error {}

/**
 * Parses the commands in the bytes of a client. Chunks are queued until their commands are asked
 * for, and the words are views of the chunks.
 */
export class RequestParser {
  /** Whether the client has given its password, or needs none. */
  isTrusted = false;
  /** Whether the client has sent a command as a line of text, which no client library does. */
  hasSentInline = false;

  readonly #input = new ByteQueue();
  #words: Uint8Array[] = [];
  /** How many words of the present command have not been read. */
  #missing = 0;
  /** The length of the present word, or -1 if it has not been read. */
  #wordLength = -1;
  /** The size of the present command. */
  #size = 0;
  /** Set if the present command is dropped. */
  #dropped: Dropped | undefined;
  /** How many bytes of the dropped command's current word remain to be skipped. */
  #unwanted = 0;
  /** The position in the client's bytes at which the buffer of the first of `#words` begins. */
  #wordsFrom = 0;

  /** How many bytes wait here. */
  get waitingBytes(): number {
    return this.#input.length;
  }

  /** How many bytes of the client were read. */
  get position(): number {
    return this.#input.bufferFrom + this.#input.at;
  }

  /** The position of the first byte of the client that the parser keeps in memory. */
  get keptFrom(): number {
    return this.#words.length > 0 ? this.#wordsFrom : this.#input.bufferFrom;
  }

  /** The memory that the parser uses. */
  get bytes(): number {
    return this.bytesFrom(this.keptFrom);
  }

  /**
   * Like `bytes`, but includes the bytes from `position` on, which earlier commands keep in memory.
   */
  bytesFrom(position: number): number {
    const received = this.#input.bytesFrom(Math.min(position, this.keptFrom));
    return received + this.#words.length * WORD_MEMORY;
  }

  /** Drops the command that has partly arrived. Returns whether there was such a command. */
  drop(): boolean {
    if (this.#missing === 0 || this.#dropped !== undefined) return false;
    this.#drop(false);
    if (this.#wordLength >= 0) this.#unwanted = this.#input.drop(this.#wordLength + 2);
    this.#input.trim();
    return true;
  }

  /** See `ByteQueue.copiesChunk`. */
  get copiesChunk(): boolean {
    return this.#input.copiesChunk;
  }

  push(chunk: Buffer): void {
    this.#input.push(chunk);
  }

  /** Returns undefined if the next command has not arrived as a whole. @throws ProtocolError */
  next(): Command | undefined {
    const words = this.#next();
    if (words === undefined) this.#input.trim();
    return words;
  }

  #next(): Command | undefined {
    const input = this.#input;
    let left = thresholds.wordsAtOnce;
    while (this.#missing === 0) {
      if (!input.has(1)) return undefined;
      if (input.buffer[input.at] === STAR) {
        const count = this.#readNumber('mbulk count');
        if (count === undefined) return undefined;
        this.#begin(count);
      } else {
        const from = this.position;
        const words = this.#readLine();
        if (words === undefined || words.length > 0) return words;
        // A long line of blanks is as much work as several words.
        left -= (this.position - from) >> 4;
      }
      if (--left <= 0) return UNFINISHED;
    }
    do {
      if (--left < 0) return UNFINISHED;
      if (!this.#readWord()) return undefined;
    } while (--this.#missing > 0);
    if (this.#dropped !== undefined) this.#dropped.size = this.#size;
    const words = this.#dropped ?? this.#words;
    this.#words = [];
    this.#dropped = undefined;
    this.#size = 0;
    return words;
  }

  #drop(isOversized: boolean): void {
    const dropped = new Dropped();
    const [name = EMPTY_BYTES] = this.#words;
    dropped.name = new Uint8Array(name.subarray(0, MAX_NAME_BYTES));
    dropped.isOversized = isOversized;
    this.#dropped = dropped;
    this.#words = [];
  }

  /** An empty command is skipped. */
  #begin(count: number): void {
    if (!(count <= MAX_WORDS)) throw new ProtocolError('invalid multibulk length');
    if (count > STRANGER_WORDS && !this.isTrusted) {
      throw new ProtocolError('unauthenticated multibulk length');
    }
    this.#missing = Math.max(0, count);
    this.#wordsFrom = this.#input.bufferFrom;
  }

  /** Returns whether the word has arrived as a whole. */
  #readWord(): boolean {
    const input = this.#input;
    if (this.#wordLength < 0 && !this.#readWordLength()) return false;
    const length = this.#wordLength;
    if (this.#dropped !== undefined) {
      this.#unwanted = input.drop(this.#unwanted);
      if (this.#unwanted > 0) return false;
    } else {
      if (!input.has(length + 2)) {
        input.expect(length + 2);
        return false;
      }
      this.#words.push(input.take(length));
      input.at += 2;
    }
    this.#wordLength = -1;
    return true;
  }

  #readWordLength(): boolean {
    const input = this.#input;
    if (!input.has(1)) return false;
    const sign = input.buffer[input.at]!;
    if (sign !== DOLLAR) {
      throw new ProtocolError(`expected '$', got '${String.fromCharCode(sign)}'`);
    }
    const length = this.#readNumber('bulk count');
    if (length === undefined) return false;
    if (!(length >= 0 && length <= MAX_WORD_BYTES)) throw new ProtocolError('invalid bulk length');
    if (length > STRANGER_WORD_BYTES && !this.isTrusted) {
      throw new ProtocolError('unauthenticated bulk length');
    }
    this.#wordLength = length;
    const isTooLong = length > MAX_VALUE_BYTES && !takesLongWords(this.#words[0]);
    this.#size += isTooLong ? TOO_LONG_SIZE : length + WORD_OVERHEAD;
    this.#unwanted = length + 2;
    if (this.#size <= MAX_COMMAND_BYTES) return true;
    if (this.#dropped === undefined) this.#drop(true);
    else this.#dropped.isOversized = true;
    return true;
  }

  /**
   * Reads the number after the next byte, and the end of its line. Returns undefined if the line is
   * not complete yet, and NaN if it holds no number.
   */
  #readNumber(what: string): number | undefined {
    const { buffer, at } = this.#input;
    const last = buffer.length - 1;
    let next = at + 1;
    let value = 0;
    for (; next < last; next++) {
      const digit = buffer[next]! - ZERO;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    const digits = next - at - 1;
    const isNumber = digits === 1 || (digits > 1 && buffer[at + 1] !== ZERO);
    if (!isNumber || next >= last || buffer[next] !== CR) return this.#readOddNumber(what);
    this.#input.at = next + 2;
    return value;
  }

  /** Like `#readNumber`, for lines that hold something else or have not arrived as a whole. */
  #readOddNumber(what: string): number | undefined {
    const input = this.#input;
    const length = this.#lineLength(CR, `${what} string`);
    if (length === undefined || !input.has(length + 2)) return undefined;
    const number = parseInteger(input.buffer.subarray(input.at + 1, input.at + length));
    input.at += length + 2;
    return number;
  }

  #readLine(): Command | undefined {
    const input = this.#input;
    const length = this.#lineLength(LF, 'inline request');
    if (length === undefined) return undefined;
    const words = splitLine(input.buffer.subarray(input.at, input.at + length));
    if (words === undefined) throw new ProtocolError('unbalanced quotes in request');
    input.at += length + 1;
    this.hasSentInline ||= words.length > 0;
    return words;
  }

  /** Returns the number of bytes before the next `end`, or undefined if it has not arrived. */
  #lineLength(end: number, what: string): number | undefined {
    const input = this.#input;
    if (!input.buffer.includes(end, input.at)) input.has(Math.min(input.length, MAX_LINE + 1));
    const position = input.buffer.indexOf(end, input.at);
    if (position >= 0) return position - input.at;
    if (input.length > MAX_LINE) throw new ProtocolError(`too big ${what}`);
    return undefined;
  }
}

function takesLongWords(name: Uint8Array | undefined): boolean {
  return name !== undefined && LONG_WRITES.some((setter) => isWord(name, setter));
}
