import { getHeapStatistics } from 'node:v8';

/** By itself, V8 lets the unused buffers of a thread with a small heap grow to 60 MB. */
const GARBAGE_BYTES = 4 * 1024 * 1024;

/** The least size of this thread's buffers since the last collection. */
let leastBytes = 0;

/**
 * Collects the garbage of the background thread if its buffers have grown. That needs a program
 * that exposes the collector, as `dle-server` does.
 */
export function limitGarbage(): void {
  if (globalThis.gc === undefined) return;
  const bytes = getHeapStatistics().external_memory;
  leastBytes = Math.min(leastBytes, bytes);
  if (bytes < leastBytes + GARBAGE_BYTES) return;
  globalThis.gc();
  // V8 frees the buffers a moment later, and the next calls see that.
  leastBytes = bytes;
}
