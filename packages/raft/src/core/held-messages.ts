import type { Message } from './types.js';

/**
 * Maximum number of held messages. If the disk hangs, peers keep sending requests. The oldest
 * answers are then dropped, as if they were lost on the network.
 */
const MAX_HELD = 4_096;
const NONE: readonly Message[] = [];

interface HeldMessage {
  readonly write: number;
  readonly message: Message;
}

/**
 * Messages that must not be sent before a write is flushed, such as votes and the acknowledgements
 * of a follower.
 */
export class HeldMessages {
  #held: HeldMessage[] = [];

  get size(): number {
    return this.#held.length;
  }

  hold(write: number, message: Message): void {
    if (this.#held.length >= MAX_HELD) this.#held.shift();
    this.#held.push({ write, message });
  }

  /** Removes and returns all messages that wait for `write` or an earlier write, in order. */
  release(write: number): readonly Message[] {
    if (this.#held.length === 0) return NONE;
    const released: Message[] = [];
    const kept: HeldMessage[] = [];
    for (const held of this.#held) {
      if (held.write <= write) released.push(held.message);
      else kept.push(held);
    }
    this.#held = kept;
    return released;
  }

  /** Drops all messages. Called when their term has ended. */
  clear(): void {
    this.#held = [];
  }
}
