import { BoundedCache } from './bounded-cache.js';
import type { Script } from './interpreter.js';

/** Compiled scripts by their SHA-1. Only the keyspace says whether a script exists. */
export const compiled: BoundedCache<Script> = new BoundedCache(64 * 1024 * 1024);
