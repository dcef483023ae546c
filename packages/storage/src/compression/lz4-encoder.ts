import { copyRange } from '../shared/bytes.js';
import { LONG, MIN_MATCH } from './lz4-format.js';

const MAX_DISTANCE = 65_535;
/** The format ends with this many literals, and no match begins in its last `LAST_BYTES`. */
const LAST_LITERALS = 5;
const LAST_BYTES = 12;
/** The places of the dictionary that are tried for one match. Sixteen would save only 2 % more. */
const CANDIDATES = 4;
/** After each 2^SKIP_SHIFT bytes without a match, the search takes longer steps. */
const SKIP_SHIFT = 5;
const DICTIONARY_HASH_BITS = 15;
const RECENT_HASH_BITS = 12;

/** Compresses many short inputs with one dictionary, each into a block of its own. */
export class Lz4Encoder {
  readonly #dictionary: Uint8Array;
  /** The last position of each hash in the dictionary, and for each the one before, plus 1. */
  readonly #heads = new Uint16Array(2 ** DICTIONARY_HASH_BITS);
  readonly #earlier: Uint16Array;
  /** The last position of each hash in the input, plus `#base`. Lower numbers are outdated. */
  readonly #recent = new Int32Array(2 ** RECENT_HASH_BITS);
  #base = 1;
  /** The distance of the match that `#findMatch` has found. */
  #distance = 0;

  constructor(dictionary: Uint8Array) {
    this.#dictionary = dictionary;
    this.#earlier = new Uint16Array(dictionary.length);
    for (let at = 0; at + MIN_MATCH <= dictionary.length; at++) {
      const head = hashAt(dictionary, at) >>> (32 - DICTIONARY_HASH_BITS);
      this.#earlier[at] = this.#heads[head]!;
      this.#heads[head] = at + 1;
    }
  }

  /** Returns the size of the block, or 0 if it does not fit into `target`. */
  encode(input: Uint8Array, target: Uint8Array): number {
    const { length } = input;
    let [to, done] = [0, 0];
    if (this.#base + length >= 2 ** 30) {
      this.#recent.fill(0);
      this.#base = 1;
    }
    for (let at = 0; at + LAST_BYTES <= length;) {
      let matched = this.#findMatch(input, at, length - LAST_LITERALS);
      if (matched < MIN_MATCH) {
        at += 1 + ((at - done) >> SKIP_SHIFT);
        continue;
      }
      const distance = this.#distance;
      for (; at > done && input[at - 1] === this.#byteAt(input, at - 1 - distance); at--) matched++;
      const [count, more] = [at - done, matched - MIN_MATCH];
      if (to + 3 + lengthBytes(count) + count + lengthBytes(more) > target.length) break;
      to = putLiterals(input, done, count, more, target, to);
      target[to] = distance;
      target[to + 1] = distance >> 8;
      to = putLength(target, to + 2, more);
      at += matched;
      done = at;
    }
    this.#base += length;
    const count = length - done;
    if (to + 1 + lengthBytes(count) + count > target.length) return 0;
    return putLiterals(input, done, count, 0, target, to);
  }

  /** Returns the length of the longest match for the bytes from `at` to `end`. */
  #findMatch(input: Uint8Array, at: number, end: number): number {
    const dictionary = this.#dictionary;
    const hash = hashAt(input, at);
    const recent = this.#recent[hash >>> (32 - RECENT_HASH_BITS)]! - this.#base;
    this.#recent[hash >>> (32 - RECENT_HASH_BITS)] = this.#base + at;
    let best = 0;
    if (recent >= 0 && at - recent <= MAX_DISTANCE) {
      best = matchLength(input, at, input, recent, end - at);
      this.#distance = at - recent;
    }
    let place = this.#heads[hash >>> (32 - DICTIONARY_HASH_BITS)]!;
    for (let left = CANDIDATES; left > 0 && place !== 0; left--) {
      const behind = dictionary.length - (place - 1);
      if (at + behind > MAX_DISTANCE) break;
      const length = matchLength(input, at, dictionary, place - 1, Math.min(end - at, behind));
      if (length > best) this.#distance = at + behind;
      best = Math.max(best, length);
      place = this.#earlier[place - 1]!;
    }
    return best;
  }

  /** A negative position is in the dictionary. Returns -1 in front of that. */
  #byteAt(input: Uint8Array, at: number): number {
    if (at >= 0) return input[at]!;
    const dictionary = this.#dictionary;
    return -at > dictionary.length ? -1 : dictionary[dictionary.length + at]!;
  }
}

function hashAt(bytes: Uint8Array, at: number): number {
  const word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  return Math.imul(word, 2_654_435_761);
}

function matchLength(a: Uint8Array, atA: number, b: Uint8Array, atB: number, most: number): number {
  let same = 0;
  while (same < most && a[atA + same] === b[atB + same]) same++;
  return same;
}

function lengthBytes(length: number): number {
  return length < LONG ? 0 : 1 + Math.floor((length - LONG) / 255);
}

function putLength(target: Uint8Array, at: number, length: number): number {
  if (length < LONG) return at;
  let [to, rest] = [at, length - LONG];
  for (; rest >= 255; rest -= 255) target[to++] = 255;
  target[to] = rest;
  return to + 1;
}

/** Writes a token and its literals. `more` is the length of the match beyond `MIN_MATCH`. */
function putLiterals(
  input: Uint8Array,
  from: number,
  count: number,
  more: number,
  target: Uint8Array,
  at: number,
): number {
  target[at] = (Math.min(count, LONG) << 4) | Math.min(more, LONG);
  const to = putLength(target, at + 1, count);
  copyRange(input, from, from + count, target, to);
  return to + count;
}
