import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import { atLine, badLine } from './record-format.js';

/**
 * The longest record in a file, in bytes: the longest key and value with each byte written as
 * `\u00HH`, plus syntax. A longer line cannot be a record, and must not be collected in memory.
 */
export const MAX_LINE_BYTES: number = (MAX_KEY_BYTES + MAX_VALUE_BYTES) * 6 + 1_024;

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf] as const;

/**
 * Splits the chunks of a file into lines, without line feed and carriage return. A byte order mark
 * at the start of a line is removed, because joined files contain them in the middle.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: a line is longer than `MAX_LINE_BYTES`
 */
export class LineSplitter {
  /** The parts of an incomplete line. They are joined once, however many chunks the line spans. */
  #parts: Uint8Array[] = [];
  #length = 0;
  /**
   * Whether the last chunk ended with a carriage return. A line feed at the start of the next chunk
   * then belongs to the same line.
   */
  #isAfterReturn = false;

  /** The number of the next line. The number of a returned line is one less. */
  line = 1;

  /**
   * Yields the lines that end in `chunk`. They are views of the chunk, except for a line that
   * started earlier.
   */
  *push(chunk: Uint8Array): Generator<Uint8Array, void, undefined> {
    let start = this.#isAfterReturn && chunk[0] === LINE_FEED ? 1 : 0;
    if (chunk.length > 0) this.#isAfterReturn = false;
    let feed = find(chunk, LINE_FEED, start);
    let carriageReturn = find(chunk, CARRIAGE_RETURN, start);
    for (;;) {
      const end = Math.min(feed, carriageReturn);
      if (end === chunk.length) break;
      this.#keep(chunk.subarray(start, end));
      yield this.#take();
      start = end + 1;
      if (end === carriageReturn) {
        if (start === chunk.length) this.#isAfterReturn = true;
        else if (chunk[start] === LINE_FEED) start++;
        carriageReturn = find(chunk, CARRIAGE_RETURN, start);
      }
      if (feed < start) feed = find(chunk, LINE_FEED, start);
    }
    this.#keep(chunk.subarray(start));
  }

  /** Yields the last line if it has no line break. */
  *end(): Generator<Uint8Array, void, undefined> {
    if (this.#length > 0) yield this.#take();
  }

  #keep(part: Uint8Array): void {
    if (part.length === 0) return;
    this.#parts.push(part);
    this.#length += part.length;
    if (this.#length > MAX_LINE_BYTES) {
      throw atLine(this.line, badLine(`longer than ${MAX_LINE_BYTES} bytes`));
    }
  }

  #take(): Uint8Array {
    const line = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [];
    this.#length = 0;
    this.line++;
    const isMarked = BYTE_ORDER_MARK.every((byte, at) => line[at] === byte);
    return isMarked ? line.subarray(BYTE_ORDER_MARK.length) : line;
  }
}

/** Returns the position of `byte` from `start` on, or the length of `chunk` if there is none. */
function find(chunk: Uint8Array, byte: number, start: number): number {
  const at = chunk.indexOf(byte, start);
  return at === -1 ? chunk.length : at;
}
