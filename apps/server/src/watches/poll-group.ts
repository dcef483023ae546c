import { DleError, MAX_VALUE_BYTES, type Random } from '@dle/common';
import { ByteWriter, writeChange } from '@dle/protocol';
import { type ChangeCursor, ChangeKind } from '../feed/changes.js';
import { RangeIndex, type RangeNode } from '../feed/range-index.js';
import { stringIn } from '../state/lifetime-records.js';
import type { Poll } from './poll.js';
import type { Reading, StringHistory } from './string-history.js';

/** A scan can pause after it has compared so many changes and polls. */
const STEP_WORK = 20_000;
/** A scan ends with the entry in which it has found so many changes for all its polls together. */
const MAX_CHANGES = 1_000_000;
/** The same for their size. A small entry can change large strings. */
const MAX_BYTES = 16 * 1024 * 1024;

/** Polls that are answered from the same scan of the log. */
export class PollGroup {
  /** Set from when the disk begins to read entries for the group until its next scan. */
  load: { readonly from: number; isDone: boolean } | undefined;
  readonly #ranges: RangeIndex<Poll>;
  readonly #nodes = new Map<Poll, RangeNode<Poll>>();

  constructor(components: { readonly random: Random }) {
    this.#ranges = new RangeIndex(components);
  }

  get size(): number {
    return this.#nodes.size;
  }

  [Symbol.iterator](): IterableIterator<Poll> {
    return this.#nodes.keys();
  }

  add(poll: Poll): void {
    this.#nodes.set(poll, this.#ranges.add(poll.range, poll));
  }

  /** Returns whether `poll` was in the group. */
  remove(poll: Poll): boolean {
    const node = this.#nodes.get(poll);
    if (node !== undefined) this.#ranges.remove(node);
    return this.#nodes.delete(poll);
  }

  /** The lowest position of a poll in the group. The group must not be empty. */
  get lowestPosition(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { position } of this) lowest = Math.min(lowest, position);
    return lowest;
  }

  /**
   * Scans changes, and answers the polls that have changes there. Returns the revision
   * at which it has ended. While it pauses, polls may be removed, but none may be added.
   */
  *scan(change: ChangeCursor, history: StringHistory): Reading<number> {
    // Polls with overlapping ranges share the changes.
    const changes = new ByteWriter();
    const changed: Poll[] = [];
    let [work, found, through] = [0, 0, 0];
    /** Where the change begins in `changes`; -1 until a poll accepts it. */
    let start = -1;
    const offer = (poll: Poll): void => {
      const { revision, kind } = change;
      work++;
      if (!poll.accepts(revision, change.entryBytes)) return;
      if (start < 0) {
        start = changes.length;
        const value = kind === ChangeKind.delete ? undefined : change.value;
        writeChange(changes, { revision, key: change.key, value });
      }
      if (!poll.hasChanges) changed.push(poll);
      poll.add(start, changes.length);
      found++;
    };
    for (;;) {
      const hasNext = change.next();
      if (!hasNext) through = change.through;
      const isFull = found >= MAX_CHANGES || changes.length >= MAX_BYTES;
      if (!hasNext || (isFull && change.revision > through)) break;
      through = change.revision;
      start = -1;
      if (!change.isOfKey || !change.isNative) continue;
      if (change.kind !== ChangeKind.string) this.#ranges.find(change, offer);
      else yield* this.#offerString(change, history, changes, changed);
      if (++work < STEP_WORK) continue;
      work = 0;
      yield;
    }
    const bytes = changes.finish();
    for (const poll of changed) {
      if (this.#nodes.has(poll)) poll.answer(through, bytes);
      yield;
    }
    return through;
  }

  /** Adds a change of a paged string to its polls. Its value is built only if one accepts it. */
  *#offerString(
    change: ChangeCursor,
    history: StringHistory,
    changes: ByteWriter,
    changed: Poll[],
  ): Reading {
    const { key, revision, entryBytes } = change;
    const stored = stringIn(change.value)!;
    const { length } = stored.head;
    const bytes = entryBytes + (length > MAX_VALUE_BYTES ? 0 : length);
    const polls: Poll[] = [];
    this.#ranges.find(change, (poll) => {
      if (poll.accepts(revision, bytes)) polls.push(poll);
    });
    if (polls.length === 0) return;
    const value = yield* history.valueAt({ key, revision, stored });
    const start = changes.length;
    if (value !== undefined) writeChange(changes, { revision, key, value });
    for (const poll of polls) {
      if (!this.#nodes.has(poll)) continue;
      if (value === undefined) poll.fail(stringGone(revision));
      else {
        if (!poll.hasChanges) changed.push(poll);
        poll.add(start, changes.length);
      }
    }
  }
}

function stringGone(revision: number): DleError {
  const message =
    `the value of a Redis string at revision ${revision} is gone: its key was replaced or deleted. ` +
    'Read the current state, and watch from its revision';
  const details = { after: revision - 1, first: revision + 1 };
  return new DleError('DLE_HISTORY_GONE', message, { details });
}
