import { EMPTY_BYTES, takeLarge } from '@dle/common/internal';
import { ALWAYS_HELD_BYTES, type MemoryAccount } from './shared-memory.js';

/** The least size of the buffer for an incomplete body. */
const LEAST_BYTES = 64 * 1024;
/**
 * The buffer is at most this many times as large as the received data. A peer that announces 64 MiB
 * and sends little uses little memory, and a body of 1 MiB gets its final buffer with the first
 * full chunk.
 */
const GROWTH = 32;

/** Assembles a body of known length from its chunks. Its memory grows with the received data. */
export class BodyAssembler {
  readonly #length: number;
  readonly #memory: MemoryAccount | undefined;
  readonly #isReusable: boolean;
  #bytes: Uint8Array = EMPTY_BYTES;
  #filled = 0;
  #isDropped = false;

  /** `isReusable`: the body may be in memory of `takeLarge`. */
  constructor(length: number, memory: MemoryAccount | undefined, isReusable: boolean) {
    this.#isReusable = isReusable;
    this.#length = length;
    this.#memory = memory;
  }

  /**
   * Takes the bytes of the body from `chunk`, starting at `position`. Returns their number. If
   * there is no memory, it drops the body and only counts the remaining bytes.
   */
  take(chunk: Uint8Array, position: number): number {
    const taken = Math.min(chunk.length - position, this.#length - this.#filled);
    if (!this.#isDropped) this.#makeRoom(this.#filled + taken);
    if (!this.#isDropped) this.#bytes.set(chunk.subarray(position, position + taken), this.#filled);
    this.#filled += taken;
    return taken;
  }

  get isWhole(): boolean {
    return this.#filled === this.#length;
  }

  /** Returns the complete body, or undefined if it was dropped. The caller owns its buffer. */
  finish(): Uint8Array | undefined {
    const body = this.#isDropped ? undefined : this.#bytes;
    this.drop();
    return body;
  }

  /** Frees the received data. */
  drop(): void {
    if (this.#isDropped) return;
    this.#memory?.add(-this.#bytes.length);
    this.#isDropped = true;
    this.#bytes = EMPTY_BYTES;
  }

  #makeRoom(needed: number): void {
    if (needed <= this.#bytes.length) return;
    const room = Math.min(this.#length, Math.max(LEAST_BYTES, needed * GROWTH));
    const more = room - this.#bytes.length;
    // The whole buffer counts, because the allocator reuses pages that are resident already.
    if (room > ALWAYS_HELD_BYTES && this.#memory?.hasRoom(more, false) === false) {
      this.drop();
      return;
    }
    this.#memory?.add(more);
    const reused = this.#isReusable && room === this.#length ? takeLarge(room) : undefined;
    const larger = reused ?? allocate(room);
    larger.set(this.#bytes.subarray(0, this.#filled));
    this.#bytes = larger;
  }
}

/**
 * Allocates outside of Node's pool, because a slice would keep the whole pool alive.
 */
function allocate(length: number): Uint8Array {
  return Buffer.allocUnsafeSlow(length);
}
