import { memoryScale } from '@dle/common/internal';
import { BoundedCache } from './bounded-cache.js';
import type { Script } from './interpreter.js';

/** Some applications make a new source for each call. Those scripts must not fill the cache. */
const UNUSED_MS = 60_000;

/** Compiled scripts by their SHA-1. Only the keyspace says whether a script exists. */
export const compiled: BoundedCache<Script> = new BoundedCache(
  memoryScale.ofHeap(64 * 1024 * 1024),
  UNUSED_MS,
);
