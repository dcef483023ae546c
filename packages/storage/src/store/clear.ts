import { compareBytes, DleError, isDleError } from '@dle/common';
import type { Background } from '../background/background.js';
import type { Compactor } from '../compaction/compactor.js';
import type { KeyState } from '../keyspace/key-state.js';
import { isWhole, type KeySpan } from '../log/key-span.js';
import type { Log } from '../log/log.js';
import { recordBytes } from '../log/record.js';
import { keyAfter, type Range, rangeOf, spanOf } from '../scan/range.js';
import type { RangeScans } from '../scan/range-scans.js';
import type { ClearOptions, Snapshot } from '../scan/types.js';
import { MANY_CLEARS, MAX_BATCH_BYTES, MAX_CLEARS, MAX_ENTRY_RECORDS } from '../shared/limits.js';
import type { GroupWriter } from './group-writer.js';
import { checkWriteOptions } from './options.js';

/** Up to this many keys are deleted by a batch, and more by a clear record. */
const FEW_KEYS = 1_000;
/**
 * A clear record begins a segment. That is worth it if deletes would take more than a few percent
 * of a segment.
 */
const SEGMENT_BYTES_PER_DELETE = 2_048;

interface ClearedParts {
  readonly keys: KeyState;
  readonly background: Background;
  readonly compactor: Compactor;
  readonly ordered: RangeScans;
}

/**
 * Implements `LogStore.clear`. A clear decides what to write and appends it within the call, so
 * that it keeps its order among the other writes. A clear is one log entry: a batch of deletes, or
 * a clear record.
 */
export class Clears {
  readonly #parts: ClearedParts & { readonly log: Log };
  readonly #writer: GroupWriter;
  readonly #fewKeys: number;

  constructor(
    parts: ClearedParts & { readonly log: Log },
    writer: GroupWriter,
    segmentSize: number,
  ) {
    this.#parts = parts;
    this.#writer = writer;
    this.#fewKeys = Math.min(FEW_KEYS, Math.floor(segmentSize / SEGMENT_BYTES_PER_DELETE));
  }

