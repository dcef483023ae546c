import { systemRandom } from '@dle/common';

/** A random seed keeps clients from choosing keys with equal hashes. */
const SEED: number = systemRandom.nextUint32() | 0;

/** Pass a fixed seed if a collision changes what happens, so that a simulation repeats. */
export function hashOf(key: Uint8Array, seed: number = SEED): number {
  let hash = seed;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key[at]!, 0x5bd1_e995);
    hash ^= hash >>> 15;
  }
  return hash;
}
