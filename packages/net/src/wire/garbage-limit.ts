import { garbageCollector } from '@dle/common/internal';

/** The buffers of the process are measured after so many bytes of traffic. */
const CHECK_BYTES = 1024 * 1024;

let collect: ReturnType<typeof garbageCollector>;

/**
 * Lets `GarbageLimit` force collections. Call it only in a process that runs nothing but a node: it
 * cannot tell the buffers of an application from garbage, and must not pause the application.
 */
export function allowForcedCollections(): void {
  collect = garbageCollector();
}

/**
 * Limits the buffers that requests and responses leave behind. V8 begins to collect them at 64 MB
 * whatever the memory is, and can take so long that a small node dies of garbage.
 */
export class GarbageLimit {
  readonly #maxBytes: number;
  #passedBytes = 0;
  /** The least memory that the buffers have had since the last collection. */
  #liveBytes = Number.POSITIVE_INFINITY;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** To be called with the size of what is received, sent or refused. */
  pass(bytes: number): void {
    this.#passedBytes += bytes;
    if (this.#passedBytes < CHECK_BYTES || this.#maxBytes === Number.POSITIVE_INFINITY) return;
    this.#passedBytes = 0;
    if (collect === undefined) return;
    const found = bufferBytes();
    this.#liveBytes = Math.min(this.#liveBytes, found);
    if (found - this.#liveBytes <= this.#maxBytes) return;
    // A collection leaves the buffers to a thread, and the next one waits for that.
    collect();
    collect({ type: 'minor' });
    this.#liveBytes = bufferBytes();
  }
}

function bufferBytes(): number {
  return process.getBuiltinModule('node:v8').getHeapStatistics().external_memory;
}
