import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { BAD_INTEGER, BAD_SYNTAX, Refusal, refusal } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { isWord } from '../protocol/words.js';
import type { KeyCommand, Wait } from './command.js';

/* Arguments that the commands of several types share. The parsers throw a `Refusal`. */

const BAD_COUNT = refusal('value is out of range, must be positive');
const BAD_POP_COUNT = refusal('count should be greater than 0');
const BAD_KEY_COUNT = refusal('numkeys should be greater than 0');
const BAD_TIMEOUT = refusal('timeout is not a float or out of range');
const NEGATIVE_TIMEOUT = refusal('timeout is negative');
const HUGE_TIMEOUT = refusal('timeout is out of range');
const NO_MAGNITUDE = refusal(
  'value is out of range, value must between -9223372036854775807 and 9223372036854775807',
);

const MIN_INT64 = '-9223372036854775808';
const SECONDS = /^[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf|infinity)$/i;
const MAX_SECONDS_BYTES = 5_119;

/** Reads a 64-bit integer. A value beyond 2^53 is rounded. */
export function integerIn(word: Uint8Array, wrong: Refusal = BAD_INTEGER): number {
  const integer = parseInteger(word);
  if (Number.isNaN(integer)) throw wrong;
  return integer;
}

/** Reads a count whose sign selects a mode, such as the count of `SRANDMEMBER`. */
export function signedCountIn(word: Uint8Array): number {
  const count = integerIn(word);
  if (count === Number(MIN_INT64) && latin1(word) === MIN_INT64) throw NO_MAGNITUDE;
  return count;
}

/** Reads an integer that is at least `least`. */
export function countIn(word: Uint8Array, least: number = 0, wrong: Refusal = BAD_COUNT): number {
  const count = integerIn(word, wrong);
  if (count < least) throw wrong;
  return count;
}

/** Reads the number of keys that follow. */
export function keyCountIn(word: Uint8Array): number {
  return countIn(word, 1, BAD_KEY_COUNT);
}

/** Returns the position of `word` in `choices`, which are in lower case. */
export function choiceIn(word: Uint8Array, choices: readonly string[]): number {
  for (let at = 0; at < choices.length; at++) if (isWord(word, choices[at]!)) return at;
  throw BAD_SYNTAX;
}

/** `count` items from the rank `first` on. */
export interface RankRange {
  readonly first: number;
  readonly count: number;
}

/** Returns the ranks from `start` to `stop`, both inclusive. Negative ranks count from the end. */
export function rankRange(start: number, stop: number, size: number): RankRange {
  const first = Math.min(start < 0 ? Math.max(size + start, 0) : start, size);
  const last = Math.min(stop < 0 ? size + stop : stop, size - 1);
  return { first, count: Math.max(last - first + 1, 0) };
}

/**
 * Reads the timeout of a blocking command, in seconds. Returns milliseconds, or `Infinity` for no
 * limit.
 */
export function timeoutIn(word: Uint8Array): number {
  const text = word.length > MAX_SECONDS_BYTES ? '' : latin1(word);
  if (!SECONDS.test(text)) throw BAD_TIMEOUT;
  return checkedTimeout(Math.ceil(Number(text.replace(/inf.*/i, 'Infinity')) * 1_000));
}

/** Checks the range of a timeout, and turns 0 into `Infinity`. */
export function checkedTimeout(timeoutMs: number): number {
  if (timeoutMs < 0) throw NEGATIVE_TIMEOUT;
  if (timeoutMs >= 2 ** 63) throw HUGE_TIMEOUT;
  return timeoutMs === 0 ? Number.POSITIVE_INFINITY : timeoutMs;
}

/** The arguments of `LMPOP` and `ZMPOP`. */
export interface MultiPop {
  readonly keys: readonly Uint8Array[];
  /** The end to pop from, as an index into the `sides` of `multiPopIn`. */
  readonly side: number;
  readonly count: number;
}

/** Reads `numkeys key… side [COUNT count]`, from the word `start` on. */
export function multiPopIn(words: Command, start: number, sides: readonly string[]): MultiPop {
  const end = start + 1 + keyCountIn(words[start]!);
  if (end >= words.length) throw BAD_SYNTAX;
  const side = choiceIn(words[end]!, sides);
  const hasCount = end + 2 < words.length && isWord(words[end + 1]!, 'count');
  const count = hasCount ? countIn(words[end + 2]!, 1, BAD_POP_COUNT) : 1;
  if (words.length > end + (hasCount ? 3 : 1)) throw BAD_SYNTAX;
  return { keys: words.slice(start + 1, end), side, count };
}

/**
 * Turns a command into a blocking one. `waitIn` reads from the arguments what the command waits
 * for. If it throws a `Refusal`, the `run` of the command must throw one too.
 */
export function blocking(
  command: KeyCommand,
  waitIn: (words: Command) => Wait | undefined,
): KeyCommand {
  const waits = (words: Command): Wait | undefined => {
    try {
      return waitIn(words);
    } catch (thrown) {
      if (thrown instanceof Refusal) return undefined;
      throw thrown;
    }
  };
  return { ...command, flags: [...command.flags, 'blocking'], waits };
}

/** Reads `key… timeout`, as in `BLPOP`. */
export function keysAndTimeoutIn(words: Command): Pick<Wait, 'keys' | 'timeoutMs'> {
  return { keys: words.slice(1, -1), timeoutMs: timeoutIn(words.at(-1)!) };
}