  async clear(options: ClearOptions, durable: boolean): Promise<void> {
    const range = rangeOf(options, 'clear', checkWriteOptions);
    const { signal, snapshot } = options;
    this.#writer.checkWritable();
    signal?.throwIfAborted();
    if (snapshot !== undefined) return this.#clearSnapshot(range, snapshot, durable);
    const span = spanOf(range);
    if (span === undefined) return;
    if (range.limit === Number.POSITIVE_INFINITY) {
      await this.#delete(span, (count) => this.#someKeys(span, count), durable);
    } else await this.#clearFirst(range, span, durable);
    await settleClears(this.#parts);
  }

  /** A range cannot describe the keys of a snapshot, so they are deleted by batches. */
  async #clearSnapshot(range: Range, snapshot: Snapshot, durable: boolean): Promise<void> {
    const written: Promise<unknown>[] = [];
    try {
      for (const keys of batchesOf(this.#parts.ordered.keysSync(range, snapshot))) {
        written.push(this.#writer.deleteMany(keys, durable));
      }
    } catch (thrown) {
      written.push(Promise.reject(thrown));
    }
    await Promise.all(written);
  }

  /** Deletes the first `range.limit` keys that exist after all earlier writes. */
  async #clearFirst(range: Range, span: KeySpan, durable: boolean): Promise<void> {
    const { limit, reverse } = range;
    const earlier = new Set<Promise<void>>();
    const found = this.#writer.unappliedPuts(span, Number.POSITIVE_INFINITY);
    const exists = (key: Uint8Array): boolean => {
      const change = this.#writer.unapplied(key);
      if (change !== undefined) earlier.add(change.applied);
      return change === undefined || change.value !== undefined;
    };
    const keys = found.filter(exists);
    const end = keys.length + limit;
    for (const key of this.#parts.ordered.keysSync({ ...range, limit: Number.POSITIVE_INFINITY })) {
      if (keys.length === end) break;
      if (exists(key)) keys.push(key);
    }
    const distinct = inOrder(keys);
    const first = reverse
      ? distinct.slice(Math.max(0, distinct.length - limit))
      : distinct.slice(0, limit);
    // Nothing to write. The result is certain once the writes that it depends on have succeeded.
    if (first.length === 0) await Promise.all(earlier);
    else {
      const covering = { from: first[0]!, to: keyAfter(first.at(-1)!) };
      await this.#delete(covering, (count) => first.slice(0, count), durable);
    }
  }

  /**
   * Returns the keys of `span`, or at least `count` of them. Keys that earlier writes are deleting
   * are included, because those writes may fail.
   */
  #someKeys(span: KeySpan, count: number): Uint8Array[] | undefined {
    if (isWhole(span) && this.#parts.keys.space.size >= count) return undefined;
    const { from, to } = span;
    const lower = { key: from, inclusive: true };
    const range = {
      lower,
      upper: to && { key: to, inclusive: false },
      reverse: false,
      limit: count,
    };
    return inOrder([
      ...this.#parts.ordered.keysSync(range),
      ...this.#writer.unappliedPuts(span, count),
    ]);
  }

  /**
   * Writes the entry that deletes `span`. `list` returns its keys; if there are `count` or more, it
   * returns at least `count`, or undefined.
   */
  #delete(
    span: KeySpan,
    list: (count: number) => readonly Uint8Array[] | undefined,
    durable: boolean,
  ): Promise<void> {
    const inOneBatch = (maxKeys: number): Promise<void> | undefined => {
      const keys = list(maxKeys + 1);
      if (keys === undefined || keys.length > maxKeys) return undefined;
      const [batch = [], more] = batchesOf(keys);
      return more === undefined ? this.#writer.deleteMany(batch, durable) : undefined;
    };
    const kept = this.#parts.keys.space.clears.all.length + this.#writer.unappliedClears;
    const deleted = inOneBatch(kept < MANY_CLEARS ? this.#fewKeys : MAX_ENTRY_RECORDS);
    if (deleted !== undefined) return deleted;
    if (kept >= MAX_CLEARS) {
      const message = `the files of the store hold the records of ${kept} large clears: call compact()`;
      throw new DleError('DLE_LIMIT', message);
    }
    try {
      return this.#writer.clear(span, durable);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
      // A full disk may have no space for a new segment, but for some deletes.
      return inOneBatch(MAX_ENTRY_RECORDS) ?? Promise.reject(noSpace(thrown));
    }
  }
}

/**
 * Removes cleared keys from the key index. After an error, for example because a file is damaged,
 * reads continue to look for them.
 */
export async function settleClears(parts: ClearedParts): Promise<void> {
  const { keys, background, compactor, ordered } = parts;
  if (!keys.space.clears.isPending || ordered.isClosed) return;
  const settle = () => ordered.settleClears().catch(() => undefined);
  const remove = () => ordered.removeClearedKeys().catch(() => undefined);
  await background.hold(compactor.whileIdle(settle, remove));
}

/** Sorts `keys`, and drops duplicates. */
function inOrder(keys: Uint8Array[]): Uint8Array[] {
  keys.sort(compareBytes);
  return keys.filter((key, at) => at === 0 || compareBytes(keys[at - 1]!, key) !== 0);
}

/** Divides `keys` into the largest batches that the log accepts. */
function* batchesOf(keys: Iterable<Uint8Array>): Generator<Uint8Array[]> {
  let batch: Uint8Array[] = [];
  let bytes = 0;
  for (const key of keys) {
    const size = recordBytes(key.length, 0);
    if (batch.length === MAX_ENTRY_RECORDS || bytes + size > MAX_BATCH_BYTES) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(key);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function noSpace(cause: unknown): DleError {
  const message =
    'the disk is too full to clear so many keys at once, and nothing was deleted: try again, or ' +
    'clear with a limit such as 1000';
  return new DleError('DLE_DISK_FULL', message, { cause, retryable: true });
}
