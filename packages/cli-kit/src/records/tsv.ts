import { isUtf8 } from 'node:buffer';
import { LineSplitter } from './lines.js';
import {
  badLine,
  expiryCell,
  expiryIn,
  type FileRecord,
  type Pair,
  type RecordReader,
  type RecordWriter,
  recordAt,
  refuseFence,
} from './record-format.js';
import { type Header, TOO_MANY_COLUMNS } from './table.js';

const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const DELETE = 0x7f;
const LETTER_X = 0x78;
const BYTE_ORDER_MARK = Buffer.from('\ufeff');

/** The letter after the backslash, and the byte that the escape represents. */
const ESCAPES: ReadonlyMap<number, number> = new Map([
  [0x74, TAB],
  [0x6e, LINE_FEED],
  [0x72, CARRIAGE_RETURN],
  [BACKSLASH, BACKSLASH],
]);

const LETTERS: ReadonlyMap<number, number> = new Map(
  [...ESCAPES].map(([letter, byte]) => [byte, letter]),
);

/**
 * How cells are read. `plain`: escapes are decoded where they are unambiguous. `escaped`: as `dle
 * dump` writes them. `raw`: unchanged.
 */
export type Cells = 'plain' | 'escaped' | 'raw';

/** The colon of paths such as `C:\temp`, in which the backslash may look like an escape. */
const DRIVE = /(?<![A-Za-z0-9])([A-Za-z]):(?=\\[tnrx][A-Za-z0-9_])/;
/** Paths such as `\\server\team`, in which a backslash may look like an escape. */
const UNC_PATH = /^\\\\[\w.$-]+\\[tnrx]\w/;

const ESCAPE_ADVICE = '--raw reads cells literally, --escaped reads what "dle dump" wrote';

/**
 * Reads lines `key<TAB>value`. The escapes are `\t`, `\n`, `\r`, `\\`, and `\xHH` for any byte. All
 * other bytes are unchanged.
 */
export class TsvReader implements RecordReader {
  readonly #lines = new LineSplitter();
  readonly #cells: Cells;
  readonly #header: Header;
  #isFirst = true;

  constructor(cells: Cells, header: Header) {
    this.#cells = cells;
    this.#header = header;
  }

  get line(): number {
    return this.#lines.line;
  }

