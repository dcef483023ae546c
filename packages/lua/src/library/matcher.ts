import { allocate, work } from '../runtime/budget.js';
import { isDigit, isSpace } from '../runtime/numbers.js';
import { fail } from '../runtime/stack.js';
import { hasAt, untilZero } from '../runtime/text.js';
import type { Value } from '../runtime/values.js';

const MAX_CAPTURES = 32;
/**
 * The maximum depth of backtracking: the number of pattern items that can wait for another attempt.
 */
const MAX_DEPTH = 1_000;
/**
 * Special values for the length of a capture: one that is still open, and a position capture `()`.
 */
const OPEN = -1;
const POSITION = -2;
const NO_MATCH = -1;

const [DOLLAR, PERCENT, OPENING, CLOSING, STAR, PLUS] = [36, 37, 40, 41, 42, 43];
const [MINUS, DOT, QUESTION, SET, SET_END, CARET] = [45, 46, 63, 91, 93, 94];

const isLower = (code: number) => code >= 97 && code <= 122;
const isUpper = (code: number) => code >= 65 && code <= 90;
const isWord = (code: number) => isLower(code) || isUpper(code) || isDigit(code);
const CLASSES: Record<string, (code: number) => boolean> = {
  a: (code) => isLower(code) || isUpper(code),
  c: (code) => code < 32 || code === 127,
  d: isDigit,
  l: isLower,
  p: (code) => code > 32 && code < 127 && !isWord(code),
  s: isSpace,
  u: isUpper,
  w: isWord,
  x: (code) => isDigit(code) || ((code | 32) >= 97 && (code | 32) <= 102),
  z: (code) => code === 0,
};

/** For each letter after `%` that names a class, which bytes belong to it. */
const MEMBERS: (readonly boolean[] | undefined)[] = new Array(256).fill(undefined);
for (const [letter, isMember] of Object.entries(CLASSES)) {
  const members = Array.from({ length: 256 }, (_, code) => isMember(code));
  MEMBERS[letter.charCodeAt(0)] = members;
  MEMBERS[letter.charCodeAt(0) - 32] = members.map((is) => !is);
}

function isInClass(code: number, letter: number): boolean {
  return MEMBERS[letter]?.[code] ?? code === letter;
}

/** Matches a Lua pattern by backtracking. Each step counts as work. */
export class Matcher {
  readonly #text: string;
  readonly #pattern: string;
  /** The start and the length of each capture. */
  readonly #captures: number[] = [];
  #depth = 0;

  constructor(text: string, pattern: string) {
    work(40);
    this.#text = text;
    this.#pattern = untilZero(pattern);
  }

