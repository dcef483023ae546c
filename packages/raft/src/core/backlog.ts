/**
 * The leader's view of a follower's backlog: the committed entries that it has not applied yet.
 * While the backlog exceeds its limit, the follower gets no further entries. If the other members
 * form a quorum, this follower falls behind like a member with a slow network. Otherwise writes
 * proceed as fast as it applies them.
 */
export class Backlog {
  /**
   * The reported backlog in bytes. A follower reports none while it is within the usual limit, so
   * this is then 0.
   */
  #bytes = 0;
  /** The raised limit in bytes. It is 0 unless `allow` has raised the limit. */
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
   * without this follower. Otherwise the loss of another member would stop all writes until the
   * follower has applied everything that it missed. The limit rises again only if the follower
   * lacks committed entries, so that it cannot rise with each write.
   */
  allow(bytes: number, lacksCommitted: boolean): void {
    if (lacksCommitted || this.#allowedBytes === 0) this.#allowedBytes = this.#bytes + bytes;
  }
}
