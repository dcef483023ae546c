import { isWord } from '../protocol/words.js';

/** Finds commands by their names case-insensitively, without making a string of the name. */
export class CommandTable<Row extends { readonly name: string }> {
  readonly rows: readonly Row[];
  readonly #slots: (readonly Row[] | undefined)[] = new Array(512).fill(undefined);

  constructor(rows: readonly Row[]) {
    this.rows = rows;
    for (const row of rows) {
      const slot = slotOf(Buffer.from(row.name));
      this.#slots[slot] = [...(this.#slots[slot] ?? []), row];
    }
  }

  find(name: Uint8Array): Row | undefined {
    const rows = this.#slots[slotOf(name)];
    if (rows === undefined) return undefined;
    for (const row of rows) if (isWord(name, row.name)) return row;
    return undefined;
  }
}

/**
 * Hashes a name. It uses only the lower five bits of the letters, which are the same in upper and
 * lower case.
 */
function slotOf(name: Uint8Array): number {
  const length = name.length;
  if (length === 0) return 0;
  const ends = (name[0]! & 31) * 31 + (name[length - 1]! & 31) * 7;
  return (ends + (name[length >> 1]! & 31) * 3 + length) & 511;
}
