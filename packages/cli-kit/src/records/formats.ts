import { extname } from 'node:path';
import { UsageError } from '../failure.js';
import { GZIP_ENDING } from '../gzip.js';
import { CsvReader, csvWriter } from './csv.js';
import { JsonReader, jsonContent, jsonlWriter, jsonWriter } from './json.js';
import { badLine, type RecordReader, type RecordWriter } from './record-format.js';
import { findTable, type Header, type Separated, type Table, type TableOptions } from './table.js';
import { type Cells, isWholeJson, TsvReader, tsvWriter } from './tsv.js';

export type FormatName = 'tsv' | 'csv' | 'json' | 'jsonl';

const WRITERS: Readonly<Record<FormatName, RecordWriter>> = {
  tsv: tsvWriter,
  csv: csvWriter,
  json: jsonWriter,
  jsonl: jsonlWriter,
};

export const FORMAT_NAMES: readonly FormatName[] = ['tsv', 'csv', 'json', 'jsonl'];

const EXTENSIONS: ReadonlyMap<string, FormatName> = new Map([
  ['.tsv', 'tsv'],
  ['.tab', 'tsv'],
  ['.csv', 'csv'],
  ['.json', 'json'],
  ['.jsonl', 'jsonl'],
  ['.ndjson', 'jsonl'],
]);

const SEPARATED_BY_COMMAS: Separated = {
  delimiter: ',',
  isSpaced: false,
  header: { lines: 0, text: undefined },
  possibleHeader: undefined,
};

/** The options of the user for reading a file. */
export interface ReadFormat extends TableOptions {
  readonly format: FormatName | undefined;
  /** The column or field that holds the keys, if the others form the values. */
  readonly keyColumn?: string | undefined;
  readonly cells: Cells;
}

/** Returns the writer for the given format, otherwise for the extension of the file name. */
export function writerFor(
  format: FormatName | undefined,
  path: string | undefined,
  otherwise: FormatName,
): RecordWriter {
  return WRITERS[format ?? formatOfName(path) ?? otherwise];
}

function formatOfName(path = ''): FormatName | undefined {
  return EXTENSIONS.get(extname(path.replace(GZIP_ENDING, '')).toLowerCase());
}

/**
 * Returns the reader for the given format, otherwise for the extension of the file name. If there
 * is no extension, or the content clearly has another format, `head` determines the format.
 *
 * @throws UsageError an option does not apply to the format
 * @throws DleError `DLE_INVALID_ARGUMENT`: no format matches the head, or several do
 */
export async function readerFor(
  path: string,
  head: Buffer,
  options: ReadFormat,
  note: (text: string) => void,
): Promise<RecordReader> {
  const text = head.toString('utf8');
  const wanted = options.format ?? (options.cells === 'plain' ? undefined : 'tsv');
  if (options.cells !== 'plain' && wanted !== 'tsv') {
    throw new UsageError('--raw and --escaped apply only to TSV');
  }
  const named = wanted ?? formatOfName(path);
  if (wanted === 'json' || wanted === 'jsonl' || (wanted === undefined && isJson(text, named))) {
    if (options.delimiter !== undefined || options.header !== undefined) {
      throw new UsageError('--delimiter and --header do not apply to JSON');
    }
    // A `.jsonl` file always contains records. For other JSON, the content decides.
    const isRecords = named === 'jsonl' || options.keyColumn !== undefined;
    return new JsonReader(isRecords ? 'records' : jsonContent(head), options.keyColumn);
  }
  if (options.keyColumn !== undefined) return columnsReader(text, options, note);
  const delimiter = options.delimiter ?? (wanted === 'tsv' ? '\t' : undefined);
  const table = findTable(text, { ...options, delimiter });
  // Quotes and blank cells of the first records can hide their tabs.
  const format = wanted ?? tableFormat(named, table) ?? (text.includes('\t') ? 'tsv' : undefined);
  const separated = table ?? SEPARATED_BY_COMMAS;
  const { possibleHeader } = separated;
  if (possibleHeader !== undefined && (format === 'csv' || format === 'tsv')) {
    const { line, key } = possibleHeader;
    note(
      `line ${line} is read as a record: if it names the columns, add --header yes, ` +
        `and delete the key ${JSON.stringify(key)}`,
    );
  }
  switch (format) {
    case 'json':
    case 'jsonl':
      return new JsonReader('records');
    case 'csv':
      return CsvReader.open(separated);
    case 'tsv':
      if (separated.header.text !== undefined) note(describeHeader(separated.header));
      return new TsvReader(options.cells, separated.header);
    default:
      throw badLine(
        'neither JSON, nor key and value with a tab, a comma or a semicolon between them: ' +
          'add --format or --delimiter',
      );
  }
}

/** Reads a table whose first row, below a title if there is one, names the columns. */
function columnsReader(
  text: string,
  options: ReadFormat,
  note: (text: string) => void,
): Promise<RecordReader> {
  const { format, keyColumn, cells, header } = options;
  if (cells !== 'plain' || header === false) {
    throw new UsageError(
      '--key applies only to JSON, and to tables whose first row names the columns',
    );
  }
  const delimiter = options.delimiter ?? (format === 'tsv' ? '\t' : undefined);
  const table = findTable(text, { delimiter, header: false });
  if (!table?.titleLines) return CsvReader.open(table ?? SEPARATED_BY_COMMAS, keyColumn);
  const lines = table.titleLines;
  note(`the text above line ${lines + 1} is taken for a title, and is not stored`);
  return CsvReader.open({ ...table, header: { lines, text: undefined } }, keyColumn);
}

function describeHeader({ lines }: Header): string {
  const what = lines === 1 ? 'line 1 names the columns' : `the first ${lines} lines are a header`;
  return `${what}: if this is a record, add --header no`;
}

/**
 * Whether the text is JSON. If the file name says that it is a table, the text must clearly be
 * JSON. A tab between key and value looks like whitespace of JSON, so a line with a tab must be
 * complete JSON.
 */
function isJson(text: string, named: FormatName | undefined): boolean {
  const line = text.split(/[\r\n]/).find((each) => /\S|\t/.test(each)) ?? '';
  if (named === 'tsv' || named === 'csv') {
    return !line.includes('\t') && /^\s*(?:\{\s*(?:["}]|$)|\[\s*(?:[{\]]|$))/.test(line);
  }
  return /^\s*[{[]/.test(line) && (!line.includes('\t') || isWholeJson(line));
}

/**
 * Returns the table format of the file name, unless the content clearly is another table format.
 */
function tableFormat(
  named: FormatName | undefined,
  table: Table | undefined,
): FormatName | undefined {
  if (table === undefined) return named;
  const { delimiter, isCertain, isNamed, isSpaced } = table;
  const found = delimiter === '\t' ? 'tsv' : 'csv';
  const isClear = isNamed || (isCertain && delimiter === '\t');
  // Without a table extension, words with a comma and a space between them are ordinary text.
  return isClear || (named === undefined && !isSpaced) ? found : named;
}
