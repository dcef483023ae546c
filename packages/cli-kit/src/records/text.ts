import { TextDecoder } from 'node:util';
import type { DleError } from '@dle/common';
import { binaryKind } from './binary-files.js';
import { badLine } from './record-format.js';

/** Valid UTF-8. If the text ends at an invalid line, also the error of that line. */
export interface TextChunk {
  readonly bytes: Buffer;
  readonly failure?: DleError;
}

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** The bytes that it takes to see a byte order mark, and most kinds of binary files. */
const START_BYTES = 4;

const NOT_UTF_8 =
  'not UTF-8, but an older encoding, such as Windows-1252 or Latin-1: convert it to UTF-8, ' +
  'as with "iconv -f WINDOWS-1252 -t UTF-8 FILE"';
const HAS_NUL =
  'a NUL byte, so this is UTF-16 without a byte order mark, UTF-32, or no text: convert it to ' +
  'UTF-8, as with "iconv -f UTF-16LE -t UTF-8 FILE"';

/**
 * Reads a file in UTF-8, or in UTF-16 with a byte order mark, and yields UTF-8.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: it is a well-known kind of binary file
 */
export async function* readText(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<TextChunk, void, undefined> {
  let encoding: Encoding | undefined;
  /** The bytes that are not decoded yet, such as the start of a character. */
  let rest = Buffer.alloc(0);
  const next = (isLast: boolean): TextChunk => {
    encoding ??= encodingOf(rest);
    const { text, problem } = decode(rest, encoding, isLast);
    const bytes = Buffer.from(text);
    rest = rest.subarray(encoding === 'utf-8' ? bytes.length : 2 * text.length);
    return problem === undefined
      ? { bytes }
      : { bytes: wholeLines(bytes), failure: badLine(problem) };
  };
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    if (encoding === undefined && rest.length < START_BYTES) continue;
    const text = next(false);
    yield text;
    if (text.failure !== undefined) return;
  }
  if (rest.length > 0) yield next(true);
}

function encodingOf(start: Buffer): Encoding {
  const kind = binaryKind(start);
  if (kind !== undefined) throw badLine(kind);
  if (start[0] === 0xff && start[1] === 0xfe) return 'utf-16le';
  return start[0] === 0xfe && start[1] === 0xff ? 'utf-16be' : 'utf-8';
}

/** Returns the text up to the first NUL or invalid byte, and what is wrong there. */
function decode(
  bytes: Buffer,
  encoding: Encoding,
  isLast: boolean,
): { text: string; problem: string | undefined } {
  const newDecoder = () => new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  let text = '';
  let problem: string | undefined;
  try {
    text = newDecoder().decode(bytes, { stream: !isLast });
  } catch {
    problem = 'invalid UTF-16 in a UTF-16 file';
    if (encoding === 'utf-8') problem = bytes.includes(0) ? HAS_NUL : NOT_UTF_8;
    // The decoder does not say where it has failed, so it gets the bytes again, one by one.
    const decoder = newDecoder();
    try {
      for (const byte of bytes) text += decoder.decode(Uint8Array.of(byte), { stream: true });
    } catch {}
  }
  const nul = text.indexOf('\0');
  return nul === -1 ? { text, problem } : { text: text.slice(0, nul), problem: HAS_NUL };
}

function wholeLines(bytes: Buffer): Buffer {
  return bytes.subarray(0, Math.max(bytes.lastIndexOf('\n'), bytes.lastIndexOf('\r')) + 1);
}
