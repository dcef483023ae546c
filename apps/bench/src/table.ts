export interface Column<Row> {
  readonly heading: string;
  readonly cell: (row: Row) => string;
  readonly isText?: boolean;
}

export interface Table {
  /** Name of the field with `rows` in JSON. */
  readonly name: string;
  readonly rows: readonly unknown[];
  /** The headings, and then the rows as text. */
  readonly cells: readonly (readonly string[])[];
  /** For each column, whether it has text and not numbers. */
  readonly isText: readonly boolean[];
}

export function tableOf<Row>(
  name: string,
  columns: readonly Column<Row>[],
  rows: readonly Row[],
): Table {
  const cells = [columns.map(({ heading }) => heading)];
  for (const row of rows) cells.push(columns.map(({ cell }) => cell(row)));
  return { name, rows, cells, isText: columns.map(({ isText }) => isText === true) };
}

/** Returns the lines of a table, with text aligned to the left and numbers to the right. */
export function renderTable({ cells, isText }: Table): string[] {
  const widths = isText.map((_, place) => Math.max(...cells.map((line) => line[place]!.length)));
  return cells.map((line) => {
    const padded = line.map((cell, place) =>
      isText[place] ? cell.padEnd(widths[place]!) : cell.padStart(widths[place]!),
    );
    return padded.join('  ').trimEnd();
  });
}

export function count(value: number | undefined): string {
  return value === undefined ? '' : Math.round(value).toLocaleString('en-US');
}

export function milliseconds(value: number): string {
  return value < 0.01 ? value.toFixed(5) : value < 1 ? value.toFixed(3) : value.toFixed(2);
}

export function percent(share: number): string {
  return `${Math.round(share * 100)} %`;
}

/** Formats `value` in `unit`. Returns a dash if it could not be measured. */
export function amount(value: number | undefined, unit: string): string {
  if (value === undefined) return '–';
  if (unit === 'ops/s' || unit === 'keys' || unit === 'count' || unit === 'bytes')
    return count(value);
  return value.toFixed(value < 10 ? 3 : 1);
}
