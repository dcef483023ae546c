import { EMPTY_BYTES, prefixEnd } from '@dle/common/internal';
import type { Keyspace } from '../keyspace.js';

/** The number of keys that are listed at once. It is also the maximum weight of a branch. */
const PAGE = 64;

/**
 * The keys that begin with `prefix`. If `isWhole` is set, the branch is only the key `prefix`
 * itself.
 */
interface Branch {
  readonly prefix: Uint8Array;
  readonly isWhole: boolean;
  weight: number;
}

/**
 * Returns a random key, which may have expired, or undefined if there is none. Keys cannot be found
 * by their rank, so this walks down the tree of their prefixes. Every key can be picked, and keys
 * of the same form are about equally likely.
 */
export function pickKey(keyspace: Keyspace, random: () => number): Uint8Array | undefined {
  for (let prefix: Uint8Array = EMPTY_BYTES; ;) {
    const page = keyspace.keysFrom(prefix, prefix, PAGE);
    if (page.length < PAGE) return page[Math.floor(random() * page.length)];
    const branches = branchesOf(keyspace, sharedPrefix(keyspace, prefix, page[0]!));
    let left = random() * branches.reduce((sum, { weight }) => sum + weight, 0);
    let at = 0;
    while (left >= branches[at]!.weight) left -= branches[at++]!.weight;
    prefix = branches[at]!.prefix;
    if (branches[at]!.isWhole) return prefix;
  }
}

/**
 * Returns the longest common prefix of all keys that begin with `prefix`. `first` is the lowest of
 * them.
 */
function sharedPrefix(keyspace: Keyspace, prefix: Uint8Array, first: Uint8Array): Uint8Array {
  let [low, high] = [prefix.length, first.length];
  while (low < high) {
    const length = (low + high + 1) >> 1;
    const end = prefixEnd(first.subarray(0, length));
    if (end === undefined || keyspace.keysFrom(prefix, end, 1).length === 0) low = length;
    else high = length - 1;
  }
  return first.subarray(0, low);
}

/** Groups the keys with `prefix` by their next byte. */
function branchesOf(keyspace: Keyspace, prefix: Uint8Array): readonly Branch[] {
  const depth = prefix.length;
  const branches: Branch[] = [];
  for (let from: Uint8Array | undefined = prefix; from !== undefined;) {
    const page = keyspace.keysFrom(prefix, from, PAGE);
    const before = branches.length;
    for (const key of page) {
      const last = branches.at(-1);
      if (last !== undefined && last.prefix[depth] === key[depth]) last.weight++;
      else
        branches.push({
          prefix: key.subarray(0, depth + 1),
          isWhole: key.length === depth,
          weight: 1,
        });
    }
    if (page.length < PAGE) break;
    if (branches.length - before > 1) {
      // The page may end in the middle of the last branch, so the next page starts with that
      // branch.
      from = branches.pop()!.prefix;
    } else {
      const last = branches.at(-1)!.prefix;
      from = last[depth] === 255 ? undefined : prefixEnd(last);
    }
  }
  return branches;
}
