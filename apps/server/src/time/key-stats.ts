/** What has happened to keys at this node, for `INFO`. */
export class KeyStats {
  hits = 0;
  misses = 0;
  /** Only the leader deletes expired keys. */
  expiredKeys = 0;

  /** Call it once for steps that have run, and not for attempts that are repeated. */
  addLookups(steps: Pick<KeyStats, 'hits' | 'misses'> | undefined): void {
    if (steps === undefined) return;
    this.hits += steps.hits;
    this.misses += steps.misses;
  }

  reset(): void {
    Object.assign(this, new KeyStats());
  }
}
