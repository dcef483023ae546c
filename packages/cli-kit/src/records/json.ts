import { toBytes, toText } from '@dle/common';
import { nameAmong } from './columns.js';
import { JsonElements } from './json-elements.js';
import {
  badLine,
  type FileRecord,
  type Pair,
  type RecordReader,
  type RecordWriter,
  recordAt,
  type WrittenPair,
} from './record-format.js';

const QUOTE = 0x22;
const COLON = 0x3a;
const BACKSLASH = 0x5c;

/**
 * The content of a JSON file: `records` are objects `{"key":…,"value":…}`, and `members` are those
 * of one object whose names are keys.
 */
export type JsonContent = 'records' | 'members';

/**
 * Reads records, one per line, in a list or over several lines, or the members of one object. A
 * string is stored as UTF-8, and `{"base64":"…"}` as any bytes. Any other value is stored as its
 * JSON text without whitespace, so that numbers keep all digits.
 */
export class JsonReader implements RecordReader {
  readonly #elements: JsonElements;
  readonly #pairOf: (text: Buffer) => Pair;

  /** `keyField` names the field of the keys in records whose other fields form the values. */
  constructor(content: JsonContent, keyField?: string) {
    this.#elements = new JsonElements(content);
    if (keyField !== undefined) this.#pairOf = (text) => pairByField(text, keyField);
    else this.#pairOf = content === 'records' ? pairOfRecord : pairOfMember;
  }

  get line(): number {
    return this.#elements.line;
  }

