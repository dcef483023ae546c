import { DleError, isDleError } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import { Refusal } from '../protocol/errors.js';
import { BoundedCache } from './bounded-cache.js';
import { compileScript, type Script } from './interpreter.js';
import { sha1 } from './sha1.js';

/** Some applications make a new source for each call. Those scripts must not fill the cache. */
const UNUSED_MS = 60_000;
/** Outside of a step, the compiler may do this much work: ten times what the longest of BullMQ takes. */
const MAX_WORK_AHEAD = 40_000_000;

/** Compiled scripts by their SHA-1. Only the keyspace says whether a script exists. */
export const compiled: BoundedCache<Script> = new BoundedCache(
  memoryScale.ofHeap(64 * 1024 * 1024),
  UNUSED_MS,
);

/**
 * Puts a script into the cache before a step needs it, and returns the bytes that it takes there.
 * A script that is wrong or takes too long is left to its step.
 */
export function compileAhead(source: Uint8Array, redisVersion: string, now: number): number {
  const sha = sha1(source);
  let left = MAX_WORK_AHEAD;
  const spend = (work: number): void => {
    left -= work;
    if (left < 0) throw new DleError('DLE_LIMIT', 'the script takes too long to compile');
  };
  try {
    const cached = compiled.get(sha, now);
    const isCached = cached?.redisVersion === redisVersion;
    const script = isCached ? cached : compileScript(sha, source, { redisVersion, spend });
    if (!isCached) compiled.set(sha, script, 1_024 + script.bytes, now);
    return 1_024 + script.bytes;
  } catch (thrown) {
    if (thrown instanceof Refusal || isDleError(thrown, 'DLE_LIMIT')) return 0;
    throw thrown;
  }
}
