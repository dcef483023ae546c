import { MAX_LINE_BYTES } from './lines.js';
import { atLine, badLine } from './record-format.js';

const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_LIST = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
/** The byte order mark in UTF-8. */
const MARK = new Set([0xef, 0xbb, 0xbf]);

/** The limit for nested values, because parsing deeper ones takes too much memory. */
const MAX_DEPTH = 1_000;

/** A part of a JSON file that is parsed separately: an object, or a member of an object. */
export interface JsonElement {
  readonly text: Buffer;
  readonly line: number;
}

/**
 * Splits JSON text into elements, independent of line breaks. `records` are consecutive objects, or
 * the objects of lists. `members` are those of one object. The content of the elements is not
 * checked here.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, with the line
 */
export class JsonElements {
  readonly #hasMembers: boolean;
  /** The closing bracket of the current list or object. */
  #closer: number | undefined;
  /** Whether the list or the object has ended. */
  #hasEnded = false;
  /** The number of open brackets in the current element. -1 between elements. */
  #depth = -1;
  #isInString = false;
  #isEscaped = false;
  /** The last byte that is neither whitespace nor part of a string. */
  #last = 0;
  #isAfterReturn = false;
  #firstLine = 1;
  #parts: Buffer[] = [];
  #length = 0;
  line = 1;

  constructor(kind: 'records' | 'members') {
    this.#hasMembers = kind === 'members';
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  *push(chunk: Buffer): Generator<JsonElement, void, undefined> {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!;
      if (this.#isInString) {
        at = this.#skipString(chunk, at);
        continue;
      }
      if (byte <= SPACE && this.#isSpace(byte)) continue;
      if (this.#depth === -1) {
        if (!this.#begins(byte)) continue;
        start = at;
        this.#firstLine = this.line;
        this.#depth = 0;
      }
      const ended = this.#within(byte);
      this.#last = byte;
      if (ended === undefined) continue;
      this.#keep(chunk.subarray(start, ended === 'with' ? at + 1 : at));
      yield this.#take();
      if (byte === this.#closer && ended === 'before') this.#close();
    }
    if (this.#depth !== -1) this.#keep(chunk.subarray(start));
  }

  /** Throws if the file ends within an element, a list or an object. */
  end(): void {
    if (this.#depth !== -1)
      throw this.#wrong('the value that starts here is not closed: the file is cut off');
    if (this.#closer === undefined) return;
    const what = this.#hasMembers ? 'object' : 'list';
    throw atLine(this.line, badLine(`the file ends before its ${what} does: it is cut off`));
  }

  /**
   * Returns the position of the closing quote, or of the last byte if the string continues in the
   * next chunk.
   */
  #skipString(chunk: Buffer, start: number): number {
    let at = this.#isEscaped ? start + 1 : start;
    this.#isEscaped = false;
    for (; at < chunk.length; at++) {
      const byte = chunk[at]!;
      if (byte === QUOTE) {
        this.#isInString = false;
        return at;
      }
      if (byte === BACKSLASH) at++;
      else if (byte === LINE_FEED || byte === CARRIAGE_RETURN) {
        throw atLine(this.line, badLine('not JSON: the line ends within a string'));
      }
    }
    this.#isEscaped = at > chunk.length;
    return chunk.length - 1;
  }

  #isSpace(byte: number): boolean {
    const isAfterReturn = this.#isAfterReturn;
    this.#isAfterReturn = byte === CARRIAGE_RETURN;
    if (byte === CARRIAGE_RETURN || (byte === LINE_FEED && !isAfterReturn)) this.line++;
    return byte === SPACE || byte === TAB || byte === LINE_FEED || byte === CARRIAGE_RETURN;
  }

  /** Whether an element starts with `byte`, which was found between elements. */
  #begins(byte: number): boolean {
    if (byte === COMMA || MARK.has(byte)) return false;
    if (byte === this.#closer) {
      this.#close();
      return false;
    }
    if (this.#closer === undefined && byte === (this.#hasMembers ? OPEN_OBJECT : OPEN_LIST)) {
      if (this.#hasEnded && this.#hasMembers) {
        const what = 'a second object after the first: write one, or lines {"key":…,"value":…}';
        throw atLine(this.line, badLine(what));
      }
      this.#closer = byte + 2;
      return false;
    }
    if (byte === (this.#hasMembers ? QUOTE : OPEN_OBJECT)) return true;
    const wanted = this.#hasMembers ? 'a name in quotes' : 'a JSON object with "key" and "value"';
    throw atLine(this.line, badLine(`not ${wanted}`));
  }

  #close(): void {
    this.#closer = undefined;
    this.#hasEnded = true;
  }

  /** Whether the element ends `with` this byte or `before` it. Undefined if it continues. */
  #within(byte: number): 'with' | 'before' | undefined {
    switch (byte) {
      case QUOTE:
        this.#isInString = true;
        return undefined;
      case OPEN_LIST:
      case OPEN_OBJECT:
        return this.#open();
      case CLOSE_LIST:
      case CLOSE_OBJECT:
        if (this.#depth === 0) return 'before';
        this.#depth--;
        return this.#depth === 0 && !this.#hasMembers ? 'with' : undefined;
      case COMMA:
        return this.#depth === 0 ? 'before' : undefined;
      default:
        return undefined;
    }
  }

  #open(): undefined {
    const isFirst = this.#depth === 0 && !this.#hasMembers;
    if (!isFirst && this.#last !== COLON && this.#last !== COMMA && this.#last !== OPEN_LIST) {
      throw this.#wrong('not JSON: the value that starts here is not closed');
    }
    if (++this.#depth > MAX_DEPTH) throw this.#wrong(`nested deeper than ${MAX_DEPTH} levels`);
    return undefined;
  }

  #keep(part: Buffer): void {
    this.#parts.push(part);
    this.#length += part.length;
    if (this.#length > MAX_LINE_BYTES) throw this.#wrong(`longer than ${MAX_LINE_BYTES} bytes`);
  }

  #take(): JsonElement {
    const text = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [];
    this.#length = 0;
    this.#depth = -1;
    return { text, line: this.#firstLine };
  }

  #wrong(message: string): Error {
    return atLine(this.#firstLine, badLine(message));
  }
}
