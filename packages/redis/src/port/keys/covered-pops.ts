import type { CoveredPops, Step } from '../../backend.js';
import { namesKeyInReply } from '../../commands/give-back.js';
import type { Facts } from '../../commands/info.js';

/** The length of `*0\r\n`. A reply with an element is longer. */
const EMPTY_ARRAY_BYTES = 4;
/** Where the length of the key begins in `*2\r\n$4\r\njobs\r\n…`. */
const KEY_LENGTH_AT = 5;
const CR = 13;
const ZERO = 48;

/** Counts a pop for each prefix of its key, which is in `bytes`. It allocates nothing. */
export function countKey(
  counters: readonly CoveredPops[],
  bytes: Uint8Array,
  start = 0,
  length: number = bytes.length,
): void {
  for (const counter of counters) {
    const prefix = counter.bytes;
    let same = 0;
    while (same < length && prefix[same] === bytes[start + same]) same++;
    if (same === prefix.length) counter.pops++;
  }
}

/** Counts a step that is one pop command, if it has taken an element. `reply` is no error or null. */
export function countPop(counters: readonly CoveredPops[], step: Step, reply: Uint8Array): void {
  if (reply.length <= EMPTY_ARRAY_BYTES) return;
  const words = step.commands[0]!;
  if (!namesKeyInReply(words[0]!)) {
    countKey(counters, words[1]!);
    return;
  }
  let at = KEY_LENGTH_AT;
  let length = 0;
  for (; at < reply.length && reply[at] !== CR; at++) length = 10 * length + reply[at]! - ZERO;
  countKey(counters, reply, at + 2, length);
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
