import type { Sliced } from '@dle/common/internal';

const STAR = 42;
const QUESTION = 63;
const OPEN = 91;
const CLOSE = 93;
const BACKSLASH = 92;
const CARET = 94;
const DASH = 45;

/**
 * A glob match that can pause and resume. In the worst case, its time is the product of the lengths
 * of pattern and text.
 */
export class GlobMatch {
  /**
   * The position in the pattern after the last star, from which the match resumes when it
   * backtracks.
   */
  #afterStar = -1;
  #taken = 0;

  /**
   * Returns whether `text` matches. Returns undefined after it has backtracked `retries` times: the
   * next call, with the same pattern and text, continues from there. Between two backtracks, it
   * reads the pattern at most once.
   */
  advance(pattern: Uint8Array, text: Uint8Array, retries: number): boolean | undefined {
    let afterStar = this.#afterStar;
    let taken = this.#taken;
    this.#afterStar = -1;
    this.#taken = 0;
    let at = Math.max(afterStar, 0);
    let next = taken;
    let left = retries;
    while (next < text.length) {
      if (at < pattern.length && pattern[at] === STAR) {
        afterStar = ++at;
        if (at === pattern.length) return true;
        taken = next;
        continue;
      }
      const end = at < pattern.length ? matchOne(pattern, at, text[next]!) : -1;
      if (end >= 0) {
        at = end;
        next++;
        continue;
      }
      if (afterStar < 0) return false;
      at = afterStar;
      next = ++taken;
      if (--left < 0) {
        this.#afterStar = afterStar;
        this.#taken = taken;
        return undefined;
      }
    }
    while (pattern[at] === STAR) at++;
    return at >= pattern.length;
  }
}

/**
 * The matcher for matches without pauses. It keeps no state between them, so all callers share it.
 */
const WHOLE = new GlobMatch();

/** Whether `text` matches a pattern of `KEYS`: `*`, `?`, `[abc]`, `[^a-c]`, and `\` before a character. */
export function matchesGlob(pattern: Uint8Array, text: Uint8Array): boolean {
  return WHOLE.advance(pattern, text, text.length) === true;
}

/**
 * Matches one byte against the pattern element at `at`. Returns the position after that element, or
 * -1.
 */
function matchOne(pattern: Uint8Array, at: number, byte: number): number {
  const first = pattern[at]!;
  if (first === QUESTION) return at + 1;
  if (first === OPEN) return matchSet(pattern, at + 1, byte);
  const isEscaped = first === BACKSLASH && at + 1 < pattern.length;
  const position = isEscaped ? at + 1 : at;
  return pattern[position] === byte ? position + 1 : -1;
}

/**
 * Does the same as `matchOne` for `[…]`. As in Redis, a `[` without `]` extends to the end of the
 * pattern.
 */
function matchSet(pattern: Uint8Array, start: number, byte: number): number {
  const isInverted = pattern[start] === CARET;
  let at = isInverted ? start + 1 : start;
  let isFound = false;
  while (at < pattern.length && pattern[at] !== CLOSE) {
    if (pattern[at] === BACKSLASH && at + 1 < pattern.length) {
      at++;
      if (pattern[at] === byte) isFound = true;
    } else if (at + 2 < pattern.length && pattern[at + 1] === DASH) {
      const low = Math.min(pattern[at]!, pattern[at + 2]!);
      const high = Math.max(pattern[at]!, pattern[at + 2]!);
      if (byte >= low && byte <= high) isFound = true;
      at += 2;
    } else if (pattern[at] === byte) {
      isFound = true;
    }
    at++;
  }
  return isFound === isInverted ? -1 : Math.min(at + 1, pattern.length);
}

/** Returns the literal prefix of a pattern. Each matching text begins with it. */
export function globPrefix(pattern: Uint8Array): Uint8Array {
  const end = pattern.findIndex(
    (byte) => byte === STAR || byte === QUESTION || byte === OPEN || byte === BACKSLASH,
  );
  return end < 0 ? pattern : pattern.subarray(0, end);
}

/** Matching may pause after this many byte comparisons. */
export const STEPS_PER_SLICE = 100_000;

export function* matchInSlices(
  match: GlobMatch,
  pattern: Uint8Array,
  text: Uint8Array,
): Sliced<boolean> {
  const retries = Math.ceil(STEPS_PER_SLICE / (pattern.length + 1));
  for (;;) {
    const isMatch = match.advance(pattern, text, retries);
    if (isMatch !== undefined) return isMatch;
    yield;
  }
}
