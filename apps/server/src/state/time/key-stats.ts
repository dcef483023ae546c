/** What has happened to keys at this node, for `INFO`. */
export class KeyStats {
  hits = 0;
  misses = 0;
  /** The number of expired keys that this node has deleted. Only a leader deletes them. */
  expiredKeys = 0;

  /**
   * Adds the hits and misses of steps. Call it once for each final run, and not for repeated runs.
   */
  addLookups(steps: Pick<KeyStats, 'hits' | 'misses'> | undefined): void {
    if (steps === undefined) return;
    this.hits += steps.hits;
    this.misses += steps.misses;
  }

  reset(): void {
    Object.assign(this, new KeyStats());
  }
}
