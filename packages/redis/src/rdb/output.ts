import { SAME_FIELDS } from './format.js';
import { type Item, MANY_ITEMS } from './packed.js';

/*
 * Encoders for the parts of RDB. They return strings with one character for each byte, and compress
 * nothing.
 */

const scratch = Buffer.alloc(16);
const { fromCharCode } = String;

/** Encodes a length. -1 is written as the highest 64-bit number. */
export function lengthText(length: number | bigint): string {
  if (length < 0 || length >= 2 ** 32) {
    scratch.writeBigUInt64BE(BigInt.asUintN(64, BigInt(length)));
    return `\x81${scratch.toString('latin1', 0, 8)}`;
  }
  const small = Number(length);
  if (small < 64) return fromCharCode(small);
  if (small < 16_384) return fromCharCode(0x40 | (small >> 8), small & 255);
  return `\x80${scratch.toString('latin1', 0, scratch.writeUInt32BE(small))}`;
}

export function stringText(text: string): string {
  return lengthText(text.length) + text;
}

export function doubleText(number: number): string {
  return scratch.toString('latin1', 0, scratch.writeDoubleLE(number));
}

/** Encodes a 64-bit integer, little-endian. */
export function int64Text(number: number | bigint): string {
  return scratch.toString('latin1', 0, scratch.writeBigInt64LE(BigInt.asIntN(64, BigInt(number))));
}

export function idText(id: string): string {
  return partsOf(id).map(lengthText).join('');
}

/** Encodes a node of a stream, which must have at least one entry. See `StreamVisitor.entry`. */
export function nodeText(entries: readonly (readonly [id: string, fields: string[]])[]): string {
  const [firstId, firstFields] = entries[0]!;
  const [firstTime, firstSequence] = partsOf(firstId);
  const usual = firstFields.filter((_, at) => at % 2 === 0);
  const items: Item[] = [entries.length, 0, usual.length, ...usual, 0];
  for (const [id, fields] of entries) {
    const [time, sequence] = partsOf(id);
    const isUsual =
      fields.length === 2 * usual.length && usual.every((name, at) => name === fields[2 * at]);
    const start = items.length;
    items.push(isUsual ? SAME_FIELDS : 0, time - firstTime, sequence - firstSequence);
    if (!isUsual) items.push(fields.length / 2);
    for (let at = isUsual ? 1 : 0; at < fields.length; at += isUsual ? 2 : 1)
      items.push(fields[at]!);
    items.push(items.length - start);
  }
  return stringText(firstId) + stringText(listpackText(items));
}

function partsOf(id: string): [time: bigint, sequence: bigint] {
  scratch.write(id, 'latin1');
  return [scratch.readBigUInt64BE(0), scratch.readBigUInt64BE(8)];
}

function listpackText(items: readonly Item[]): string {
  let text = '';
  for (const item of items) {
    const encoded = itemText(item);
    text += encoded + backText(encoded.length);
  }
  scratch.writeUInt32LE(text.length + 7, 0);
  scratch.writeUInt16LE(Math.min(items.length, MANY_ITEMS), 4);
  return `${scratch.toString('latin1', 0, 6)}${text}\xff`;
}

function itemText(item: Item): string {
  if (typeof item !== 'string') {
    if (item < -4_096 || item >= 4_096) return `\xf4${int64Text(item)}`;
    const small = Number(item);
    if (small >= 0 && small < 128) return fromCharCode(small);
    return fromCharCode(0xc0 | ((small >> 8) & 31), small & 255);
  }
  const { length } = item;
  if (length < 64) return fromCharCode(0x80 | length) + item;
  if (length < 4_096) return fromCharCode(0xe0 | (length >> 8), length & 255) + item;
  return `\xf0${scratch.toString('latin1', 0, scratch.writeUInt32LE(length))}${item}`;
}

/**
 * Encodes the length that follows an item of a listpack, in digits of seven bits. For 2^14 - 1 and
 * 2^21 - 1, Redis 7 and earlier need a leading zero. Redis 8.8 and Valkey 9.1 refuse that zero, so
 * no form suits both.
 */
function backText(length: number): string {
  if (length < 128) return fromCharCode(length);
  let text = '';
  let rest = length;
  for (let limit = 128; length >= limit - 1; limit *= 128, rest >>>= 7) {
    text = fromCharCode(128 | (rest & 127)) + text;
  }
  return fromCharCode(rest) + text;
}
