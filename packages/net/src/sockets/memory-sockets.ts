import { EventEmitter } from 'node:events';
import { pooledCopy, startMicrotask } from '@dle/common/internal';
import type { Socket } from './sockets.js';

/** Returns both ends of a connection within this thread. The first emits `connect`. */
export function memorySockets(): readonly [opening: Socket, accepted: Socket] {
  const opening = new MemorySocket();
  startMicrotask(() => opening.emit('connect'));
  return [opening, opening.other];
}

/** Written bytes, or the end of the data. */
interface Sent {
  readonly bytes: Uint8Array | undefined;
  readonly taken?: (() => void) | undefined;
}

class MemorySocket extends EventEmitter implements Socket {
  readonly other: MemorySocket;
  readonly pair: NonNullable<Socket['pair']>;
  readonly remoteAddress = 'localhost';
  destroyed = false;
  closed = false;
  readonly #received: Sent[] = [];
  #isPaused = false;
  #isScheduled = false;

  constructor(other?: MemorySocket) {
    super();
    this.pair = other?.pair ?? {};
    this.other = other ?? new MemorySocket(this);
  }

  write(bytes: Uint8Array, taken?: () => void): boolean {
    if (!this.destroyed) this.other.#receive({ bytes: pooledCopy(bytes), taken });
    return true;
  }

  cork(): void {}

  uncork(): void {}

  end(): void {
    this.other.#receive({ bytes: undefined });
  }

  destroy(error?: Error): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.end();
    startMicrotask(() => {
      if (error !== undefined) this.emit('error', error);
      this.closed = true;
      this.emit('close');
    });
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#schedule();
  }

  #receive(sent: Sent): void {
    if (this.destroyed) return;
    this.#received.push(sent);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    startMicrotask(this.#deliver);
  }

  readonly #deliver = (): void => {
    this.#isScheduled = false;
    while (this.#received.length > 0 && !this.#isPaused && !this.destroyed) {
      const { bytes, taken } = this.#received.shift()!;
      taken?.();
      if (bytes !== undefined) this.emit('data', bytes);
      else {
        this.emit('end');
        this.destroy();
      }
    }
  };
}