  *push(chunk: Buffer): Generator<FileRecord, void, undefined> {
    for (const { text, line } of this.#elements.push(chunk)) {
      yield recordAt(line, () => this.#pairOf(text));
    }
  }

  end(): Iterable<FileRecord> {
    this.#elements.end();
    return [];
  }
}

/**
 * Determines the content of a JSON file from its `head`. A single object without the names of a
 * record has keys as names.
 */
export function jsonContent(head: Buffer): JsonContent {
  if (!/^[\s\ufeff]*\{/.test(head.toString())) return 'records';
  const elements = new JsonElements('members');
  const names: string[] = [];
  try {
    for (const { text } of elements.push(head)) names.push(split(text).name.toLowerCase());
  } catch {
    // Several objects are records. Errors within them are reported when they are read.
    if (elements.hasEnded) return 'records';
  }
  return names.includes('key') || names.includes('value') ? 'records' : 'members';
}

function pairOfRecord(text: Buffer): Pair {
  const record = parseJson(text.toString()) as Record<string, unknown>;
  const { key, value } = record;
  if (typeof key === 'string' && typeof value === 'string' && Object.keys(record).length === 2) {
    return { key: textBytes(key, 'key'), value: textBytes(value, 'value') };
  }
  const fields = new Map<string, Uint8Array>();
  for (const { text: member } of new JsonElements('members').push(text)) {
    const { name, source } = split(member);
    const field = name.toLowerCase();
    if (name === 'expiresAt' && Number.isInteger(record.expiresAt)) continue;
    if (field !== 'key' && field !== 'value') {
      const shown = JSON.stringify(name.slice(0, 64));
      throw badLine(
        `unknown field ${shown}; a record has only "key" and "value". For other objects, say which ` +
          'field holds the keys: --key FIELD stores the others as JSON',
      );
    }
    fields.set(field, bytesOfSource(source, field));
  }
  const [keyBytes, valueBytes] = [fields.get('key'), fields.get('value')];
  if (keyBytes === undefined) throw badLine('key is missing');
  if (valueBytes === undefined) throw badLine('value is missing');
  return { key: keyBytes, value: valueBytes, expiresAt: record.expiresAt as number | undefined };
}

/** Returns the field as the key, and an object of the other fields as the value. */
function pairByField(text: Buffer, keyField: string): Pair {
  const field = nameAmong(Object.keys(Object(parseJson(text.toString()))), keyField);
  const others: string[] = [];
  let key: Uint8Array | undefined;
  for (const { text: member } of new JsonElements('members').push(text)) {
    const { name, source } = split(member);
    if (name === field) key = bytesOfSource(source, 'key');
    else others.push(toText(withoutSpace(member))!);
  }
  if (key === undefined) throw badLine(`the field ${JSON.stringify(keyField)} is missing`);
  return { key, value: toBytes(`{${others.join()}}`) };
}

function pairOfMember(text: Buffer): Pair {
  const { name, source } = split(text);
  return { key: textBytes(name, 'key'), value: bytesOfSource(source, 'value') };
}

/** Splits a member `"name": value`. Returns the value as it is written. */
function split(member: Buffer): { name: string; source: Buffer } {
  let end = 1;
  while (end < member.length && member[end] !== QUOTE) end += member[end] === BACKSLASH ? 2 : 1;
  const name = parseJson(member.toString('utf8', 0, end + 1)) as string;
  const colon = member.indexOf(COLON, end);
  if (colon === -1 || member.toString('latin1', end + 1, colon).trim() !== '') {
    throw badLine(`not JSON: no colon after ${JSON.stringify(name.slice(0, 64))}`);
  }
  return { name, source: member.subarray(colon + 1) };
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw badLine(`not JSON (${Error.isError(cause) ? cause.message : cause})`);
  }
}

/** Returns the bytes of a field that is written as `source`. */
function bytesOfSource(source: Buffer, name: 'key' | 'value'): Uint8Array {
  const field = parseJson(source.toString());
  if (typeof field === 'string') return textBytes(field, name);
  if (field === null) throw badLine(`${name} is null: write "" for an empty one, or leave it out`);
  if (isObject(field) && Object.keys(field).join() === 'base64') {
    const { base64 } = field;
    const bytes = typeof base64 === 'string' ? Buffer.from(base64, 'base64') : undefined;
    if (bytes === undefined || bytes.toString('base64') !== base64) {
      throw badLine(`${name} is not base64 (the standard alphabet, padded)`);
    }
    return bytes;
  }
  if (name === 'key' && typeof field !== 'number') {
    throw badLine('key must be a string, a number or {"base64":"…"}');
  }
  return withoutSpace(source);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textBytes(text: string, name: 'key' | 'value'): Uint8Array {
  // UTF-8 cannot represent half a surrogate pair. Encoding would silently store another character.
  if (/\p{Surrogate}/u.test(text)) throw badLine(`${name} holds half a surrogate pair`);
  return toBytes(text);
}

/** Removes the whitespace between the tokens of JSON text. */
function withoutSpace(json: Buffer): Uint8Array {
  const bytes = Buffer.allocUnsafe(json.length);
  let to = 0;
  let isInString = false;
  for (let from = 0; from < json.length; from++) {
    const byte = json[from]!;
    if (byte === QUOTE) isInString = !isInString;
    if (!isInString && byte <= 0x20) continue;
    bytes[to++] = byte;
    if (isInString && byte === BACKSLASH) bytes[to++] = json[++from]!;
  }
  return bytes.subarray(0, to);
}

/** Returns a field for JSON: a string for valid UTF-8, otherwise `{"base64":"…"}`. */
export function bytesToJson(bytes: Uint8Array): string | { base64: string } {
  return toText(bytes) ?? { base64: bytes.toBase64() };
}

function recordText({ key, value, expiresAt }: WrittenPair): string {
  return JSON.stringify({ key: bytesToJson(key), value: value && bytesToJson(value), expiresAt });
}

/** Writes one record per line. */
export const jsonlWriter: RecordWriter = {
  begin: '',
  between: '',
  end: '',
  format: (pair) => toBytes(`${recordText(pair)}\n`),
};

/** Writes one list of records. */
export const jsonWriter: RecordWriter = {
  begin: '[\n',
  between: ',\n',
  end: '\n]\n',
  format: (pair) => toBytes(recordText(pair)),
};
