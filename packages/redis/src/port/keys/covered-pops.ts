import type { CoveredPops, Step } from '../../backend.js';
import { namesKeyInReply } from '../../commands/give-back.js';
import type { Facts } from '../../commands/info.js';

/** Where the length of the key begins in `*2\r\n$4\r\njobs\r\n…`. */
const KEY_LENGTH_AT = 5;
const CR = 13;
const ZERO = 48;

/**
 * Counts a pop for each prefix of its key, which is in `bytes`, and returns whether it has one. It
 * allocates nothing.
 */
export function countKey(
  counters: readonly CoveredPops[],
  bytes: Uint8Array,
  start = 0,
  length: number = bytes.length,
): boolean {
  let isMatched = false;
  for (const counter of counters) {
    const prefix = counter.bytes;
    let same = 0;
    while (same < length && prefix[same] === bytes[start + same]) same++;
    if (same !== prefix.length) continue;
    counter.pops++;
    isMatched = true;
  }
  return isMatched;
}

/** Does the same for a step that is one pop command, and has taken an element. */
export function countPop(counters: readonly CoveredPops[], step: Step, reply: Uint8Array): boolean {
  if (counters.length === 0) return false;
  const words = step.commands[0]!;
  if (!namesKeyInReply(words[0]!)) return countKey(counters, words[1]!);
  let at = KEY_LENGTH_AT;
  let length = 0;
  for (; at < reply.length && reply[at] !== CR; at++) length = 10 * length + reply[at]! - ZERO;
  return countKey(counters, reply, at + 2, length);
}

/** Returns the lines of `INFO`. Clients split them at line ends, commas and equals signs. */
export function coveredFacts(counters: readonly CoveredPops[] = []): Facts {
  return Object.fromEntries(
    counters.map(({ prefix, pops }, at) => [
      `dle_redeliver${at}`,
      `prefix=${prefix.replace(/[\s,=]/g, '_')},pops=${pops}`,
    ]),
  );
}
