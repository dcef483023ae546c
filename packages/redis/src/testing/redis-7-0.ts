import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { bulkText, replyOf } from './reply-texts.js';

/* dle answers as Redis 7.2 does. This file hides the differences of Redis 7.0 from a comparison. */

const CREATE_CONSUMER = [Buffer.from('XGROUP'), Buffer.from('CREATECONSUMER')];
const DOUBLE = /(?:\$\d+\r\n|,)(-?\d+(?:\.\d+)?e[+-]\d+|-?\d+\.\d+|-?\d{18,25})\r\n/g;
const ACTIVITY =
  /(?:\*8|%4|\*10|%5)(\r\n\$4\r\nname\r\n\$\d+\r\n[^\r]*\r\n\$[79]\r\n(?:pending|seen-time)\r\n:\d+\r\n(?:\$4\r\nidle\r\n:\d+\r\n)?)\$\d+\r\n(?:inactive|active-time)\r\n:-?\d+\r\n/g;
/** After a trim, 7.0 miscounts what a group has read. */
const LAG = /(\r\n(?:lag|entries-read)\r\n)[^\r]*/g;
const FEWER: Readonly<Record<string, string>> = { '*8': '*6', '%4': '%3', '*1': '*8', '%5': '%4' };

/** Returns the commands that have the same effect in both versions as this one has in 7.2. */
export function commandsFor70(words: Command): Command[] {
  const texts = words.map((word) => latin1(word).toLowerCase());
  const [name] = texts;
  // 7.0 has no `WITHSCORE`.
  if (name === 'zrank' || name === 'zrevrank') return [words.slice(0, 3)];
  // 7.0 does not create a consumer that gets no entries.
  if ((name === 'xclaim' || name === 'xautoclaim') && words.length > 3) {
    return [[...CREATE_CONSUMER, ...words.slice(1, 4)], words];
  }
  if (name !== 'xreadgroup') return [words];
  const group = texts.lastIndexOf('group');
  const keys = words.slice(texts.indexOf('streams') + 1);
  if (group < 0 || group + 2 >= words.length) return [words];
  const member = words.slice(group + 1, group + 3);
  const creations = keys
    .slice(0, keys.length / 2)
    .map((key) => [...CREATE_CONSUMER, key, ...member]);
  return [...creations, words];
}

/**
 * Whether the reply refuses a command that 7.0 accepts, so that the data of the two servers may now
 * differ.
 */
export function partsFrom70(reply: Uint8Array): boolean {
  return latin1(reply).includes('smaller than current max_deleted_entry_id');
}

/** Removes from a reply of either version the parts in which the two versions differ. */
export function commonWith70(reply: Uint8Array): Uint8Array {
  const text = latin1(reply)
    .replace(DOUBLE, (all, number) =>
      all[0] === ',' ? `,${Number(number)}\r\n` : bulkText(`${Number(number)}`),
    )
    .replace(ACTIVITY, (all, fields) => FEWER[all.slice(0, 2)] + fields)
    .replace(LAG, '$1')
    .replace('-ERR timeout is out of range', '-ERR timeout is negative')
    .replace(/^-ERR Unbalanced .*/, '-ERR Unbalanced');
  return replyOf(text);
}
