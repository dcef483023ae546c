import { DleError, MAX_VALUE_BYTES, type Random } from '@dle/common';
import { ByteWriter, writeChange } from '@dle/protocol';
import { type ChangeCursor, ChangeKind } from '../feed/changes.js';
import { RangeIndex, type RangeNode } from '../feed/range-index.js';
import { stringIn } from '../records/lifetime-records.js';
import { isOnlyBase } from '../records/string-records.js';
import type { Reading } from './log-puts.js';
import type { Poll } from './poll.js';
import type { StringHistory } from './string-history.js';

/** A scan can yield to the event loop after this many comparisons of changes with polls. */
const STEP_WORK = 20_000;
/** A scan stops at the end of an entry once it has found this many changes for all its polls. */
const MAX_CHANGES = 1_000_000;
/** A scan also stops once its changes have this size. A small entry can change large strings. */
const MAX_BYTES = 16 * 1024 * 1024;

/** Polls that are answered from the same scan of the log. */
export class PollSet {
  /** The read of the log that these polls need next. It stays set until the next scan. */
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

  /** Returns whether `poll` was in the set. */
  remove(poll: Poll): boolean {
    const node = this.#nodes.get(poll);
    if (node !== undefined) this.#ranges.remove(node);
    return this.#nodes.delete(poll);
  }

  /** The lowest position of a poll in the set. The set must not be empty. */
  get lowestPosition(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { position } of this) lowest = Math.min(lowest, position);
    return lowest;
  }

  /**
   * Scans the changes, and answers each poll that has changes among them. Returns the last revision
   * that was scanned. While the scan is paused, polls may be removed, but none may be added.
   */
  *scan(change: ChangeCursor, history: StringHistory): Reading<number> {
    // Each change is encoded once into this buffer, which polls with overlapping ranges share.
    const changes = new ByteWriter();
    const changed: Poll[] = [];
    let [work, found, through] = [0, 0, 0];
    /** The offset of the current change in `changes`, or -1 until a poll accepts the change. */
    let start = -1;
    const offer = (poll: Poll): void => {
      const { revision, kind } = change;
      work++;
      if (!poll.accepts(revision, change.entryBytes)) return;
      if (start < 0) {
        start = changes.length;
        const value = kind === ChangeKind.delete ? undefined : change.value;
        const isLabel = kind === ChangeKind.collection;
        writeChange(changes, { revision, key: change.key, value, isLabel });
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

  /**
   * Adds a change of a paged string to the polls that watch its key. The value of the string is
   * rebuilt only if a poll accepts the change.
   */
  *#offerString(
    change: ChangeCursor,
    history: StringHistory,
    changes: ByteWriter,
    changed: Poll[],
  ): Reading {
    const { key, revision, entryBytes } = change;
    const stored = stringIn(change.value)!;
    const { length } = stored.head;
    const isLabel = length > MAX_VALUE_BYTES;
    const bytes = entryBytes + (isLabel ? 0 : length);
    const polls: Poll[] = [];
    this.#ranges.find(change, (poll) => {
      if (poll.accepts(revision, bytes)) polls.push(poll);
    });
    if (polls.length === 0) return;
    const value = yield* history.valueAt({ key, revision, stored });
    // This revision has not changed the value, and the one that has ended it is still to come.
    if (value === undefined && isOnlyBase(stored)) return;
    const start = changes.length;
    if (value !== undefined) writeChange(changes, { revision, key, value, isLabel });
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
