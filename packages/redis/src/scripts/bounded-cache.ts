interface Entry<Value> {
  readonly value: Value;
  readonly size: number;
  usedAt: number;
}

/**
 * A map that evicts its oldest entries when their sizes add up to more than a limit. From time to
 * time, `set` also evicts the entries that were not used for `unusedMs`. The callers pass the
 * current time.
 */
export class BoundedCache<Value> {
  readonly #entries = new Map<string, Entry<Value>>();
  readonly #maxSize: number;
  readonly #unusedMs: number;
  #size = 0;
  #sweptAt = 0;

  constructor(maxSize: number, unusedMs: number = Number.POSITIVE_INFINITY) {
    this.#unusedMs = unusedMs;
    this.#maxSize = maxSize;
  }

  /** The sum of the sizes. */
  get size(): number {
    return this.#size;
  }

  get(key: string, now: number = 0): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.usedAt = now;
    return entry?.value;
  }

  /**
   * Adds an entry, and evicts older ones to make room. The new entry is kept even if it exceeds the
   * limit.
   */
  set(key: string, value: Value, size: number, now: number = 0): void {
    // The time of day can also go back.
    if (Math.abs(now - this.#sweptAt) >= this.#unusedMs) this.#sweep(now);
    this.delete(key);
    this.#size += size;
    for (const oldest of this.#entries.keys()) {
      if (this.#size <= this.#maxSize) break;
      this.delete(oldest);
    }
    this.#entries.set(key, { value, size, usedAt: now });
  }

  delete(key: string): void {
    this.#size -= this.#entries.get(key)?.size ?? 0;
    this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
    this.#size = 0;
  }

  #sweep(now: number): void {
    this.#sweptAt = now;
    for (const [key, { usedAt }] of this.#entries) {
      if (Math.abs(now - usedAt) >= this.#unusedMs) this.delete(key);
    }
  }
}
