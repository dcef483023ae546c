import { memoryScale } from '@dle/common/internal';
import { BoundedCache } from './bounded-cache.js';
import type { Script } from './interpreter.js';

/**
 * A script that is not used for this long leaves the cache. Some applications generate a new source
 * for each call, and those scripts must not fill it.
 */
const UNUSED_MS = 60_000;

/** Compiled scripts by their SHA-1. Only the keyspace says whether a script exists. */
export const compiled: BoundedCache<Script> = new BoundedCache(
  memoryScale.ofHeap(64 * 1024 * 1024),
  UNUSED_MS,
);
