import { DleError, MAX_VALUE_BYTES, type Random } from '@dle/common';
import { ByteWriter, writeChange } from '@dle/protocol';
import { type EntryBatch, RecordKind, RecordView } from '@dle/storage/internal';
import { isSystemKey } from '../state/system-keys.js';
import type { Poll } from './poll.js';
import { RangeIndex, type RangeNode } from './range-index.js';
import { isStringLabel, stringChangeIn } from './string-changes.js';
import type { StringChange, StringHistory } from './string-history.js';

/** First byte of all keys of the cluster itself. */
const SYSTEM_BYTE = 0xff;

/** A scan can pause after it has compared so many records and polls. */
const STEP_WORK = 20_000;
/** A scan ends with the entry in which it has found so many changes for all its polls together. */
const MAX_CHANGES = 1_000_000;
/** The same for their size. A small entry can change large strings. */
const MAX_BYTES = 16 * 1024 * 1024;

/** Polls that are answered from the same scan of the log. */
export class PollGroup {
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
   * Scans consecutive entries, and answers the polls that have changes there. Returns the revision
   * at which it has ended. While it pauses, polls may be removed, but none may be added.
   */
  *scan(batches: readonly EntryBatch[], history: StringHistory): Generator<void, number> {
    // Polls with overlapping ranges share the changes.
    const changes = new ByteWriter();
    const changed: Poll[] = [];
    let [work, found, through] = [0, 0, 0];
    let record: RecordView;
    let entryBytes: number;
    /** Where the change begins in `changes`; -1 until a poll accepts it. */
    let start = -1;
    const offer = (poll: Poll): void => {
      const { index: revision, kind } = record;
      work++;
      if (!poll.accepts(revision, entryBytes)) return;
      if (start < 0) {
        start = changes.length;
        const value = kind === RecordKind.delete ? undefined : record.value;
        writeChange(changes, { revision, key: record.key, value });
      }
      if (!poll.hasChanges) changed.push(poll);
      poll.add(start, changes.length);
      found++;
    };
    scanning: for (const batch of batches) {
      record = new RecordView(batch.bytes);
      while (record.end < batch.bytes.length) {
        record.moveTo(record.end);
        const isFull = found >= MAX_CHANGES || changes.length >= MAX_BYTES;
        if (isFull && record.index > through) break scanning;
        through = record.index;
        entryBytes = batch.bytesAt(through);
        start = -1;
        if (!isClientChange(record)) {
          const string = stringChangeIn(record);
          if (string) yield* this.#offerString(string, entryBytes, history, changes, changed);
        } else if (!isStringLabel(record)) this.#ranges.find(record, offer);
        if (++work < STEP_WORK) continue;
        work = 0;
        yield;
      }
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
    change: StringChange,
    entryBytes: number,
    history: StringHistory,
    changes: ByteWriter,
    changed: Poll[],
  ): Generator<void> {
    const { key, revision } = change;
    const { length } = change.stored.head;
    const bytes = entryBytes + (length > MAX_VALUE_BYTES ? 0 : length);
    const polls: Poll[] = [];
    this.#ranges.find({ bytes: key, keyStart: 0, keyLength: key.length }, (poll) => {
      if (poll.accepts(revision, bytes)) polls.push(poll);
    });
    if (polls.length === 0) return;
    const value = yield* history.valueAt(change);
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

/** Whether the record puts or deletes a key of a client. */
function isClientChange(record: RecordView): boolean {
  const { kind, bytes, keyStart } = record;
  if (kind !== RecordKind.put && kind !== RecordKind.delete) return false;
  return bytes[keyStart] !== SYSTEM_BYTE || !isSystemKey(record.key);
}