  *push(chunk: Buffer): Generator<FileRecord, void, undefined> {
    for (const line of this.#lines.push(chunk)) {
      if (!this.#holdsNothing(line)) yield this.#parse(line);
    }
  }

  *end(): Generator<FileRecord, void, undefined> {
    for (const line of this.#lines.end()) if (!this.#holdsNothing(line)) yield this.#parse(line);
  }

  #parse(line: Uint8Array): FileRecord {
    const isFirst = this.#isFirst;
    this.#isFirst = false;
    return recordAt(this.#lines.line - 1, () => this.#pairOf(line, isFirst));
  }

  #holdsNothing(line: Uint8Array): boolean {
    const { lines, text } = this.#header;
    if (this.#lines.line - 1 <= lines || line.length === 0) return true;
    if (line[0] === SPACE && line.every((byte) => byte === SPACE)) return true;
    // A spreadsheet writes an empty row as tabs. In a dump, this can only be the first record.
    if (line[0] === TAB && !this.#isFirst && this.#cells !== 'escaped') {
      return line.every((byte) => byte === TAB);
    }
    return line.length === text?.length && text.equals(line);
  }

  #pairOf(line: Uint8Array, isFirst: boolean): Pair {
    const { isValueFirst } = this.#header;
    const isRaw = this.#cells === 'raw';
    // A raw value may contain tabs.
    const tab = isRaw && isValueFirst ? line.lastIndexOf(TAB) : line.indexOf(TAB);
    if (tab === -1) {
      refuseFence(Buffer.from(line).toString());
      throw badLine('no tab between key and value');
    }
    const end = isRaw ? -1 : line.indexOf(TAB, tab + 1);
    const first = line.subarray(0, tab);
    const second = line.subarray(tab + 1, end === -1 ? line.length : end);
    const key = isValueFirst ? second : first;
    const value = isValueFirst ? first : second;
    if (key.length === 0 && isValueFirst) throw badLine('no key after the tab');
    if (key.length === 0 && !isFirst && this.#cells !== 'escaped') {
      throw badLine('no key before the tab; --escaped stores the value under an empty key');
    }
    if (isRaw) return { key, value };
    const rest = end === -1 ? '' : Buffer.from(line.subarray(end + 1)).toString('latin1');
    const expiresAt = expiryIn(rest.trimEnd());
    if (expiresAt === undefined && /[^\t]/.test(rest)) {
      const advice = 'a tab within a key or a value is written \\t, or read literally with --raw';
      throw badLine(
        `more than one tab; expected 2 columns: key and value. ${TOO_MANY_COLUMNS}; ${advice}`,
      );
    }
    return { key: this.#decode(key), value: this.#decode(value), expiresAt };
  }

  #decode(cell: Uint8Array): Uint8Array {
    const isPlain = this.#cells === 'plain';
    if (isPlain && isQuoted(cell)) {
      throw badLine(`a cell in quotes: --format csv removes them, ${ESCAPE_ADVICE}`);
    }
    if (cell.indexOf(BACKSLASH) === -1) return cell;
    if (isPlain && isPath(cell)) {
      throw badLine(`a path or an escape: ${ESCAPE_ADVICE}`);
    }
    return decodeField(cell);
  }
}

/** Whether the cell, or its first line, has quotes that a spreadsheet may have added. */
function isQuoted(cell: Uint8Array): boolean {
  if (cell[0] !== QUOTE) return false;
  for (let at = 1; at < cell.length; at++) {
    if (cell[at] !== QUOTE) continue;
    if (cell[at + 1] !== QUOTE) return at === cell.length - 1;
    at++;
  }
  return true;
}

function isPath(cell: Uint8Array): boolean {
  const text = Buffer.from(cell.buffer, cell.byteOffset, cell.byteLength).toString('latin1');
  return DRIVE.test(text) || UNC_PATH.test(text);
}

export const tsvWriter: RecordWriter = {
  begin: '',
  between: '',
  end: '',
  format({ key, value, expiresAt }) {
    if (value === undefined) return Buffer.concat([encodeCell(key), Uint8Array.of(LINE_FEED)]);
    const cells = [encodeCell(key), encodeCell(value)];
    if (isAmbiguous(cells)) {
      const first = key.length === 0 ? 1 : 0;
      cells[first] = withFirstEscaped(first === 0 ? key : value);
    }
    const end =
      expiresAt === undefined
        ? Uint8Array.of(LINE_FEED)
        : Buffer.from(`\t${expiryCell(expiresAt)}\n`);
    return Buffer.concat([cells[0]!, Uint8Array.of(TAB), cells[1]!, end]);
  },
};

/** The names of the columns, in any order and with any delimiter, as `findTable` recognizes them. */
const NAMES =
  /^["\s]*(?:k"*e"*y["\s]*[\t,;]["\s]*v"*a"*l"*u"*e|v"*a"*l"*u"*e["\s]*[\t,;]["\s]*k"*e"*y)[",;\s]*$/i;
/** The line that names the delimiter for a spreadsheet. */
const DELIMITER_LINE = /^"?sep=\t"?$/;

/** Whether the reader would take the line of a record for something else, if it is the first one. */
function isAmbiguous([key, value]: readonly Uint8Array[]): boolean {
  // Only such first characters can begin one of these lines. Most records need no other check.
  const first = key![0] ?? value![0] ?? 0;
  if (first > SPACE && first < 0x80 && !'"[{kKvVs'.includes(String.fromCharCode(first)))
    return false;
  const line = `${Buffer.from(key!)}\t${Buffer.from(value!)}`;
  return NAMES.test(line) || DELIMITER_LINE.test(line) || isWholeJson(line);
}

/** Whether the line is a complete object or list of JSON. */
export function isWholeJson(line: string): boolean {
  if (!/^\s*(?:\{[\s\S]*\}|\[[\s\S]*\])\s*$/.test(line)) return false;
  try {
    JSON.parse(line);
    return true;
  } catch {
    return false;
  }
}

/** Encodes a cell so that `TsvReader` reads the same bytes back. */
function encodeCell(field: Uint8Array): Uint8Array {
  const plain = encodeField(field);
  const cell = isQuoted(plain) ? withFirstEscaped(field) : plain;
  if (cell === field || !isPath(cell)) return cell;
  const text = Buffer.from(cell).toString('latin1');
  const colons = text.replace(new RegExp(DRIVE, 'g'), '$1\\x3a');
  return Buffer.from(colons.replace(/^\\\\/, '\\x5c'), 'latin1');
}

function withFirstEscaped(field: Uint8Array): Uint8Array {
  const first = `\\x${field[0]!.toString(16).padStart(2, '0')}`;
  return Buffer.concat([Buffer.from(first), encodeField(field.subarray(1))]);
}

function decodeField(field: Uint8Array): Uint8Array {
  let from = field.indexOf(BACKSLASH);
  if (from === -1) return field;
  const bytes = new Uint8Array(field.length);
  bytes.set(field.subarray(0, from));
  let to = from;
  while (from < field.length) {
    const byte = field[from++]!;
    if (byte !== BACKSLASH) {
      bytes[to++] = byte;
      continue;
    }
    const letter = field[from++];
    if (letter === LETTER_X) {
      bytes[to++] = hexadecimal(field.subarray(from, from + 2));
      from += 2;
      continue;
    }
    const escaped = letter === undefined ? undefined : ESCAPES.get(letter);
    if (escaped === undefined) {
      const found = Buffer.from(field.subarray(from - 2, from)).toString('latin1');
      throw badLine(
        `${found} is not an escape: a backslash must be followed by t, n, r, another backslash, or ` +
          'x and two digits; --raw reads cells literally',
      );
    }
    bytes[to++] = escaped;
  }
  return bytes.subarray(0, to);
}

function hexadecimal(digits: Uint8Array): number {
  const text = Buffer.from(digits).toString('latin1');
  if (!/^[0-9a-fA-F]{2}$/.test(text))
    throw badLine('\\x must be followed by two hexadecimal digits');
  return Number.parseInt(text, 16);
}

/**
 * Keeps text readable. Escapes control characters. Escapes all bytes that are not ASCII if the
 * field is not valid UTF-8 or starts with a byte order mark, which would be removed at the start of
 * a line.
 */
function encodeField(field: Uint8Array): Uint8Array {
  const text = isUtf8(field) && !BYTE_ORDER_MARK.equals(field.subarray(0, 3));
  let plain = 0;
  while (plain < field.length && needsNoEscape(field[plain]!, text)) plain++;
  if (plain === field.length) return field;
  // An escape `\xHH` takes four bytes.
  const bytes = Buffer.allocUnsafe(plain + (field.length - plain) * 4);
  bytes.set(field.subarray(0, plain));
  let to = plain;
  for (let from = plain; from < field.length; from++) {
    const byte = field[from]!;
    if (needsNoEscape(byte, text)) {
      bytes[to++] = byte;
      continue;
    }
    bytes[to++] = BACKSLASH;
    const letter = LETTERS.get(byte);
    if (letter !== undefined) bytes[to++] = letter;
    else to += bytes.write(`x${byte.toString(16).padStart(2, '0')}`, to, 'latin1');
  }
  return bytes.subarray(0, to);
}

function needsNoEscape(byte: number, text: boolean): boolean {
  if (byte < SPACE || byte === BACKSLASH || byte === DELETE) return false;
  return text || byte < 0x80;
}
