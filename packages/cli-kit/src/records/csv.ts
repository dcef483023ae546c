import { DleError, toBytes, toText } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Parser } from 'csv-parse';
import { Columns } from './columns.js';
import { MAX_LINE_BYTES } from './lines.js';
import {
  atLine,
  badLine,
  expiryCell,
  expiryIn,
  type FileRecord,
  type RecordReader,
  type RecordWriter,
  recordAt,
  refuseFence,
} from './record-format.js';
import { type Separated, TOO_MANY_COLUMNS } from './table.js';

interface Row {
  readonly record: string[];
  /** The text of the row in the file, including skipped text before it. */
  readonly raw: string;
}

/**
 * The stream buffers without limit, because the rows of a chunk are read only after the whole chunk
 * was parsed.
 */
const STREAM = { readableHighWaterMark: Number.MAX_SAFE_INTEGER };

/**
 * Reads cells with a delimiter between them. Cells are in quotes if they contain a delimiter, a
 * quote or a line break.
 */
export class CsvReader implements RecordReader {
  readonly #parser: Parser;
  readonly #table: Separated;
  readonly #columns: Columns | undefined;
  /** The header row. */
  readonly #names: string | undefined;
  /** The line of the next row. */
  #nextLine = 1;
  #endsInReturn = false;
  line = 1;

  /**
   * Loads the CSV library only when it is needed. `keyColumn` names the column of the keys, if the
   * other columns form the values.
   */
  static async open(table: Separated, keyColumn?: string): Promise<CsvReader> {
    const { parse } = await import('csv-parse');
    const columns = keyColumn === undefined ? undefined : new Columns(keyColumn);
    return new CsvReader(parse, table, columns);
  }

