import type { Protocol } from '../backend.js';

/** Each method of a receiver returns this, so the compiler finds a command that gives no reply. */
export interface Replied {
  readonly isReplied: true;
}

export const REPLIED: Replied = { isReplied: true };

/**
 * Takes the reply of a command, item by item. `RespWriter` encodes it for a client, and
 * `LuaReceiver` makes the values that a script gets.
 *
 * Each character of a text is one byte. A command that fails throws a `Refusal`, and the caller
 * drops what the receiver has taken. All methods can throw a `DleError` with the code `DLE_LIMIT`.
 */
export interface Receiver {
  /** A few replies have another layout in RESP3. The receiver adapts the types by itself. */
  readonly protocol: Protocol;
  /** For a receiver from `newList`: the number of its top-level items. */
  readonly count: number;
  /** About how many bytes the items have. */
  readonly length: number;
  /** Whether a read in slices should pause now. */
  isSliceFull(): boolean;

  ok(): Replied;
  /** `text` has no line breaks. */
  status(text: string): Replied;
  /** An error inside the result of a script. `message` has no line breaks. */
  error(message: string): Replied;
  integer(value: number | bigint): Replied;
  /** `digits`: the number as Redis prints it. */
  double(digits: string): Replied;
  bigNumber(digits: string): Replied;
  boolean(value: boolean): Replied;
  text(text: string): Replied;
  /** The bytes must not change until the command ends. */
  bytes(bytes: Uint8Array): Replied;
  /** A string of the bytes from `start` to below `end`. They are copied at once. */
  part(bytes: Uint8Array, start: number, end: number): Replied;
  /** A text for people. `format` has three characters. */
  verbatim(text: string, format: string): Replied;
  /** An absent value. */
  null(): Replied;
  /** An absent array. */
  nullArray(): Replied;

  /** Begins an array of the next `count` items. */
  array(count: number): Replied;
  set(count: number): Replied;
  /** Begins a map of the next `count` pairs of items. */
  map(count: number): Replied;
  /** Begins a string of `length` bytes, which follow as pieces. */
  beginText(length: number): void;
  /** `text` is not empty. */
  piece(text: string): void;

  /** Returns an empty receiver, to collect items whose number is not known yet. */
  newList(): Receiver;
  /** Adds the items of a receiver from `newList`. */
  items(list: Receiver): Replied;
}

/** Gives the items of a list from `newList` as an array. */
export function giveArray(to: Receiver, list: Receiver): Replied {
  to.array(list.count);
  return to.items(list);
}

export function giveTextOrNull(to: Receiver, text: string | undefined): Replied {
  return text === undefined ? to.null() : to.text(text);
}

/** Gives the reply of `HELP`. */
export function giveLines(to: Receiver, lines: readonly string[]): Replied {
  to.array(lines.length);
  for (const line of lines) to.status(line);
  return REPLIED;
}
