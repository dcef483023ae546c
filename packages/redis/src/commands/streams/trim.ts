import type { Command } from '../../backend.js';
import { refusal } from '../../protocol/errors.js';
import { isWord } from '../../protocol/words.js';
import { integerIn } from '../arguments.js';
import { type Id, idIn, isSign } from './ids.js';
import { fillNode, mayFillFirstNode, nodeStartAtLeast, wholeNodes } from './redis-nodes.js';
import type { Stream } from './stream.js';

/**
 * `XADD` with `~` trims only when the excess entries would fill this many nodes. It then keeps the
 * node at the threshold.
 */
const EXCESS_NODES = 1.5;
/**
 * `XTRIM` with `~` also waits for `EXCESS_NODES`, but only while the excess is below this share of
 * the stream.
 */
const SMALL_SHARE = 0.1;
/**
 * A stream that keeps fewer entries than this does not wait for `EXCESS_NODES`: the additional half
 * node would be most of its length.
 */
const SHORT_LENGTH = 100;
/** With a `LIMIT` up to this, a trim removes exactly the nodes that Redis removes. */
const SMALL_LIMIT = 1_000;
/** Without a `LIMIT`, a trim with `~` removes at most this many entries. */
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

  /**
   * Reads the option at `at`. Returns its number of words, or 0 if it is not an option for
   * trimming.
   *
   * @throws Refusal
   */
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

  /**
   * Trims the stream, and returns the number of removed entries. The caller saves the stream. For
   * `XADD`, `added` is the value of the new entry.
   */
  apply(stream: Stream, added?: string): number {
    const keeps = this.#keeps;
    if (keeps === undefined) return 0;
    const { entries } = stream;
    const excess = typeof keeps === 'number' ? entries.size - keeps : entries.rankOf(keeps);
    if (excess <= 0) return 0;
    const count = this.#isApproximate ? this.#approximate(stream, excess, added) : excess;
    if (!this.#isApproximate) stream.isCut = true;
    if (count === entries.size) stream.isCut = false;
    entries.removeAt(0, count);
    return count;
  }

  /**
   * Returns how many entries a trim with `~` removes: as many as in Redis, or fewer if the bounds
   * of its nodes are unknown. Redis keeps each node that has an entry that must stay.
   */
  #approximate(stream: Stream, excess: number, added: string | undefined): number {
    const { entries, hasWholeNodes } = stream;
    const { size } = entries;
    // Finding the end of a node reads all its entries, and job queues trim after each job. So cheap
    // checks first rule out that a whole node can go.
    if (hasWholeNodes && excess < size && size - excess < SHORT_LENGTH) {
      if (!mayFillFirstNode(entries, excess)) return 0;
    } else if (excess < size * (added === undefined ? SMALL_SHARE : 1)) {
      if (!fillNode(excess / EXCESS_NODES, added ?? entries.first().value)) return 0;
    }
    const limit = this.#limit ?? DEFAULT_LIMIT;
    const most = Math.min(excess, limit || excess);
    if (most === size) return size;
    if (hasWholeNodes && most <= DEFAULT_LIMIT) return wholeNodes(entries, most);
    stream.isCut = true;
    const count = nodeStartAtLeast(entries, excess);
    if (limit === 0 || limit >= excess) return count;
    const certain = nodeStartAtLeast(entries, limit);
    // With a small `LIMIT`, the lower bound would remove almost nothing, and the stream would grow.
    const isSmall = certain < limit && limit <= SMALL_LIMIT;
    return Math.min(count, isSmall ? wholeNodes(entries, limit) : certain);
  }
}
