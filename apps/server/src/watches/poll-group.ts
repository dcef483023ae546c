import { ByteWriter, writeChange } from '@dle/client/protocol';
import { type DleError, EMPTY_BYTES, type Random } from '@dle/common';
import { type EntryBatch, RecordKind, type RecordView } from '@dle/storage/internal';
import { isSystemKey } from '../state/system-keys.js';
import type { Poll } from './poll.js';
import { RangeIndex, type RangeNode } from './range-index.js';

/** First byte of all keys of the cluster itself. */
const SYSTEM_BYTE = 0xff;

/** Polls that are answered from the same scan of the log. */
export class PollGroup {
  readonly #ranges: RangeIndex<Poll>;
  readonly #nodes = new Map<Poll, RangeNode<Poll>>();
  /** Polls for which the scan has found a change. */
  readonly #changed = new Set<Poll>();
  /** The changes that the scan has found. Polls with overlapping ranges share them. */
  #changes = new ByteWriter();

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

  moveTo(group: PollGroup, poll: Poll): void {
    this.#remove(poll);
    group.add(poll);
  }

  /** The lowest position of a poll in the group. The group must not be empty. */
  get lowestPosition(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { position } of this) lowest = Math.min(lowest, position);
    return lowest;
  }

  /** Scans the entries `from` to `to` of `batch` for changes. */
  scan(batch: EntryBatch, from: number, to: number): void {
    const changes = this.#changes;
    let record: RecordView;
    /** Where the change begins in `changes`; -1 until a poll accepts it. */
    let start = -1;
    const offer = (poll: Poll): void => {
      const { index: revision, kind } = record;
      if (!poll.accepts(revision, batch.bytesAt(revision))) return;
      if (start < 0) {
        start = changes.length;
        const value = kind === RecordKind.delete ? undefined : record.value;
        writeChange(changes, { revision, key: record.key, value });
      }
      poll.add(start, changes.length);
      this.#changed.add(poll);
    };
    batch.slice(from, to).forEachRecord((next) => {
      if (!isClientChange(next)) return;
      record = next;
      start = -1;
      this.#ranges.find(next, offer);
    });
  }

  /** Answers and removes the polls that have changes. The scan has ended at `through`. */
  answerChanged(through: number): void {
    if (this.#changed.size === 0) return;
    const changes = this.#changes.finish();
    this.#changes = new ByteWriter();
    for (const poll of this.#changed) {
      this.#remove(poll);
      poll.answer(through, changes);
    }
    this.#changed.clear();
  }

  /** Answers and removes a poll that has no change up to its position. */
  answerUnchanged(poll: Poll): void {
    this.#remove(poll);
    poll.answer(poll.position, EMPTY_BYTES);
  }

  fail(poll: Poll, error: DleError): void {
    this.#remove(poll);
    poll.fail(error);
  }

  failAll(error: DleError): void {
    this.#changed.clear();
    this.#changes = new ByteWriter();
    for (const poll of [...this]) this.fail(poll, error);
  }

  #remove(poll: Poll): void {
    this.#ranges.remove(this.#nodes.get(poll)!);
    this.#nodes.delete(poll);
  }
}

/** Whether the record puts or deletes a key of a client. */
function isClientChange(record: RecordView): boolean {
  const { kind, bytes, keyStart } = record;
  if (kind !== RecordKind.put && kind !== RecordKind.delete) return false;
  return bytes[keyStart] !== SYSTEM_BYTE || !isSystemKey(record.key);
}
