import type { Cover } from '../backend.js';
import type { Adding } from '../keyspace.js';

/**
 * Whether a pop from `key` gets a receipt. `adding` is the command that would undo it. The longest
 * prefix decides. Without one, sets get no receipt: no job library pops from them, and their
 * members are often codes that must be given out once.
 */
export function covers({ redeliver, atMostOnce }: Cover, key: Uint8Array, adding: Adding): boolean {
  const chosen = longestPrefix(key, redeliver);
  if (atMostOnce === undefined) return chosen >= 0;
  const exempt = longestPrefix(key, atMostOnce);
  return chosen >= 0 ? chosen >= exempt : exempt < 0 && adding !== 'sadd';
}

/** Returns the length of the longest of the prefixes that `key` has, or -1. */
function longestPrefix(key: Uint8Array, prefixes: readonly Uint8Array[]): number {
  let longest = -1;
  for (const prefix of prefixes) {
    if (prefix.length > longest && prefix.every((byte, at) => key[at] === byte))
      longest = prefix.length;
  }
  return longest;
}
