import type { FileRecord } from './record-format.js';

/** What spreadsheets call the row with the sums, in some languages. */
const TOTAL =
  /^\s*(?:(?:grand |sub)?totals?|totale|totaal|total général|sum|summe|suma|gesamt\p{L}*|ergebnis|итого|合計|合计)\s*(?::|\(.*\))?\s*$/iu;

/**
 * Points out a title above a table and a total below it. Both are stored, because they may be
 * records.
 */
export class OddRows {
  readonly #note: (text: string) => void;
  #count = 0;
  /** The first record, while no record has had a value. */
  #title: FileRecord | undefined;
  #last: FileRecord | undefined;

  constructor(note: (text: string) => void) {
    this.#note = note;
  }

  see(record: FileRecord): void {
    const isEmpty = record.value.length === 0;
    if (this.#count++ === 0 && isEmpty && record.line === 1) this.#title = record;
    this.#last = record;
    if (isEmpty) return;
    if (this.#title !== undefined) this.#remark(this.#title, 'a title');
    this.#title = undefined;
  }

  end(): void {
    const last = this.#last;
    if (last && this.#count > 1 && TOTAL.test(textOf(last))) this.#remark(last, 'a total');
  }

  #remark(record: FileRecord, what: string): void {
    const key = JSON.stringify(textOf(record));
    this.#note(`line ${record.line} is read as a record: if it is ${what}, delete the key ${key}`);
  }
}

function textOf({ key }: FileRecord): string {
  return Buffer.from(key).toString();
}
