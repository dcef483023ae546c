import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { replyEnd } from '../protocol/split-array.js';
import { bulkText, replyOf } from './reply-texts.js';

/** Whether two replies to the command are equivalent, although their bytes differ. */
type AreAlike = (left: Uint8Array, right: Uint8Array, command: Command) => boolean;

const TIMES = ['idle', 'inactive', 'seen-time', 'active-time'];
const LONG_DISTANCE = /^\d{5,}\.\d{4}$/;

/** The commands whose replies may differ in order or content, by name in lower case. */
export const FREE_REPLIES: Readonly<Record<string, AreAlike>> = {
  // The reply has the id of the connection and the version of the server.
  hello: () => true,
  // Times may differ by up to a minute, because one server runs the commands later.
  ttl: within(60),
  expiretime: within(60),
  pttl: within(60_000),
  pexpiretime: within(60_000),
  keys: same(inAnyOrder(1)),
  scan: same(scanned(1)),
  // The same value can be dumped in several encodings.
  dump: same(shapeOf),
  // Ignores the header field in which Redis caches the result of `PFCOUNT`.
  get: same((reply) => latin1(reply).replace(/(?<=^\$\d+\r\nHYLL.{4}).{8}/s, '')),

  xpending: equalButForTimes,
  xinfo: equalButForTimes,

  geodist: equalButForRounding,
  geosearch: equalButForRounding,
  georadius: equalButForRounding,
  georadius_ro: equalButForRounding,
  georadiusbymember: equalButForRounding,
  georadiusbymember_ro: equalButForRounding,
};

/** Further commands, whose replies have a defined order only if the collections are small. */
export const FREE_ORDERS: Readonly<Record<string, AreAlike>> = {
  hgetall: same(inAnyOrder(2)),
  hkeys: same(inAnyOrder(1)),
  hvals: same(inAnyOrder(1)),
  hscan: same(scanned(2)),
  hrandfield: same(shapeOf),

  smembers: same(inAnyOrder(1)),
  sinter: same(inAnyOrder(1)),
  sunion: same(inAnyOrder(1)),
  sdiff: same(inAnyOrder(1)),
  spop: same(inAnyOrder(1)),
  sscan: same(scanned(1)),
  srandmember: same(shapeOf),

  zscan: same((reply) => scanned(2)(withPlainNumbers(reply))),
  zrandmember: same(shapeOf),
};

/** Returns the part of a reply that must be equal at both servers. */
type Essence = (reply: Uint8Array) => string;

function same(essenceOf: Essence): AreAlike {
  return (left, right) => essenceOf(left) === essenceOf(right);
}

function within(tolerance: number): AreAlike {
  return (left, right) => Math.abs(timeIn(left) - timeIn(right)) <= tolerance;
}

/** Returns the integer of a reply, or NaN. A negative one means that there is no time. */
function timeIn(reply: Uint8Array): number {
  const time = Number(latin1(reply).slice(1));
  return time < 0 ? Number.NaN : time;
}

/**
 * Compares replies about streams. Times may differ by a minute, and the sizes of the radix trees by
 * any number.
 */
function equalButForTimes(left: Uint8Array, right: Uint8Array): boolean {
  const lines = latin1(left).split('\r\n');
  const others = latin1(right).split('\r\n');
  const isAlike = (line: string, at: number): boolean => {
    const name = lines[at - 1] ?? '';
    if (line === others[at] || name.startsWith('radix-tree-')) return true;
    // The time of a pending entry is in front of its number of deliveries.
    const isTime = TIMES.includes(name) || lines[at + 1]?.[0] === ':';
    if (line === ':-1' || others[at] === ':-1') return false;
    return isTime && Math.abs(Number(line.slice(1)) - Number(others[at]!.slice(1))) <= 60_000;
  };
  return lines.length === others.length && lines.every(isAlike);
}

/**
 * Compares replies with distances. The math functions of V8 and of C differ in their last bits,
 * which can change the last digit of a long distance by one.
 */
function equalButForRounding(left: Uint8Array, right: Uint8Array): boolean {
  const lines = latin1(left).split('\r\n');
  const others = latin1(right).split('\r\n');
  const isAlike = (line: string, at: number): boolean =>
    line === others[at] ||
    (LONG_DISTANCE.test(line) && Math.abs(Number(line) - Number(others[at])) < 0.000_15);
  return lines.length === others.length && lines.every(isAlike);
}

/** Compares arrays whose items come in groups of `size`, with the groups in any order. */
function inAnyOrder(size: number): Essence {
  return (reply) => {
    const [head, ...items] = partsOf(reply).map((part) => latin1(part));
    const groups: string[] = [];
    for (let at = 0; at < items.length; at += size)
      groups.push(items.slice(at, at + size).join(''));
    return head + groups.sort().join('');
  };
}

/** Compares replies of a scan: a cursor, and groups of `size` items in any order. */
function scanned(size: number): Essence {
  return (reply) => partsOf(reply).map(inAnyOrder(size)).join('');
}

/** Normalizes scores, because Redis prints them with 17 digits in a scan of a large sorted set. */
function withPlainNumbers(reply: Uint8Array): Uint8Array {
  const large = /\$\d+\r\n(-?(?:\d{18,25}|\d+\.\d+|[\d.]+e[+-]\d+))\r\n/g;
  return replyOf(latin1(reply).replace(large, (_, number) => bulkText(`${Number(number)}`)));
}

/**
 * Returns only the types, lengths and nesting of a reply, for commands that choose members at
 * random.
 */
function shapeOf(reply: Uint8Array): string {
  const text = latin1(reply);
  if (/^(?:\$\d|,)/.test(text)) return text[0]!;
  const [head, ...items] = partsOf(reply);
  return latin1(head!) + items.map(shapeOf).join('');
}

/** Returns the first line and the items of an array, a set or a map, or else the reply alone. */
function partsOf(reply: Uint8Array): Uint8Array[] {
  if (!'*~%'.includes(String.fromCharCode(reply[0]!))) return [reply];
  let start = reply.indexOf(10) + 1;
  const parts = [reply.subarray(0, start)];
  while (start < reply.length) {
    const end = replyEnd(reply, start);
    parts.push(reply.subarray(start, end));
    start = end;
  }
  return parts;
}
