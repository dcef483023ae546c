import { latin1 } from '@dle/common/internal';
import type { EntryBatchBuilder } from '../log/entry-batch-builder.js';
import type { KeySpan } from '../log/key-span.js';
import { RecordKind, RecordView } from '../log/record.js';

/**
 * Up to this many new keys are inserted into the sorted keys one by one. With more, all keys are
 * sorted again.
 */
const MAX_INSERTED = 64;

/**
 * Finds the newest record of a key in a batch that may still grow. It indexes the records on the
 * first lookup, so batches without dependent writes cost nothing.
 */
export class NewestRecords {
  readonly #builder: EntryBatchBuilder;
  #record: RecordView;
  readonly #offsets = new Map<string, number>();
  /** Offset of the first record that is not indexed yet. */
  #end = 0;
  /** The keys of the puts before `#sortedEnd`, in order. A key may occur twice. */
  #puts: string[] = [];
  #sortedEnd = 0;

  constructor(builder: EntryBatchBuilder) {
    this.#builder = builder;
    this.#record = new RecordView(builder.bytes);
  }

  /** Returns the newest record of `key`, valid until the next call; undefined if there is none. */
  find(key: Uint8Array): RecordView | undefined {
    const record = this.#view();
    for (; this.#end < this.#builder.length; this.#end = record.end) {
      record.moveTo(this.#end);
      this.#offsets.set(latin1(record.key), record.offset);
    }
    const offset = this.#offsets.get(latin1(key));
    if (offset === undefined) return undefined;
    record.moveTo(offset);
    return record;
  }

  /** Returns copies of the first `count` keys of `span` that the batch puts. */
  putsIn({ from, to }: KeySpan, count: number): Uint8Array[] {
    this.#sortNewPuts();
    const puts = this.#puts;
    const end = to === undefined ? puts.length : placeOf(puts, latin1(to));
    const keys: Uint8Array[] = [];
    for (let at = placeOf(puts, latin1(from)); at < end && keys.length < count; at++) {
      if (puts[at] !== puts[at - 1]) keys.push(Buffer.from(puts[at]!, 'latin1'));
    }
    return keys;
  }

  #sortNewPuts(): void {
    const record = this.#view();
    const added: string[] = [];
    for (; this.#sortedEnd < this.#builder.length; this.#sortedEnd = record.end) {
      record.moveTo(this.#sortedEnd);
      if (record.kind === RecordKind.put) added.push(latin1(record.key));
    }
    if (added.length > MAX_INSERTED) this.#puts = this.#puts.concat(added).sort();
    else for (const key of added) this.#puts.splice(placeOf(this.#puts, key), 0, key);
  }

  /**
   * Returns a view of the batch. It is renewed when the batch has grown and its memory has moved.
   */
  #view(): RecordView {
    const { bytes } = this.#builder;
    if (this.#record.bytes !== bytes) this.#record = new RecordView(bytes);
    return this.#record;
  }
}

/** Returns the place of the first of `sorted` that is not below `key`. */
function placeOf(sorted: readonly string[], key: string): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
