/**
 * The leader's view of the committed entries that a follower has not applied yet. While they exceed
 * their limit, the follower gets no further entries. If the others make a quorum, it falls behind
 * like a member with a slow network. Otherwise writes go on as fast as it applies them.
 */
export class Backlog {
  /** 0 while it is within the usual limit, which the follower checks. */
  #bytes = 0;
  /** 0 unless `allow` has raised the limit. */
  #allowedBytes = 0;

  get isTooLarge(): boolean {
    return this.#bytes > this.#allowedBytes;
  }

  onReport(bytes: number): void {
    this.#bytes = bytes;
    if (bytes === 0) this.#allowedBytes = 0;
  }

  /**
   * Lets the backlog grow by the `bytes` that the follower lacks, because no commit is possible
   * without it. Otherwise the loss of another member would stop all writes until this one has
   * applied everything that it has missed. The limit rises a second time only for a follower that
   * `lacksCommitted` entries, so it cannot rise with each write.
   */
  allow(bytes: number, lacksCommitted: boolean): void {
    if (lacksCommitted || this.#allowedBytes === 0) this.#allowedBytes = this.#bytes + bytes;
  }
}