  private constructor(
    parse: typeof import('csv-parse')['parse'],
    table: Separated,
    columns: Columns | undefined,
  ) {
    this.#table = table;
    this.#columns = columns;
    this.#names = table.header.text?.toString();
    this.#parser = parse({
      delimiter: table.isSpaced ? [`${table.delimiter} `, table.delimiter] : table.delimiter,
      record_delimiter: ['\r\n', '\n', '\r'],
      relax_column_count: true,
      skip_empty_lines: true,
      max_record_size: MAX_LINE_BYTES,
      bom: true,
      raw: true,
      ...STREAM,
    });
    // Ignore the event, because the callbacks of `write` and `end` get the same errors.
    this.#parser.on('error', () => {});
  }

  async push(chunk: Buffer): Promise<Iterable<FileRecord>> {
    const failure = await new Promise<Error | null | undefined>((resolve) => {
      this.#parser.write(chunk, resolve);
    });
    const text = chunk.toString('latin1');
    this.line += lineBreaks(text) - (this.#endsInReturn && text.startsWith('\n') ? 1 : 0);
    if (text !== '') this.#endsInReturn = text.endsWith('\r');
    return this.#take(failure);
  }

  async end(): Promise<Iterable<FileRecord>> {
    const failure = await new Promise<Error | undefined>((resolve) => {
      this.#parser.once('error', resolve);
      this.#parser.end(() => resolve(undefined));
    });
    return this.#take(failure);
  }

  *#take(failure: Error | null | undefined): Generator<FileRecord, void, undefined> {
    for (let row = this.#next(); row !== null; row = this.#next()) {
      const { record, raw } = row;
      const text = raw.replace(/^[\r\n]+/, '');
      const line = this.#nextLine + lineBreaks(raw.slice(0, raw.length - text.length));
      this.#nextLine += lineBreaks(raw);
      if (!this.#holdsNothing(record, text, line)) yield this.#parse(record, text, line);
    }
    if (failure) throw atLine(this.#nextLine, badLine(describe(failure)));
  }

  #next(): Row | null {
    return this.#parser.read() as Row | null;
  }

  #holdsNothing(record: readonly string[], text: string, line: number): boolean {
    if (line <= this.#table.header.lines) return true;
    if (this.#columns !== undefined) {
      return record.every((cell) => cell.trim() === '') || this.#columns.areIn(record, line);
    }
    if (withoutMark(text.trimEnd()) === this.#names) return true;
    return !text.includes('"') && record.every((cell) => cell.trim() === '');
  }

  #parse(record: readonly string[], text: string, line: number): FileRecord {
    return recordAt(line, () => {
      if (record.length === 1) refuseFence(text);
      if (this.#columns !== undefined) return this.#columns.pairOf(record);
      const { delimiter, header } = this.#table;
      const [cell = '', second, ...more] = record;
      if (second === undefined) {
        const [found, missing] = header.isValueFirst ? ['value', 'key'] : ['key', 'value'];
        const separates = `${JSON.stringify(delimiter)} separates it from the ${found}`;
        throw badLine(`no ${missing}: no ${separates} (see --delimiter)`);
      }
      const expiresAt = expiryIn(more[0]);
      if (more.slice(expiresAt === undefined ? 0 : 1).some((cell) => cell !== '')) {
        throw badLine(`${record.length} columns; expected 2: key and value. ${TOO_MANY_COLUMNS}`);
      }
      const first = text.startsWith('"') ? cell : withoutMark(cell);
      const [key, value] = header.isValueFirst ? [second, first] : [first, second];
      if (key === '') {
        const fromKey = header.isValueFirst ? fromSecondCell(text, cell, delimiter) : text;
        if (!fromKey.startsWith('"')) throw badLine('no key; an empty one is written ""');
      }
      return { key: toBytes(key), value: toBytes(value), expiresAt };
    });
  }
}

/** Returns the text of a row from its second cell on. `first` is the content of its first cell. */
function fromSecondCell(text: string, first: string, delimiter: string): string {
  const written = text.startsWith('"') ? cellOf(first, true) : first;
  return text.slice(written.length + delimiter.length).trimStart();
}

function withoutMark(text: string): string {
  return text.startsWith('\ufeff') ? text.slice(1) : text;
}

function lineBreaks(text: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x0a || (code === 0x0d && text.charCodeAt(at + 1) !== 0x0a)) count++;
  }
  return count;
}

function describe(failure: Error): string {
  const code = 'code' in failure ? failure.code : undefined;
  if (code === 'CSV_QUOTE_NOT_CLOSED') return 'a quoted cell is not closed';
  if (code === 'CSV_MAX_RECORD_SIZE') return `longer than ${MAX_LINE_BYTES} bytes`;
  return `invalid CSV: ${failure.message}; a quote within quotes is written ""`;
}

const SPECIAL = /["\r\n,;\t]|^[\s\ufeff]|\s$/;

/** Writes cells with commas. Only text is possible in such a file. */
export const csvWriter: RecordWriter = {
  begin: 'key,value\n',
  between: '',
  end: '',
  format({ key, value = EMPTY_BYTES, expiresAt }) {
    const [name, text] = [textOf(key, 'key', key), textOf(value, 'value', key)];
    // Quote a record whose cells are "key" and "value", so that it is not taken for the header row.
    const isHeader = name === 'key' && text === 'value';
    const expiry = expiresAt === undefined ? '' : `,${expiryCell(expiresAt)}`;
    return toBytes(`${cellOf(name, isHeader)},${cellOf(text, isHeader)}${expiry}\n`);
  },
};

function textOf(bytes: Uint8Array, what: string, key: Uint8Array): string {
  const text = toText(bytes);
  if (text !== undefined && !text.includes('\0')) return text;
  const name = JSON.stringify(Buffer.from(key.subarray(0, 64)).toString());
  const message = `the ${what} of ${name} is not text, and CSV holds only text: use jsonl or tsv`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function cellOf(text: string, isQuoted: boolean): string {
  return isQuoted || text === '' || SPECIAL.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
