/** Converts keys and values, which may hold any bytes, to text and back. */

/**
 * Characters that are escaped in a key, because they are invisible or hard to count. A single space
 * between other characters is not escaped.
 */
const HIDDEN = /[\p{Cc}\p{Cf}\p{DI}\\]|(?! )\p{Z}|(?<![^ ]) | (?![^ ])/gu;
/** Characters that are escaped in longer texts. Spaces, tabs and line feeds are not. */
const UNSEEN = /(?![\n\t])[\p{Cc}\p{Cf}]/gu;
const ESCAPE = /\\(?:x([0-9a-f]{2})|u\{((?:10|[0-9a-f])?[0-9a-f]{1,4})\}|\\)/gi;

function bytesOfHex(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

export function bytesOfBase64(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
}

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/**
 * Returns the text, or undefined if the bytes are not UTF-8. `isCut` says that the bytes are
 * truncated, perhaps within a character.
 */
export function textIn(bytes: Uint8Array, isCut: boolean = false): string | undefined {
  try {
    // A streaming decoder accepts an incomplete character at the end.
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
    return decoder.decode(bytes, { stream: isCut });
  } catch {
    return undefined;
  }
}

/**
 * Returns a key as users read and type it. Bytes that are not text, and invisible characters, are
 * escaped.
 */
export function keyText(hex: string): string {
  const bytes = bytesOfHex(hex);
  const text = textIn(bytes);
  if (text !== undefined) return text.replace(HIDDEN, escaped);
  return Array.from(bytes, (byte) => {
    const letter = String.fromCharCode(byte);
    return /[!-[\]-~]/.test(letter) ? letter : `\\x${toHex(Uint8Array.of(byte))}`;
  }).join('');
}

/** As `keyText`, but never empty. */
export function keyName(hex: string): string {
  return keyText(hex) || '(empty key)';
}

/** Returns a name for a file with the value of a key. It keeps the end, which may say the type. */
export function fileName(hex: string): string {
  const letters = [...keyText(hex).replace(/[/\\:*?"<>|]/g, '_')];
  return letters.slice(-60).join('') || 'value';
}

function escaped(letter: string): string {
  if (letter === '\\') return '\\\\';
  const code = letter.codePointAt(0)!;
  return code < 0x80 ? `\\x${toHex(Uint8Array.of(code))}` : `\\u{${code.toString(16)}}`;
}

/** The inverse of `keyText`: returns the key for a displayed or typed text, in hexadecimal. */
export function keyOfText(text: string): string {
  const encoder = new TextEncoder();
  let hex = '';
  let end = 0;
  for (const { 0: all, 1: byte, 2: code, index } of text.matchAll(ESCAPE)) {
    hex += toHex(encoder.encode(text.slice(end, index)));
    if (byte !== undefined) hex += byte.toLowerCase();
    else {
      const letter = code === undefined ? '\\' : String.fromCodePoint(Number.parseInt(code, 16));
      hex += toHex(encoder.encode(letter));
    }
    end = index + all.length;
  }
  return hex + toHex(encoder.encode(text.slice(end)));
}

/**
 * Returns a hex dump. Each line has the offset, 16 bytes in hexadecimal, and these bytes as text.
 */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const hex = Array.from(row, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const text = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
    lines.push(`${at.toString(16).padStart(5, '0')}  ${hex.padEnd(47)}  ${text}`);
  }
  return lines.join('\n');
}

const MAX_INDENTS = 20;
const TOKENS = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

/**
 * Returns indented JSON, or undefined if the text is not JSON. Numbers and strings are copied and
 * not parsed, because long numbers would lose digits.
 */
export function indentJson(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  let result = '';
  let before = '';
  for (const [token] of text.matchAll(TOKENS)) {
    const isEnd = token === '}' || token === ']';
    if (isEnd) depth--;
    const isEmpty = isEnd && (before === '{' || before === '[');
    const breaks = before === '{' || before === '[' || before === ',' || isEnd;
    if (breaks && !isEmpty) result += `\n${'  '.repeat(Math.min(depth, MAX_INDENTS))}`;
    result += token === ':' ? ': ' : token;
    if (token === '{' || token === '[') depth++;
    before = token;
  }
  return result;
}

/**
 * Returns the line ending of a text, or undefined if it mixes several. The editor has to restore
 * it, because a textarea turns every line ending into a line feed.
 */
export function lineEndIn(text: string): string | undefined {
  if (!text.includes('\r')) return '\n';
  return /\r(?!\n)|(?<!\r)\n/.test(text) ? undefined : '\r\n';
}

/**
 * Returns the text for a table cell with the first bytes of a member or a job. Bytes that are not
 * text are escaped.
 */
export function cellText({ start, bytes }: { start: string; bytes: number }): string {
  const isCut = 2 * bytes > start.length;
  const text = textIn(bytesOfHex(start), isCut);
  const shown = text?.replace(UNSEEN, escaped) ?? keyText(start);
  return isCut ? `${shown}\u2026` : shown;
}

/**
 * Returns the search text for a key prefix. It escapes `*`, which would make the text a pattern.
 */
export function prefixText(hex: string): string {
  return keyText(hex).replaceAll('*', '\\x2a');
}

/** Returns the prefixes of a key that end with a separator, the shortest first. */
export function foldersOf(hex: string): string[] {
  const pairs = hex.match(/../g) ?? [];
  return pairs.flatMap((pair, at) => (/2f|3a/.test(pair) ? hex.slice(0, 2 * at + 2) : []));
}

/**
 * Returns the syntax error of an edited value that is meant to be JSON: it replaces JSON, or is new
 * and begins like JSON.
 */
export function jsonProblem(text: string, before: string): string | undefined {
  const wasJson = indentJson(before) !== undefined && /^\s*["[{]/.test(before);
  if (!wasJson && !(before === '' && /^\s*[[{]/.test(text))) return undefined;
  try {
    JSON.parse(text);
    return undefined;
  } catch (thrown) {
    return (thrown as Error).message;
  }
}
