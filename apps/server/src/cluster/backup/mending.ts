import type { LogStore } from '@dle/storage';
import { EntryBatchBuilder } from '@dle/storage/internal';

/**
 * Appends the entries that a repair adds to the new store of a node. None of them is applied here,
 * so all reads show the records as they were saved.
 */
export class Mending {
  /** Sentences for the report. */
  readonly notes: string[] = [];
  readonly #store: LogStore;

  constructor(store: LogStore) {
    this.#store = store;
  }

  get nextIndex(): number {
    return this.#store.log.lastIndex + 1;
  }

  note(sentence: string): void {
    this.notes.push(sentence);
  }

  /** Puts these keys and values in one entry. */
  put(...records: readonly (readonly [Uint8Array, Uint8Array])[]): void {
    this.#append((builder) => {
      for (const [key, value] of records) builder.put(key, value);
    });
  }

  delete(key: Uint8Array): void {
    this.#append((builder) => builder.delete(key));
  }

  async commit(): Promise<void> {
    const { log } = this.#store;
    await log.whenFlushed(log.accepted);
    log.setCommit(log.lastIndex);
  }

  #append(write: (builder: EntryBatchBuilder) => void): void {
    const builder = new EntryBatchBuilder(this.nextIndex, this.#store.floor.term);
    write(builder);
    builder.endEntry();
    this.#store.log.append(builder.finish(), { durable: false });
  }
}
