import { constants } from 'node:buffer';

/** A longer line cannot be a reply of Redis. */
const MAX_LINE_BYTES = 64 * 1024;
const LF = 10;

/** An error reply, or another reason for which a key cannot be copied. */
export class Refused extends Error {
  override readonly name: string = 'Refused';
}

export const TOO_LARGE: Refused = new Refused('it is too large for one reply');

/**
 * A parsed reply. Strings have one character for each byte. For errors in arrays, see
 * `ReplyReader.keepsErrors`.
 */
export type Reply = string | number | null | Refused | readonly Reply[];

/** Casts a reply to the type that the caller expects. @throws Refused if it is an error */
export function accepted<T extends Reply>(reply: Reply | undefined): T {
  if (reply instanceof Refused) throw reply;
  return reply as T;
}

/**
 * The longest string that is read. It leaves room below the limit of V8 for the `RESTORE` command
 * around a payload.
 */
const MAX_STRING_BYTES = constants.MAX_STRING_LENGTH - 16 * 1024 * 1024;

/**
 * An incremental parser for RESP2, and for the parts of RESP3 that tracking needs. It drops strings
 * that are too long.
 */
export class ReplyReader {
  /**
   * Whether errors stay items of their arrays. If false, an array that contains an error is
   * replaced by that error.
   */
  keepsErrors = false;
  /** For each reply of the last `read`, the offset of its end, counted from the first call. */
  ends: number[] = [];
  readonly #maxBytes: number;
  /** The number of bytes that were consumed before `#chunks`. */
  #passed = 0;
  #chunks: Buffer[] = [];
  #length = 0;
  /** The number of bytes that the next item needs. */
  #needed = 1;
  #dropping = 0;
  /** The arrays that are not complete, the outermost first. */
  readonly #open: { readonly items: Reply[]; readonly length: number }[] = [];
  #error: Refused | undefined;

  constructor(maxBytes: number = MAX_STRING_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the replies that are now complete, or undefined if the bytes are not RESP. */
  read(chunk: Buffer): Reply[] | undefined {
    const replies: Reply[] = [];
    this.ends = [];
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return replies;
    const bytes = Buffer.concat(this.#chunks);
    let at = 0;
    for (;;) {
      const dropped = Math.min(this.#dropping, bytes.length - at);
      this.#dropping -= dropped;
      at += dropped;
      const end = this.#readItem(bytes, at, replies);
      if (end === undefined) return undefined;
      if (end === at) break;
      at = end;
      if (replies.length > this.ends.length) this.ends.push(this.#passed + at);
    }
    this.#passed += at;
    this.#chunks = [bytes.subarray(at)];
    this.#length = bytes.length - at;
    return replies;
  }

  /** Returns the position behind the item, or `start` if more bytes are needed. */
  #readItem(bytes: Buffer, start: number, replies: Reply[]): number | undefined {
    this.#needed = 1;
    if (start === bytes.length) return start;
    const kind = String.fromCharCode(bytes[start]!);
    if (!'$*:+-_=%>'.includes(kind)) return undefined;
    const next = bytes.indexOf(LF, start) + 1;
    if (next === 0) return bytes.length - start > MAX_LINE_BYTES ? undefined : start;
    const line = bytes.toString('latin1', start + 1, next - 2);
    const number = Number(line);
    if (kind === '+') this.#add(line, replies);
    else if (kind === '-') this.#add(new Refused(line), replies);
    else if (kind === '_') this.#add(null, replies);
    else if (!Number.isInteger(number)) return undefined;
    else if (kind === ':') this.#add(number, replies);
    else if (number < 0) this.#add(null, replies);
    else if (kind === '*' && number === 0) this.#add([], replies);
    else if (kind === '*' || kind === '>') this.#open.push({ items: [], length: number });
    else if (kind === '%') this.#open.push({ items: [], length: 2 * number });
    else if (number > this.#maxBytes) {
      this.#dropping = number + 2;
      this.#add(TOO_LARGE, replies);
    } else if (next + number + 2 > bytes.length) {
      this.#needed = next + number + 2 - start;
      return start;
    } else {
      this.#add(bytes.toString('latin1', next, next + number), replies);
      return next + number + 2;
    }
    return next;
  }

  #add(item: Reply, replies: Reply[]): void {
    if (item instanceof Refused && !this.keepsErrors) this.#error ??= item;
    let complete = item;
    for (let array = this.#open.at(-1); array !== undefined; array = this.#open.at(-1)) {
      if (array.items.push(complete) < array.length) return;
      complete = array.items;
      this.#open.pop();
    }
    replies.push(this.#error ?? complete);
    this.#error = undefined;
  }
}
