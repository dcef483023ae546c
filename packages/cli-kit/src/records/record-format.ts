import { DleError, MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** When the key expires, in milliseconds since 1970. */
  readonly expiresAt?: number | undefined;
}

/** A record to write. `value` is undefined if only keys are written. */
export interface WrittenPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly expiresAt?: number | undefined;
}

/**
 * Returns the third cell of a table row, which holds the expiry. It has a label, so that no other
 * column is taken for an expiry.
 */
export function expiryCell(expiresAt: number): string {
  return `expiresAt=${expiresAt}`;
}

/** Returns the time in such a cell, or undefined for any other cell. */
export function expiryIn(cell: string | undefined): number | undefined {
  const digits = /^expiresAt=(\d{1,16})$/.exec(cell ?? '')?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** A record of a file, and the line on which it starts. */
export interface FileRecord extends Pair {
  readonly line: number;
}

/** Parses records from text, which arrives in chunks of valid UTF-8. */
export interface RecordReader {
  /** The number of the current line. */
  readonly line: number;
  /**
   * Returns the records that end in `chunk`.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, with the
   *   line, from the call or from the iteration
   */
  push(chunk: Buffer): Iterable<FileRecord> | Promise<Iterable<FileRecord>>;
  /** Returns the last record if the end of the file ends it. Throws as `push` does. */
  end(): Iterable<FileRecord> | Promise<Iterable<FileRecord>>;
}

/** Writes a file of records. A `RecordReader` reads the same records back. */
export interface RecordWriter {
  /** The text before the first record, between two records, and after the last one. */
  readonly begin: string;
  readonly between: string;
  readonly end: string;
  /** @throws DleError `DLE_INVALID_ARGUMENT`: the format cannot represent the record */
  format(pair: WrittenPair): Uint8Array;
}

/** Returns an error about the current line. The reader of the file adds the line number. */
export function badLine(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Names the cause if a line without a delimiter was copied from Markdown with its table. */
export function refuseFence(line: string): void {
  if (!line.startsWith('```')) return;
  throw badLine('this is a fence of Markdown: remove the lines with ``` around the table');
}

/** Returns the record that `parse` returns. Adds the line to its errors. */
export function recordAt(line: number, parse: () => Pair): FileRecord {
  try {
    const { key, value, expiresAt } = parse();
    if (key.length > MAX_KEY_BYTES) {
      const message = `the key has ${key.length} bytes; the limit is ${MAX_KEY_BYTES}`;
      throw new DleError('DLE_KEY_TOO_LARGE', message);
    }
    if (value.length > MAX_VALUE_BYTES) {
      const message = `the value has ${value.length} bytes; the limit is ${MAX_VALUE_BYTES}`;
      throw new DleError('DLE_VALUE_TOO_LARGE', message);
    }
    return expiresAt === undefined ? { key, value, line } : { key, value, line, expiresAt };
  } catch (thrown) {
    throw atLine(line, thrown);
  }
}

/** Returns the same error with the line number in front. */
export function atLine(line: number, cause: unknown): DleError {
  const { code, message } = DleError.from(cause);
  return new DleError(code, `line ${line}: ${message}`, { cause });
}
