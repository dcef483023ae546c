import type { DleError } from '@dle/common';
import type { KeyBounds, WatchAnswer } from '@dle/protocol';
import type { LongPoll } from '../../base/shared/long-polls.js';
import { thresholds } from '../../base/shared/thresholds.js';

/** Called once, with the answer to a poll or with an error. */
export type SettlePoll = (
  error: DleError | undefined,
  answer: Omit<WatchAnswer, 'leader'> | undefined,
) => void;

export interface PollOptions {
  readonly range: KeyBounds;
  readonly after: number;
  /** The time at which the poll is answered even without a change, in monotonic milliseconds. */
  readonly deadline: number;
  readonly isGone: () => boolean;
  /**
   * Whether the revision `after` is so old that the log may soon purge it. The poll is then
   * answered without a change, so that the client continues from a later revision.
   */
  readonly isOutdated: (after: number) => boolean;
  readonly settle: SettlePoll;
}

/** One long poll of a watch. It asks for the changes in `range` after the revision `after`. */
export class Poll implements LongPoll {
  readonly range: KeyBounds;
  readonly bytes: number;
  readonly deadline: number;
  readonly isGone: () => boolean;
  /** No key in the range has changed between the revisions `after` and `position`. */
  position: number;
  readonly #after: number;
  readonly #isOutdated: PollOptions['isOutdated'];
  readonly #settle: SettlePoll;
  /** The changes for this poll, as pairs of start and end offsets in the buffer of the scan. */
  #places: number[] = [];
  #bytes = 0;
  /** Revision of the last change for this poll. */
  #revision = 0;
  /** Last revision in the answer. Set when the answer is full. */
  #through: number | undefined;

  constructor({ range, after, deadline, isGone, isOutdated, settle }: PollOptions) {
    this.range = range;
    this.bytes = range.gte.length + (range.lt?.length ?? 0);
    this.deadline = deadline;
    this.isGone = isGone;
    this.position = after;
    this.#after = after;
    this.#isOutdated = isOutdated;
    this.#settle = settle;
  }

  get until(): number {
    return this.#isOutdated(this.#after) ? Number.NEGATIVE_INFINITY : this.deadline;
  }

  /** Whether a scan has found a change for this poll. */
  get hasChanges(): boolean {
    return this.#places.length > 0;
  }

  /** Whether a change of `revision` belongs into the answer. Its entry has `entryBytes` bytes. */
  accepts(revision: number, entryBytes: number): boolean {
    if (revision <= this.position || this.#through !== undefined) return false;
    if (revision === this.#revision) return true;
    if (this.#bytes > 0 && this.#bytes + entryBytes > thresholds.watchAnswerBytes) {
      this.#through = revision - 1;
      return false;
    }
    this.#revision = revision;
    return true;
  }

  /** Adds the change between the offsets `start` and `end` in the buffer of the scan. */
  add(start: number, end: number): void {
    const places = this.#places;
    this.#bytes += end - start;
    if (places.at(-1) === start) places[places.length - 1] = end;
    else places.push(start, end);
  }

  /** Answers with the accepted parts of `changes`. The scan has ended at the revision `through`. */
  answer(through: number, changes: Uint8Array): void {
    const parts: Uint8Array[] = [];
    for (let at = 0; at < this.#places.length; at += 2) {
      const [start, end] = [this.#places[at]!, this.#places[at + 1]!];
      // A small part is copied, so that a slow client does not keep the whole buffer in memory.
      if (end - start === changes.length) parts.push(changes);
      else if ((end - start) * 2 < changes.buffer.byteLength) parts.push(changes.slice(start, end));
      else parts.push(changes.subarray(start, end));
    }
    this.#settle(undefined, { through: this.#through ?? through, changes: parts });
  }

  fail(error: DleError): void {
    this.#settle(error, undefined);
  }
}
