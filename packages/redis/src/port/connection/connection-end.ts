import type { Clock } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Output } from './output.js';
import type { PortSocket } from './port-socket.js';

/**
 * After its last reply, a connection stays open until it has been idle for this many milliseconds.
 */
const LINGER_MS = 1_000;
const MAX_LINGER_MS = 5_000;

/**
 * Ends a connection on the node's initiative, so that the client loses no reply.
 *
 * | phase       | commands                               | received bytes |
 * | ----------- | -------------------------------------- | -------------- |
 * | `serving`   | run                                    | are parsed     |
 * | `finishing` | those that have begun are answered     | wait           |
 * | `finished`  | none runs, and none is left unanswered | are discarded  |
 */
export class ConnectionEnd {
  phase: 'serving' | 'finishing' | 'finished' = 'serving';
  readonly #socket: PortSocket;
  readonly #output: Output;
  readonly #clock: Clock;
  #finished: Promise<void> | undefined;
  #resolve: (() => void) | undefined;
  #isHungUp = false;
  #hasDiscarded = false;

  constructor(socket: PortSocket, output: Output, clock: Clock) {
    this.#socket = socket;
    this.#output = output;
    this.#clock = clock;
  }

  /** Leaves `serving`, and then calls `begun`, once. Resolves in `finished`, or after `release`. */
  begin(begun: () => void): Promise<void> {
    this.#finished ??= new Promise((resolve) => {
      this.phase = 'finishing';
      this.#resolve = resolve;
      begun();
    });
    return this.#finished;
  }

  /** To be called after `begin`, when the commands that had begun are answered. */
  complete(): void {
    this.phase = 'finished';
    this.release();
    this.#socket.resume();
  }

  /** Ends the wait of `begin`. To be called when the connection has closed by itself. */
  release(): void {
    this.#resolve?.();
  }

  /** To be called for each received chunk. Returns whether the connection has to drop it. */
  discards(): boolean {
    this.#hasDiscarded = this.phase === 'finished' || !this.#socket.writable;
    return this.#hasDiscarded;
  }

  /** Closes the connection when `finished` has resolved. Later calls do nothing. */
  hangUpAfter(finished: Promise<void>): void {
    if (this.#isHungUp) return;
    this.#isHungUp = true;
    void finished.then(() => this.#linger());
  }

  /**
   * Closes the socket once the client has stopped sending. Closing a socket that still receives
   * data resets the connection, and the client would lose its last replies.
   */
  async #linger(): Promise<void> {
    const socket = this.#socket;
    if (this.#output.delay !== undefined) await this.#output.delay;
    if (socket.writable) socket.end();
    for (let ms = 0; ms < MAX_LINGER_MS && !socket.destroyed; ms += LINGER_MS) {
      this.#hasDiscarded = false;
      const isSending = socket.writableLength > 0;
      await sleep(this.#clock, LINGER_MS);
      if (!this.#hasDiscarded && !isSending) break;
    }
    socket.destroy();
  }
}
