import type { StringHead } from '../strings/head.js';
import { PagedString, type StringHost } from '../strings/paged-string.js';

/** The records of a paged string. */
export interface StringRecords {
  head: StringHead | undefined;
  readonly base: Uint8Array;
  readonly records: Map<number, Uint8Array>;
}

/** Keeps paged strings as records, as a store on disk does: each step decodes and encodes them. */
export class MemoryStrings {
  readonly #pageBytes: number;
  readonly #spend: (work: number) => void;
  /** The strings that the current step has opened. */
  readonly #open = new Map<StringRecords, PagedString>();
  readonly #records = new Map<PagedString, StringRecords>();

  constructor(pageBytes: number, spend: (work: number) => void) {
    this.#pageBytes = pageBytes;
    this.#spend = spend;
  }

  create(base: Uint8Array): PagedString {
    const stored = { head: undefined, base, records: new Map() };
    const string = PagedString.create(this.#pageBytes, base.length, this.#hostOf(stored));
    return this.#add(stored, string);
  }

  open(stored: StringRecords): PagedString {
    const open = this.#open.get(stored);
    return open ?? this.#add(stored, new PagedString(stored.head!, this.#hostOf(stored)));
  }

  saved(string: PagedString): StringRecords {
    return this.#records.get(string)!;
  }

  /** Encodes the strings of the keys that the step has put. */
  write(changed: readonly (StringRecords | undefined)[]): void {
    for (const stored of new Set(changed)) {
      if (stored === undefined) continue;
      stored.head = this.open(stored).save((number, record) => stored.records.set(number, record));
    }
  }

  /** Ends a step. */
  close(): void {
    this.#open.clear();
    this.#records.clear();
  }

  #add(stored: StringRecords, string: PagedString): PagedString {
    this.#open.set(stored, string);
    this.#records.set(string, stored);
    return string;
  }

  #hostOf({ base, records }: StringRecords): StringHost {
    const record = (number: number): Uint8Array | undefined => records.get(number);
    return { record, base, spend: this.#spend, changing: () => {} };
  }
}