  /** Matches the pattern from its character `from` on at `start`. Returns the end, or -1. */
  matchAt(start: number, from: number): number {
    if (this.#captures.length > 0) this.#captures.length = 0;
    this.#depth = 0;
    return this.#match(start, from);
  }

  /** The captures of the last match. */
  captures(): Value[] {
    const values: Value[] = [];
    for (let at = 0; at * 2 < this.#captures.length; at++) values.push(this.capture(at, 0, 0));
    return values;
  }

  /** Returns the captures, or the whole match if the pattern has none. */
  results(start: number, end: number): Value[] {
    return this.#captures.length === 0 ? [this.capture(0, start, end)] : this.captures();
  }

  capture(number: number, start: number, end: number): string | number {
    allocate(32);
    if (number * 2 >= this.#captures.length) {
      return number === 0 ? this.#text.slice(start, end) : fail('invalid capture index');
    }
    const from = this.#captures[number * 2]!;
    const length = this.#captures[number * 2 + 1]!;
    if (length === OPEN) fail('unfinished capture');
    return length === POSITION ? from + 1 : this.#text.slice(from, from + length);
  }

  #code(at: number): number {
    return at < this.#pattern.length ? this.#pattern.charCodeAt(at) : 0;
  }

  #match(start: number, from: number): number {
    if (++this.#depth > MAX_DEPTH) fail('pattern too complex');
    const end = this.#matchItems(start, from);
    this.#depth--;
    return end;
  }

  #matchItems(start: number, from: number): number {
    let at = start;
    for (let item = from; at !== NO_MATCH;) {
      work(12);
      const code = this.#code(item);
      const next = this.#code(item + 1);
      if (code === 0) return at;
      if (code === OPENING) return this.#open(at, item + 1, next === CLOSING);
      if (code === CLOSING) return this.#close(at, item + 1);
      if (code === DOLLAR && next === 0) return at === this.#text.length ? at : NO_MATCH;
      if (code === PERCENT && next === 98) {
        at = this.#balanced(at, item + 2);
        item += 4;
      } else if (code === PERCENT && next === 102) {
        if (this.#code(item + 2) !== SET) fail("missing '[' after '%f' in pattern");
        const end = this.#itemEnd(item + 2);
        const wasIn = this.#isInSet(this.#text.charCodeAt(at - 1) || 0, item + 2, end);
        if (wasIn || !this.#isInSet(this.#text.charCodeAt(at) || 0, item + 2, end)) return NO_MATCH;
        item = end;
      } else if (code === PERCENT && isDigit(next)) {
        at = this.#again(at, next - 49);
        item += 2;
      } else {
        const end = this.#itemEnd(item);
        const suffix = this.#code(end);
        if (suffix === STAR) return this.#longest(at, item, end);
        if (suffix === MINUS) return this.#shortest(at, item, end);
        const fits = this.#fits(at, item, end);
        if (suffix === PLUS) return fits ? this.#longest(at + 1, item, end) : NO_MATCH;
        if (suffix === QUESTION) {
          const found = fits ? this.#match(at + 1, end + 1) : NO_MATCH;
          if (found !== NO_MATCH) return found;
          item = end + 1;
        } else {
          at = fits ? at + 1 : NO_MATCH;
          item = end;
        }
      }
    }
    return NO_MATCH;
  }

  /** The end of the character, class or set at `item`. */
  #itemEnd(item: number): number {
    const code = this.#code(item);
    if (code === PERCENT) {
      return this.#code(item + 1) === 0 ? fail("malformed pattern (ends with '%')") : item + 2;
    }
    if (code !== SET) return item + 1;
    let at = this.#code(item + 1) === CARET ? item + 2 : item + 1;
    do {
      work(3);
      if (this.#code(at) === 0) fail("malformed pattern (missing ']')");
      at += this.#code(at) === PERCENT && this.#code(at + 1) !== 0 ? 2 : 1;
    } while (this.#code(at) !== SET_END);
    return at + 1;
  }

  #fits(at: number, item: number, end: number): boolean {
    if (at >= this.#text.length) return false;
    work(6);
    const found = this.#text.charCodeAt(at);
    const code = this.#code(item);
    if (code === PERCENT) return isInClass(found, this.#code(item + 1));
    return code === SET ? this.#isInSet(found, item, end) : code === DOT || code === found;
  }

  #isInSet(found: number, item: number, end: number): boolean {
    const isNegated = this.#code(item + 1) === CARET;
    for (let at = item + (isNegated ? 2 : 1); at < end - 1; at++) {
      work(3);
      const code = this.#code(at);
      if (code === PERCENT) {
        if (isInClass(found, this.#code(++at))) return !isNegated;
      } else if (this.#code(at + 1) === MINUS && at + 3 < end) {
        at += 2;
        if (code <= found && found <= this.#code(at)) return !isNegated;
      } else if (code === found) {
        return !isNegated;
      }
    }
    return isNegated;
  }

  #longest(start: number, item: number, end: number): number {
    let at = start;
    while (this.#fits(at, item, end)) at++;
    for (; at >= start; at--) {
      const found = this.#match(at, end + 1);
      if (found !== NO_MATCH) return found;
    }
    return NO_MATCH;
  }

  #shortest(start: number, item: number, end: number): number {
    for (let at = start; ; at++) {
      const found = this.#match(at, end + 1);
      if (found !== NO_MATCH || !this.#fits(at, item, end)) return found;
    }
  }

  #open(at: number, item: number, isPosition: boolean): number {
    const captures = this.#captures;
    if (captures.length >= MAX_CAPTURES * 2) fail('too many captures');
    captures.push(at, isPosition ? POSITION : OPEN);
    const found = this.#match(at, isPosition ? item + 1 : item);
    if (found === NO_MATCH) {
      captures.pop();
      captures.pop();
    }
    return found;
  }

  #close(at: number, item: number): number {
    const captures = this.#captures;
    const open = captures.lastIndexOf(OPEN);
    if (open < 0) fail('invalid pattern capture');
    captures[open] = at - captures[open - 1]!;
    const found = this.#match(at, item);
    if (found === NO_MATCH) captures[open] = OPEN;
    return found;
  }

  /** Matches `%1`. */
  #again(at: number, number: number): number {
    const length = this.#captures[number * 2 + 1];
    if (length === undefined || length === OPEN) fail('invalid capture index');
    if (length === POSITION) return NO_MATCH;
    const from = this.#captures[number * 2]!;
    return hasAt(this.#text, this.#text.slice(from, from + length), at) ? at + length : NO_MATCH;
  }

  /** Matches `%b()`. */
  #balanced(start: number, item: number): number {
    const text = this.#text;
    const opening = this.#code(item);
    const closing = this.#code(item + 1);
    if (opening === 0 || closing === 0) fail('unbalanced pattern');
    if (text.charCodeAt(start) !== opening) return NO_MATCH;
    for (let at = start + 1, open = 1; at < text.length; at++) {
      work(4);
      const code = text.charCodeAt(at);
      if (code === closing) {
        if (--open === 0) return at + 1;
      } else if (code === opening) {
        open++;
      }
    }
    return NO_MATCH;
  }
}
