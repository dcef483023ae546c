import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { endOfNumber, endOfString } from '../../collections/encoding.js';
import { REPLIED } from '../../protocol/receiver.js';
import type { GiveItem } from '../slices.js';
import { giveIdAt } from './ids.js';

/*
 * The stored value of a stream entry: alternating fields and values, each with its length as in
 * `encoding.ts`.
 */

/** Encodes the fields and values in the words from `first` on. */
export function packFields(words: Command, first: number): string {
  let packed = '';
  for (let at = first; at < words.length; at++) packed += withLength(latin1(words[at]!));
  return packed;
}

export function withLength(text: string): string {
  let length = '';
  let rest = text.length;
  for (; rest >= 128; rest >>>= 7) length += String.fromCharCode(128 | (rest & 127));
  return length + String.fromCharCode(rest) + text;
}

/** Decodes the value of an entry into alternating fields and values. */
export function unpackFields(packed: string): string[] {
  const fields: string[] = [];
  for (let at = 0; at < packed.length;) {
    let length = 0;
    for (let shift = 0, byte = 128; byte >= 128; shift += 7) {
      byte = packed.charCodeAt(at++);
      length |= (byte & 127) << shift;
    }
    fields.push(packed.slice(at, at + length));
    at += length;
  }
  return fields;
}

export const giveEntry: GiveItem = (to, leaf, slot) => {
  const { memory } = leaf;
  const start = leaf.valueStart(slot);
  const end = leaf.valueEnd(slot);
  let count = 0;
  for (let at = start; at < end; at = endOfString(memory, at)) count++;
  to.array(2);
  giveIdAt(to, memory, leaf.keyStart(slot));
  to.array(count);
  for (let at = start; at < end;) {
    const from = endOfNumber(memory, at);
    at = endOfString(memory, at);
    to.part(memory, from, at);
  }
  return REPLIED;
};
