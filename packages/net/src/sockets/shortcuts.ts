/** Receives the first `length` of `bytes`. They are overwritten after the call. */
export type Borrower = (bytes: Uint8Array, length: number) => void;

/** The shortcuts that a socket may have. `direct-io.ts` adds them to the sockets of Node. */
export interface DirectIo {
  /**
   * Writes as many of the first `length` bytes as the operating system accepts at once, and returns
   * their number. Writes none while an earlier `write` is unfinished. The rest needs `write`.
   */
  writeNow?(bytes: Uint8Array, length: number): number;
  /**
   * Passes received bytes to `borrow` in place of the caller's `data` listener, which saves their
   * memory. Bytes that had to wait still arrive as `data`, in their order. One read has at most
   * `maxBytes`, or 64 KiB.
   */
  lend?(borrow: Borrower, maxBytes?: number): void;
}
