/** The part of a socket of Node that a port uses. */
export interface PortSocket {
  readonly destroyed: boolean;
  readonly writable: boolean;
  readonly writableEnded: boolean;
  /** The number of bytes that the operating system has not accepted yet. */
  readonly writableLength: number;
  /** `taken` is called when the operating system has accepted the bytes. */
  write(bytes: Uint8Array, taken?: () => void): boolean;
  /**
   * Writes as many of the first `length` bytes as the operating system accepts at once, and returns
   * their number. The rest needs `write`.
   */
  writeNow?(bytes: Uint8Array, length: number): number;
  /**
   * Passes received bytes to `borrow` instead of the `data` event where possible. The buffer is
   * reused after the call. One read has at most `maxBytes`.
   */
  lend?(borrow: (bytes: Uint8Array, length: number) => void, maxBytes?: number): void;
  /** Collects writes until `uncork`, which passes them on together. */
  cork(): void;
  uncork(): void;
  end(sent?: () => void): unknown;
  destroy(): unknown;
  isPaused(): boolean;
  pause(): unknown;
  resume(): unknown;
  on(event: 'data', listener: (chunk: Uint8Array) => void): unknown;
  on(event: 'drain' | 'end' | 'error' | 'close', listener: () => void): unknown;
}
