import { isUtf8 } from 'node:buffer';
import type { DleError } from '@dle/common';
import { binaryKind } from './binary-files.js';
import { badLine } from './record-format.js';

/** Valid UTF-8. If the text ends at an invalid line, also the error of that line. */
export interface TextChunk {
  readonly bytes: Buffer;
  readonly failure?: DleError;
}

type Encoding = 'utf8' | 'utf16le' | 'utf16be';

/** The longest byte order mark, in bytes. */
const MARK_BYTES = 4;
/** The number of bytes that are checked if there is no byte order mark. */
const SAMPLE_BYTES = 1_024;

const CONVERT = 'convert it to UTF-8';

/**
 * Reads a file in UTF-8 or UTF-16, and yields UTF-8. `takesAll`: bytes that are not valid UTF-8 are
 * passed on unchanged.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: the file has another encoding
 */
export async function* readText(
  chunks: AsyncIterable<Uint8Array>,
  takesAll: boolean,
): AsyncGenerator<TextChunk, void, undefined> {
  let decode: ((bytes: Buffer, isLast: boolean) => Decoded) | undefined;
  let rest: Buffer = Buffer.alloc(0);
  const next = (bytes: Buffer, isLast: boolean): TextChunk => {
    if (decode === undefined) {
      const encoding = encodingOf(bytes);
      if (encoding === 'utf8')
        decode = takesAll ? (all) => ({ bytes: all, used: all.length }) : decodeUtf8;
      else decode = (part, last) => decodeUtf16(part, encoding, last);
    }
    const decoded = decode(bytes, isLast);
    rest = bytes.subarray(decoded.used);
    return decoded;
  };
  for await (const chunk of chunks) {
    const view = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    const bytes: Buffer = rest.length === 0 ? view : Buffer.concat([rest, view]);
    if (decode === undefined && bytes.length < MARK_BYTES) {
      rest = bytes;
      continue;
    }
    const text = next(bytes, false);
    yield text;
    if (text.failure !== undefined) return;
  }
  if (rest.length > 0) yield next(rest, true);
}

interface Decoded extends TextChunk {
  /** The number of bytes that were decoded. The rest is the start of a character. */
  readonly used: number;
}

/**
 * Returns the encoding of a file that begins with `start`. Throws if dle cannot read the encoding.
 */
function encodingOf(start: Buffer): Encoding {
  const kind = binaryKind(start);
  if (kind !== undefined) throw badLine(kind);
  const mark = start.subarray(0, MARK_BYTES).toString('latin1');
  if (
    mark === '\xff\xfe\0\0' ||
    mark === '\0\0\xfe\xff' ||
    /^(?:[^\0]\0{3}|\0{3}[^\0])$/.test(mark)
  ) {
    throw badLine(`this is UTF-32: ${CONVERT}, with "iconv -f UTF-32 -t UTF-8 FILE"`);
  }
  if (mark.startsWith('\xff\xfe')) return 'utf16le';
  if (mark.startsWith('\xfe\xff')) return 'utf16be';
  return unmarkedEncoding(start.subarray(0, SAMPLE_BYTES));
}

/** Text in which almost every second byte is 0 is UTF-16, also without a byte order mark. */
function unmarkedEncoding(sample: Buffer): Encoding {
  const zeros: [even: number, odd: number] = [0, 0];
  for (const [at, byte] of sample.entries()) if (byte === 0) zeros[at & 1]!++;
  const threshold = sample.length / 4;
  if (zeros[0] === 0 && zeros[1] > threshold) return 'utf16le';
  if (zeros[1] === 0 && zeros[0] > threshold) return 'utf16be';
  return 'utf8';
}

function decodeUtf8(bytes: Buffer, isLast: boolean): Decoded {
  const used = isLast ? bytes.length : bytes.length - incompleteCharacterBytes(bytes);
  const whole = bytes.subarray(0, used);
  if (isText(whole)) return { bytes: whole, used };
  // Checks the text line by line only after an error was found.
  let start = 0;
  for (;;) {
    const end = lineEnd(whole, start);
    const line = whole.subarray(start, end);
    if (!isText(line)) return { bytes: whole.subarray(0, start), used, failure: notText(line) };
    start = end;
  }
}

function isText(bytes: Buffer): boolean {
  return isUtf8(bytes) && !bytes.includes(0);
}

function notText(line: Buffer): DleError {
  if (line.includes(0)) return badLine('a NUL byte, so this is not text');
  const code = 'an older encoding, such as Windows-1252 or Latin-1';
  const command = 'iconv -f WINDOWS-1252 -t UTF-8 FILE';
  return badLine(`not UTF-8, but ${code}: ${CONVERT}, as with "${command}"`);
}

/** Returns the position after the next line feed or carriage return. */
function lineEnd(bytes: Buffer, start: number): number {
  for (let at = start; at < bytes.length; at++) {
    if (bytes[at] === 0x0a || bytes[at] === 0x0d) return at + 1;
  }
  return bytes.length;
}

/** Returns the number of bytes at the end that belong to an incomplete character. */
function incompleteCharacterBytes(bytes: Buffer): number {
  for (let count = 1; count <= 3 && count <= bytes.length; count++) {
    const byte = bytes[bytes.length - count]!;
    if (byte < 0x80) return 0;
    if (byte < 0xc0) continue;
    const length = byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
    return length > count ? count : 0;
  }
  return 0;
}

function decodeUtf16(bytes: Buffer, encoding: Encoding, isLast: boolean): Decoded {
  const even = bytes.subarray(0, bytes.length & ~1);
  const units = encoding === 'utf16be' ? Buffer.from(even).swap16() : even;
  let text = units.toString('utf16le');
  if (!isLast && /[\ud800-\udbff]$/.test(text.slice(-1))) text = text.slice(0, -1);
  const used = text.length * 2;
  const wrong = text.search(/\p{Surrogate}|\0/u);
  if (wrong === -1 && (!isLast || used === bytes.length)) return { bytes: Buffer.from(text), used };
  const lines = wrong === -1 ? text : text.slice(0, wrong);
  const start = Math.max(lines.lastIndexOf('\n'), lines.lastIndexOf('\r')) + 1;
  const failure = badLine('invalid UTF-16 in a UTF-16 file');
  return { bytes: Buffer.from(lines.slice(0, start)), used, failure };
}
