import { concatBytes, DleError, StoredBytes } from '@dle/common';
import { type Command, DATABASES, type Step } from '../backend.js';
import { copyBytes } from '../copy-bytes.js';

/**
 * Steps as bytes, to send them to another node. Each step is its number of commands, with the
 * database in the bits 24 to 27, `reports` in 28 and 29, bit 30 set for `isWoken`, bit 31 for a
 * transaction, and both for `mayBlock`. Each command is its number of words, each word its length
 * and its bytes. All numbers have 32 bits, little-endian. Outside of a transaction, bit 23 is set
 * for `usesReserve`.
 */
const NUMBER_BYTES = 4;
const TRANSACTION = 0x8000_0000;
const WOKEN = 0x4000_0000;
const MAY_BLOCK = TRANSACTION + WOKEN;
const REPORTS = 0x1000_0000;
const DATABASE = 0x0100_0000;
const USES_RESERVE = 0x0080_0000;

/** Leaves out the watches of the steps: they are valid only at the node that has made them. */
export function encodeSteps(steps: readonly Step[]): Uint8Array {
  let length = 0;
  for (const { commands } of steps) {
    length += NUMBER_BYTES;
    for (const words of commands) {
      length += NUMBER_BYTES * (1 + words.length);
      for (const word of words) length += word.length;
    }
  }
  const bytes = Buffer.allocUnsafe(length);
  let offset = 0;
  for (const step of steps) {
    const { commands, isTransaction, database = 0, isWoken, mayBlock, reports = 0 } = step;
    const kind = isTransaction ? TRANSACTION : isWoken ? WOKEN : mayBlock ? MAY_BLOCK : 0;
    const head = commands.length + database * DATABASE + reports * REPORTS + kind;
    offset = writeNumber(bytes, offset, step.usesReserve ? head + USES_RESERVE : head);
    for (const words of commands) {
      offset = writeNumber(bytes, offset, words.length);
      for (const word of words) {
        offset = writeNumber(bytes, offset, word.length);
        copyBytes(word, bytes, offset);
        offset += word.length;
      }
    }
  }
  return bytes;
}

/** Returns the position after the number. Faster than the methods of `Buffer`. */
function writeNumber(bytes: Uint8Array, offset: number, value: number): number {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
  bytes[offset + 2] = value >>> 16;
  bytes[offset + 3] = value >>> 24;
  return offset + NUMBER_BYTES;
}

/** Encodes the words of a request or an answer like those of a command. */
export function encodeWords(words: Command): Uint8Array {
  const parts = words.flatMap((word) => [numberBytes(word.length), word]);
  return concatBytes([numberBytes(words.length), ...parts]);
}

/** The words are views of `bytes`. @throws DleError `DLE_BAD_FRAME` */
export function decodeWords(bytes: Uint8Array): Command {
  const reader = new Reader(bytes);
  return reader.readItems(reader.readNumber(), readWord);
}

function numberBytes(value: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(NUMBER_BYTES);
  bytes.writeUInt32LE(value);
  return bytes;
}

/** The words are views of `bytes`. @throws DleError `DLE_BAD_FRAME` */
export function decodeSteps(bytes: Uint8Array): Step[] {
  const reader = new Reader(bytes);
  const steps: Step[] = [];
  while (!reader.isAtEnd) {
    const head = reader.readNumber();
    const kind = head - (head % WOKEN);
    const isTransaction = kind === TRANSACTION;
    const usesReserve = (!isTransaction && head % DATABASE === USES_RESERVE + 1) || undefined;
    const commands = reader.readItems(usesReserve ? 1 : head % DATABASE, readCommand);
    const database = (head >>> 24) & (DATABASES - 1) || undefined;
    if (!isTransaction && commands.length !== 1) throw badSteps();
    const isWoken = kind === WOKEN || undefined;
    const reports = (head >>> 28) & 3 || undefined;
    steps.push({
      commands,
      isTransaction,
      watches: [],
      database,
      isWoken,
      mayBlock: kind === MAY_BLOCK || undefined,
      reports,
      usesReserve,
      runMs: undefined,
    });
  }
  return steps;
}

function readCommand(reader: Reader): Command {
  const words = reader.readItems(reader.readNumber(), readWord);
  if (words.length === 0) throw badSteps();
  return words;
}

function readWord(reader: Reader): Uint8Array {
  return reader.readBytes(reader.readNumber());
}

class Reader {
  readonly #bytes: Uint8Array;
  /** Cached from `#bytes`: reading its properties each time takes longer than making a view. */
  readonly #memory: ArrayBufferLike;
  readonly #start: number;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#memory = bytes.buffer;
    this.#start = bytes.byteOffset;
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  readNumber(): number {
    const bytes = this.#bytes;
    const at = this.#offset;
    this.#offset += NUMBER_BYTES;
    if (this.#offset > bytes.length) throw badSteps();
    return (
      (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
    );
  }

  readBytes(length: number): Uint8Array {
    const start = this.#offset;
    this.#offset += length;
    if (this.#offset > this.#bytes.length) throw badSteps();
    return new StoredBytes(this.#memory, this.#start + start, length);
  }

  /** Each item takes at least the bytes of a number, so a wrong `count` ends at the last byte. */
  readItems<Item>(count: number, readItem: (reader: Reader) => Item): Item[] {
    const items: Item[] = [];
    for (let at = 0; at < count; at++) items.push(readItem(this));
    return items;
  }
}

function badSteps(): DleError {
  return new DleError('DLE_BAD_FRAME', 'the commands from another node are truncated or damaged');
}
