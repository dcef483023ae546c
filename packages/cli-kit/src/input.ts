import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { addAbortSignal, type Readable } from 'node:stream';
import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { atLine } from './records/record-format.js';
import { readText } from './records/text.js';

/** The path that stands for standard input. */
export const STANDARD_INPUT = '-';

/** `/dev/stdin` cannot be opened if it is a socket, as it is in a process that Node has started. */
export function isStandardInput(path: string): boolean {
  return path === STANDARD_INPUT || path === '/dev/stdin';
}

/** The limit for a text that is read completely, in bytes. */
const MAX_TEXT_BYTES = 64 * 1024 * 1024;

export interface Input {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The total size. Undefined if it is unknown. */
  readonly totalBytes: number | undefined;
  /** The number of bytes read so far. */
  readonly doneBytes: number;
}

/**
 * Opens a file, or standard input for `-`. Reading fails when `signal` aborts.
 *
 * @throws DleError `DLE_IO`: there is no such file
 */
export async function openInput(path: string, signal: AbortSignal): Promise<Input> {
  if (isStandardInput(path)) {
    return new CountedInput(addAbortSignal(signal, process.stdin as Readable), undefined);
  }
  const stats = await stat(path).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code !== 'ENOENT') throw cause;
    throw new DleError('DLE_IO', `there is no file ${path}`, { cause });
  });
  if (stats.isDirectory()) throw new DleError('DLE_IO', `${path} is a directory, not a file`);
  const chunks = createReadStream(path, { signal, highWaterMark: 256 * 1024 });
  return new CountedInput(chunks, stats.isFile() ? stats.size : undefined);
}

class CountedInput implements Input {
  readonly chunks: AsyncIterable<Uint8Array>;
  readonly totalBytes: number | undefined;
  doneBytes = 0;

  constructor(source: AsyncIterable<Uint8Array>, totalBytes: number | undefined) {
    this.chunks = this.#count(source);
    this.totalBytes = totalBytes;
  }

  async *#count(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      this.doneBytes += chunk.length;
      yield chunk;
    }
  }
}

/**
 * Reads a value from a file or from standard input.
 *
 * @throws DleError `DLE_VALUE_TOO_LARGE`, as soon as the limit for values is exceeded
 */
export async function readValue(
  path: string,
  signal: AbortSignal = new AbortController().signal,
): Promise<Uint8Array> {
  const { chunks } = await openInput(path, signal);
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    parts.push(chunk);
    length += chunk.length;
    if (length <= MAX_VALUE_BYTES) continue;
    const message = `the value is larger than the limit of ${MAX_VALUE_BYTES} bytes`;
    throw new DleError('DLE_VALUE_TOO_LARGE', message);
  }
  return Buffer.concat(parts);
}

/**
 * Reads the text of a file or of standard input, in UTF-8 or UTF-16, without the byte order mark.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: it is not text; `DLE_LIMIT`: it is too long
 */
export async function readWholeText(path: string): Promise<string> {
  const { chunks } = await openInput(path, new AbortController().signal);
  let text = '';
  for await (const { bytes, failure } of readText(chunks)) {
    text += bytes.toString();
    if (failure !== undefined) throw atLine(text.split(/\r\n?|\n/).length, failure);
    if (text.length <= MAX_TEXT_BYTES) continue;
    throw new DleError('DLE_LIMIT', `the text is longer than ${MAX_TEXT_BYTES} characters`);
  }
  return text.replace(/^\ufeff/, '');
}
