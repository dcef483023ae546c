import { DleError, isDleError } from '@dle/common';
import { memoryScale } from '@dle/common/internal';
import { Refusal } from '../protocol/errors.js';
import { BoundedCache } from './bounded-cache.js';
import { compileScript, type Script } from './interpreter.js';
import { sha1 } from './sha1.js';

/**
 * A script that is not used for this long leaves the cache. Some applications generate a new source
 * for each call, and those scripts must not fill it.
 */
const UNUSED_MS = 60_000;
/**
 * The work limit for compiling outside of a step: ten times what the longest script of BullMQ
 * takes.
 */
const MAX_WORK_AHEAD = 40_000_000;

/** Compiled scripts by their SHA-1. Only the keyspace says whether a script exists. */
export const compiled: BoundedCache<Script> = new BoundedCache(
  memoryScale.ofHeap(64 * 1024 * 1024),
  UNUSED_MS,
);

/**
 * Compiles a script into the cache before a step needs it, and returns its size there. Returns 0 if
 * the script has an error or takes too long to compile: the step that runs it then compiles it.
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
