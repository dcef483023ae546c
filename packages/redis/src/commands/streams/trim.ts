import type { Command } from '../../backend.js';
import { isWord } from '../../protocol/words.js';
import { integerIn, refusal } from '../arguments.js';
import { type Id, idIn, isSign } from './ids.js';
import type { Stream } from './stream.js';

/** A trim with `~` waits until it can remove this many entries, or a quarter of those that stay. */
const BATCH_ENTRIES = 100;
/** A trim with `~` ends after so many entries, unless it has a `LIMIT`. */
const DEFAULT_LIMIT = 10_000;

const TWO_STRATEGIES = refusal(
  'syntax error, MAXLEN and MINID options at the same time are not compatible',
);
const NEGATIVE_LENGTH = refusal('The MAXLEN argument must be >= 0.');
const NEGATIVE_LIMIT = refusal('The LIMIT argument must be >= 0.');
const ONLY_LIMIT = refusal(
  'syntax error, LIMIT cannot be used without specifying a trimming strategy',
);
const NO_STRATEGY = refusal('syntax error, XTRIM must be called with a trimming strategy');
const EXACT_LIMIT = refusal('syntax error, LIMIT cannot be used without the special ~ option');

/** The options of `XADD` and `XTRIM` that remove the oldest entries. */
export class Trim {
  /** The number of entries that stay, or the lowest id that stays. */
  #keeps: number | Id | undefined;
  #isApproximate = false;
  #limit: number | undefined;

  /** Reads the option at `at`. Returns its number of words, or 0 for another. @throws Refusal */
  read(words: Command, at: number): number {
    const word = words[at]!;
    const next = words[at + 1];
    if (next === undefined) return 0;
    if (isWord(word, 'limit')) {
      this.#limit = integerIn(next);
      if (this.#limit < 0) throw NEGATIVE_LIMIT;
      return 2;
    }
    const isLength = isWord(word, 'maxlen');
    if (!isLength && !isWord(word, 'minid')) return 0;
    if (this.#keeps !== undefined) throw TWO_STRATEGIES;
    const hasSign = at + 2 < words.length && (isSign(next, '~') || isSign(next, '='));
    const threshold = hasSign ? words[at + 2]! : next;
    this.#isApproximate = hasSign && isSign(next, '~');
    this.#keeps = isLength ? integerIn(threshold) : idIn(threshold);
    if (typeof this.#keeps === 'number' && this.#keeps < 0) throw NEGATIVE_LENGTH;
    return hasSign ? 3 : 2;
  }

  /** Checks the options together. @throws Refusal */
  check(isRequired: boolean): void {
    if (this.#keeps === undefined && this.#limit) throw ONLY_LIMIT;
    if (this.#keeps === undefined && isRequired) throw NO_STRATEGY;
    if (this.#limit !== undefined && !this.#isApproximate) throw EXACT_LIMIT;
  }

  /** Returns the number of removed entries. The caller saves the stream. */
  apply(stream: Stream): number {
    const keeps = this.#keeps;
    if (keeps === undefined) return 0;
    const { entries } = stream;
    const excess = typeof keeps === 'number' ? entries.size - keeps : entries.rankOf(keeps);
    if (excess <= 0) return 0;
    let count = excess;
    if (this.#isApproximate) {
      const batch = Math.max(1, Math.min(BATCH_ENTRIES, Math.floor((entries.size - excess) / 4)));
      const limit = this.#limit === 0 ? excess : (this.#limit ?? DEFAULT_LIMIT);
      count = Math.min(excess - (excess % batch), limit);
    }
    entries.removeAt(0, count);
    return count;
  }
}
