import { type Clock, isDleError, type Logger } from '@dle/common';
import { latin1, memoryScale, timeOfDayOn } from '@dle/common/internal';
import { compileAhead, compiled } from '@dle/redis/internal';
import type { LogStore } from '@dle/storage';
import type { Replica } from '../replica/replica.js';
import { SCRIPTS } from '../state/system-keys.js';

/**
 * Only scripts in this size range are kept. A shorter script compiles in less time than its call
 * takes, and compiling a longer script would stall the node.
 */
const MIN_SOURCE_BYTES = 512;
const MAX_SOURCE_BYTES = 128 * 1024;
/** The limits for all kept scripts together: for their sources, and for their compiled size. */
const SOURCES_BYTES = 512 * 1024;
const COMPILED_BYTES: number = memoryScale.ofHeap(16 * 1024 * 1024);
/**
 * Scripts are reread at most at this average rate, because some applications keep storing new ones.
 */
const READ_BYTES_PER_MS = 256;
const RECORD_BYTES = 1_024;

export interface KeptScriptsComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Keeps stored scripts compiled, so that a node need not compile them when it becomes the leader.
 * The log does not say which scripts are called. If there are too many, it keeps the longest: they
 * take longest to compile, and those that an application makes for a single call are short.
 */
export class KeptScripts {
  readonly #components: KeptScriptsComponents;
  readonly #redisVersion: string;
  readonly #closing = new AbortController();
  /** The SHA-1 hashes of the kept scripts. */
  #kept = new Set<string>();
  /**
   * The value of `scriptChanges` at the last choice. The map is weak, to free a replaced replica.
   */
  readonly #seen = new WeakMap<object, number>();
  #notBefore = Number.NEGATIVE_INFINITY;

  constructor(components: KeptScriptsComponents, redisVersion: string) {
    this.#components = components;
    this.#redisVersion = redisVersion;
  }

  /** To be called regularly. */
  review({ store, counts }: Pick<Replica, 'store' | 'counts'>): void {
    const { clock, logger } = this.#components;
    // The kept scripts are touched, because the cache evicts scripts that are not used.
    for (const sha of this.#kept) compiled.get(sha, timeOfDayOn(clock));
    const changes = counts.scriptChanges;
    if (changes === (this.#seen.get(counts) ?? 0) || clock.now() < this.#notBefore) return;
    this.#seen.set(counts, changes);
    this.#notBefore = Number.POSITIVE_INFINITY;
    this.#choose(store).catch((err: unknown) => {
      this.#notBefore = clock.now();
      // A script that cannot be read or compiled here fails its call, which reports that.
      if (!isDleError(err)) logger.error({ err }, 'cannot compile the stored scripts');
    });
  }

  close(): void {
    this.#closing.abort();
  }

  async #choose(store: LogStore): Promise<void> {
    const { clock } = this.#components;
    const { signal } = this.#closing;
    const { longest, readBytes } = await readLongest(store, signal);
    const chosen = new Set(longest.map(({ sha }) => sha));
    for (const sha of this.#kept) if (!chosen.has(sha)) compiled.delete(sha);
    const before = this.#kept;
    this.#kept = new Set();
    let bytes = 0;
    for (const { sha, source } of longest) {
      if (bytes < COMPILED_BYTES) {
        await new Promise<void>((resolve) => clock.setTimer(resolve, 1));
        if (signal.aborted) return;
        bytes += compileAhead(source, this.#redisVersion, timeOfDayOn(clock));
        this.#kept.add(sha);
      } else if (before.has(sha)) compiled.delete(sha);
    }
    this.#notBefore = clock.now() + readBytes / READ_BYTES_PER_MS;
  }
}

/** Returns the longest scripts within the limits for sources, the longest first. */
async function readLongest(store: LogStore, signal: AbortSignal) {
  const longest: { readonly sha: string; readonly source: Uint8Array }[] = [];
  let [bytes, readBytes] = [0, 0];
  const range = { gte: SCRIPTS.gte, lt: SCRIPTS.lt!, signal };
  for await (const [key, source] of store.iterator(range)) {
    const { length } = source;
    readBytes += RECORD_BYTES + length;
    if (length < MIN_SOURCE_BYTES || length > MAX_SOURCE_BYTES) continue;
    const at = longest.findLastIndex((other) => other.source.length >= length) + 1;
    longest.splice(at, 0, { sha: latin1(key.subarray(SCRIPTS.gte.length)), source });
    for (bytes += length; bytes > SOURCES_BYTES; ) bytes -= longest.pop()!.source.length;
  }
  return { longest, readBytes };
}
