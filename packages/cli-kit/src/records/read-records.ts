import { GZIP_ENDING, unpacked } from '../gzip.js';
import { type Input, STANDARD_INPUT } from '../input.js';
import { type ReadFormat, readerFor } from './formats.js';
import { JsonReader } from './json.js';
import { OddRows } from './odd-rows.js';
import { atLine, type FileRecord, type RecordReader } from './record-format.js';
import { readText, type TextChunk } from './text.js';

/** The part of a file that is checked before the first record is returned. */
const HEAD_BYTES = 256 * 1024;

export interface ReadOptions extends ReadFormat {
  /** The path of the file, or `-`. */
  readonly path: string;
  /** Records that start before this line are skipped. */
  readonly fromLine: number;
  /** Receives messages for the user. */
  readonly note: (text: string) => void;
}

/**
 * Yields the records of a file in portions. If there is an error in the first 256 KiB of a file, or
 * in the first lines of a pipe, it yields no record.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, with the
 *   line. Reading the portions can throw them as well, and the errors of the input
 */
export async function* readRecords(
  input: Input,
  options: ReadOptions,
): AsyncGenerator<Iterable<FileRecord>, void, undefined> {
  const { path } = options;
  const chunks = GZIP_ENDING.test(path) ? unpacked(path, input.chunks) : input.chunks;
  const text = readText(chunks);
  // A pipe may deliver its next line much later.
  const head = await readHead(text, input.totalBytes === undefined ? 1 : HEAD_BYTES);
  // A dump writes an empty key with an empty value as a tab alone.
  if (head.hasEnded && /^[^\S\t]*$/.test(head.bytes.toString())) {
    options.note(`${options.path === STANDARD_INPUT ? 'standard input' : options.path} is empty`);
    return;
  }
  if (head.bytes.length === 0 && head.failure !== undefined) throw atLine(1, head.failure);
  // A load that is continued has already printed its remarks about the first lines.
  const note = options.fromLine === 1 ? options.note : () => {};
  const reader = await readerFor(options.path, head.bytes, options, note);
  const records = [...(await take(reader, head))];
  if (head.hasEnded) records.push(...(await reader.end()));
  const oddRows = reader instanceof JsonReader ? undefined : new OddRows(options.note);
  function* wanted(portion: Iterable<FileRecord>): Generator<FileRecord> {
    for (const record of portion) {
      if (record.line < options.fromLine) continue;
      oddRows?.see(record);
      yield record;
    }
  }
  yield [...wanted(records)];
  if (!head.hasEnded) {
    for await (const chunk of text) yield wanted(await take(reader, chunk));
    yield wanted(await reader.end());
  }
  oddRows?.end();
}

interface Head extends TextChunk {
  readonly hasEnded: boolean;
}

/** Reads at least `minBytes` bytes that include a line that is not blank, or the whole text. */
async function readHead(text: AsyncGenerator<TextChunk>, minBytes: number): Promise<Head> {
  const parts: Buffer[] = [];
  let length = 0;
  for (;;) {
    const { value, done } = await text.next();
    if (done === true) return { bytes: Buffer.concat(parts), hasEnded: true };
    parts.push(value.bytes);
    length += value.bytes.length;
    if (value.failure !== undefined) {
      return { bytes: Buffer.concat(parts), failure: value.failure, hasEnded: false };
    }
    if (length > HEAD_BYTES || (length >= minBytes && hasLine(parts))) {
      return { bytes: Buffer.concat(parts), hasEnded: false };
    }
  }
}

function hasLine(parts: readonly Buffer[]): boolean {
  return /[\r\n]/.test(Buffer.concat(parts).toString('latin1').trimStart());
}

/** Yields the records that end in a chunk, then throws the error after them, if there is one. */
async function take(
  reader: RecordReader,
  { bytes, failure }: TextChunk,
): Promise<Iterable<FileRecord>> {
  const records = await reader.push(bytes);
  return failure === undefined ? records : withFailure(reader, records, failure);
}

function* withFailure(
  reader: RecordReader,
  records: Iterable<FileRecord>,
  failure: Error,
): Generator<FileRecord, void, undefined> {
  yield* records;
  throw atLine(reader.line, failure);
}
