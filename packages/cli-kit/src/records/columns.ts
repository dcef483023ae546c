import { toBytes } from '@dle/common';
import { atLine, badLine, type Pair } from './record-format.js';

/** Returns `wanted` if it is among `names`, or else the only name that differs in case or spaces. */
export function nameAmong(names: readonly string[], wanted: string): string | undefined {
  if (names.includes(wanted)) return wanted;
  const alike = names.filter((name) => name.trim().toLowerCase() === wanted.trim().toLowerCase());
  return alike.length === 1 ? alike[0] : undefined;
}

/** The columns of a table in which one column holds the keys, and the others form the values. */
export class Columns {
  #keyColumn: string;
  /** Undefined before the first row, which names the columns. */
  #names: readonly string[] | undefined;

  constructor(keyColumn: string) {
    this.#keyColumn = keyColumn;
  }

  /**
   * Whether the row is a header. The first row is one, and concatenated files repeat it.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: the first row does not name the column of the keys, or
   *   names a column twice
   */
  areIn(row: readonly string[], line: number): boolean {
    if (this.#names !== undefined) return row.every((cell, at) => cell === this.#names![at]);
    const twice = row.find((name, at) => name !== '' && row.indexOf(name) !== at);
    if (twice !== undefined) {
      throw atLine(line, badLine(`two columns have the name ${JSON.stringify(twice)}`));
    }
    const keyColumn = nameAmong(row, this.#keyColumn);
    if (keyColumn === undefined) {
      const names = row.map((name) => JSON.stringify(name)).join(', ');
      const wanted = JSON.stringify(this.#keyColumn);
      throw atLine(line, badLine(`no column has the name ${wanted}; the columns are ${names}`));
    }
    this.#keyColumn = keyColumn;
    this.#names = row;
    return true;
  }

  /** Returns the key, and the other cells as a JSON object of strings. */
  pairOf(row: readonly string[]): Pair {
    const names = this.#names!;
    const rest: [name: string, cell: string][] = [];
    let key = '';
    for (const [at, cell] of row.entries()) {
      const name = names[at] ?? '';
      if (name === this.#keyColumn) key = cell;
      else if (name !== '') rest.push([name, cell]);
      else if (cell !== '') throw badLine(`cell ${at + 1} is in a column without a name`);
    }
    if (key === '') throw badLine(`the column ${JSON.stringify(this.#keyColumn)} is empty`);
    return { key: toBytes(key), value: toBytes(JSON.stringify(Object.fromEntries(rest))) };
  }
}
