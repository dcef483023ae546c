import { badLine, expiryIn } from './record-format.js';

/** The lines before the first record of a table. */
export interface Header {
  /** The number of lines without records. */
  readonly lines: number;
  /** The header row. Joined files contain it again. */
  readonly text: Buffer | undefined;
  /** Whether the header row names the column `value` before the column `key`. */
  readonly isValueFirst?: boolean;
}

/** How to read a table. */
export interface Separated {
  readonly delimiter: string;
  /** Whether a space after the delimiter belongs to the delimiter, because every row has one. */
  readonly isSpaced: boolean;
  readonly header: Header;
  /** The first record, if it may be a header row. */
  readonly possibleHeader: { readonly line: number; readonly key: string } | undefined;
}

export interface Table extends Separated {
  /** Whether every checked row has a key and a value. */
  readonly isCertain: boolean;
  /** Whether a row names the columns `key` and `value`. */
  readonly isNamed: boolean;
  /** The number of lines before the first row that has text in several cells. */
  readonly titleLines: number;
}

export interface TableOptions {
  readonly delimiter: string | undefined;
  /**
   * Whether the table has a header row. Undefined: only if a row names the columns `key` and
   * `value`.
   */
  readonly header: boolean | undefined;
}

/** What to do with a table that has more columns than key and value. */
export const TOO_MANY_COLUMNS: string =
  'Keep two columns, or say which one holds the keys: --key COLUMN stores the others as JSON';

/** The tab comes first, because text rarely contains it by accident. */
const DELIMITERS = ['\t', ',', ';'] as const;

/** The limit for the text and the rows that are checked. */
const SAMPLE_LENGTH = 16_384;
const SAMPLE_ROWS = 50;

/** Column names consist of words. Numbers, addresses and documents do not match. */
const WORDS = /^\p{L}[\p{L}_ -]*$/u;

interface Row {
  readonly cells: readonly string[];
  /** Whether the second cell is in quotes. */
  readonly isQuoted: boolean;
  /** The lines on which the row starts and ends. */
  readonly line: number;
  readonly lastLine: number;
}

/**
 * Determines how to read the table that starts with `head`. Returns undefined if no delimiter
 * separates keys from values.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: there are several possibilities
 */
export function findTable(head: string, options: TableOptions): Table | undefined {
  const text = head.replace(/^\ufeff/, '');
  // The first line may specify the delimiter for a spreadsheet.
  const declared = /^"?sep=(.)"?[\r\n]/.exec(text)?.[1];
  const delimiter = options.delimiter ?? declared;
  const candidates = (delimiter === undefined ? DELIMITERS : [delimiter]).map((candidate) =>
    readAs(candidate, text, options.header, declared === undefined ? 0 : 1),
  );
  const named = candidates.find(({ isNamed }) => isNamed);
  if (named !== undefined) return named;
  const certain = candidates.filter(({ isCertain }) => isCertain);
  if (certain.length > 1 && certain[0]!.delimiter !== '\t') {
    const flags = '--delimiter "," or --delimiter ";"';
    throw badLine(`both a comma and a semicolon may separate key and value: add ${flags}`);
  }
  const best = candidates.reduce((one, other) => (other.pairs > one.pairs ? other : one));
  return certain[0] ?? (best.pairs > 0 ? best : undefined);
}

interface Candidate extends Table {
  /** The number of rows with more than one cell. */
  readonly pairs: number;
}

function readAs(
  delimiter: string,
  text: string,
  hasHeader: boolean | undefined,
  skipped: number,
): Candidate {
  const rows = rowsOf(text, delimiter).filter(({ line }) => line > skipped);
  // A title may precede the header row.
  const names = rows.find(({ cells }) => cells[1]);
  const columns = names?.cells.map((cell) => cell.trim().toLowerCase()).join('\t');
  const isValueFirst = columns === 'value\tkey';
  const isNamed = (isValueFirst || columns === 'key\tvalue') && hasHeader !== false;
  const header =
    names !== undefined && (isNamed || hasHeader === true)
      ? { lines: names.lastLine, text: Buffer.from(lineOf(text, names.line)), isValueFirst }
      : { lines: skipped, text: undefined };
  const records = rows.filter(({ line }) => line > header.lines);
  const pairs = records.filter(({ cells }) => cells.length > 1).length;
  const isCertain = pairs > 0 && records.every(({ cells }) => cells.length === 2);
  const isSpaced =
    rows.some(hasSpace) &&
    rows.every((row) => row.cells[1] === undefined || row.isQuoted || hasSpace(row));
  const [first] = records;
  const mayBeNames =
    hasHeader === undefined &&
    !isNamed &&
    records.length > 1 &&
    first!.cells.length === 2 &&
    first!.cells.every(isWords);
  const possibleHeader = mayBeNames ? { line: first!.line, key: first!.cells[0]! } : undefined;
  const wide = rows.find(({ cells }) => cells.filter((cell) => cell.trim() !== '').length > 1);
  const titleLines = wide === undefined || wide === rows[0] ? 0 : wide.line - 1;
  return { titleLines, delimiter, isSpaced, header, isNamed, isCertain, pairs, possibleHeader };
}

function isWords(cell: string): boolean {
  return WORDS.test(cell.trim());
}

function hasSpace({ cells }: Row): boolean {
  return /^ \S/.test(cells[1] ?? '');
}

function lineOf(text: string, line: number): string {
  return text.split(/\r\n|[\r\n]/, line)[line - 1]!;
}

/**
 * Returns the complete, non-empty rows at the beginning of `text`, without empty cells after the
 * second one.
 */
function rowsOf(text: string, delimiter: string): Row[] {
  const sample = text.slice(0, SAMPLE_LENGTH);
  const rows: Row[] = [];
  let cells: string[] = [];
  let cell = '';
  let isQuoted = false;
  let isValueQuoted = false;
  let line = 1;
  let firstLine = 1;
  const endRow = () => {
    cells.push(cell);
    while (cells.length > 2 && cells.at(-1) === '') cells.pop();
    if (cells.length === 3 && expiryIn(cells[2]) !== undefined) cells.pop();
    if (cells.some((one) => one.trim() !== ''))
      rows.push({ cells, isQuoted: isValueQuoted, line: firstLine, lastLine: line });
    cells = [];
    isValueQuoted = false;
    cell = '';
  };
  for (let at = 0; at < sample.length && rows.length < SAMPLE_ROWS; at++) {
    const character = sample[at]!;
    if (character === '"' && (isQuoted || cell.trim() === '')) {
      isQuoted = !isQuoted;
      if (cells.length === 1) isValueQuoted = true;
    } else if (character === delimiter && !isQuoted) {
      cells.push(cell);
      cell = '';
    } else if (character === '\n' || character === '\r') {
      if (character === '\r' && sample[at + 1] === '\n') at++;
      if (!isQuoted) endRow();
      line++;
      if (!isQuoted) firstLine = line;
    } else cell += character;
  }
  if (text.length <= SAMPLE_LENGTH && rows.length < SAMPLE_ROWS) endRow();
  return rows;
}
