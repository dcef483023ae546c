import { readFileSync } from 'node:fs';
import { expect } from 'vitest';

/** Reads a file of the repository. */
export const read = (path: string): string =>
  readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');

/** Returns the cells of the rows of all tables whose first column has this title. */
export function rowsOf(page: string, title: string): string[][] {
  const tables = read(`docs/${page}`).match(/(?:^\|.*\n)+/gm) ?? [];
  const rows = tables.flatMap((table) => {
    const cellsOf = (line: string) => line.split('|').map((cell) => cell.trim());
    const [head, , ...body] = table.trimEnd().split('\n').map(cellsOf);
    return head![1] === title ? body.map((cells) => cells.slice(1, -1)) : [];
  });
  expect(rows, `the table "${title}" in ${page}`).not.toEqual([]);
  return rows;
}
