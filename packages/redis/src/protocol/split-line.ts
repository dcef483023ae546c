import { latin1 } from '@dle/common/internal';

const QUOTE = 34;
const APOSTROPHE = 39;
const BACKSLASH = 92;
const HEX = /^[0-9a-f]{2}$/i;
const ESCAPES: Readonly<Record<string, number>> = { n: 10, r: 13, t: 9, b: 8, a: 7 };

/**
 * Splits an inline command into words at spaces. A word can be quoted, as "text\n" or 'text'.
 * Returns undefined if a quote is not closed.
 */
export function splitLine(line: Uint8Array): Uint8Array[] | undefined {
  const words: Uint8Array[] = [];
  for (let at = 0; ;) {
    while (isSpace(line[at])) at++;
    if (at >= line.length) return words;
    const word: number[] = [];
    while (at < line.length && !isSpace(line[at])) {
      const first = line[at]!;
      if (first === QUOTE || first === APOSTROPHE) {
        at = readQuoted(line, at, word);
        if (at < 0) return undefined;
      } else {
        word.push(first);
        at++;
      }
    }
    words.push(Buffer.from(word));
  }
}

/**
 * Appends a quoted part to `word`. Returns the position after the closing quote, or -1 if that is
 * missing, or is followed by something other than a space.
 */
function readQuoted(line: Uint8Array, start: number, word: number[]): number {
  const quote = line[start]!;
  let at = start + 1;
  while (at < line.length && line[at] !== quote) {
    if (line[at] !== BACKSLASH || at + 1 >= line.length) {
      word.push(line[at++]!);
    } else if (quote === APOSTROPHE) {
      if (line[at + 1] === APOSTROPHE) at++;
      word.push(line[at++]!);
    } else {
      at = readEscape(line, at + 1, word);
    }
  }
  const isComplete = at < line.length && (at + 1 === line.length || isSpace(line[at + 1]));
  return isComplete ? at + 1 : -1;
}

/**
 * Appends the byte that an escape after a backslash stands for. Returns the position after the
 * escape.
 */
function readEscape(line: Uint8Array, at: number, word: number[]): number {
  const letter = String.fromCharCode(line[at]!);
  const digits = latin1(line.subarray(at + 1, at + 3));
  if (letter === 'x' && HEX.test(digits)) {
    word.push(Number.parseInt(digits, 16));
    return at + 3;
  }
  word.push(ESCAPES[letter] ?? line[at]!);
  return at + 1;
}

function isSpace(byte: number | undefined): boolean {
  return byte === 32 || (byte !== undefined && byte >= 9 && byte <= 13);
}
