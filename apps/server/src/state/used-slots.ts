import { MAX_SLOTS, SESSION_ID_BYTES } from '@dle/protocol';
import { SLOTS } from './system-keys.js';

const PREFIX_BYTES = SLOTS.gte.length;
const LETTER = SLOTS.gte[PREFIX_BYTES - 1];
const KEY_BYTES = PREFIX_BYTES + SESSION_ID_BYTES + 2;

/**
 * Remembers which slots have a record. Each call that runs exactly once puts one, and nearly all of
 * these puts replace the record of an earlier call: counting them must not cost a lookup.
 */
export class UsedSlots {
  /** A bit for each slot, by the index of the entry that has opened the session. */
  readonly #sessions = new Map<number, Uint8Array>();

  /**
   * Notes a put or delete of a key of the cluster, which is at `start`. Returns true for a put of a
   * slot that is known to have a record.
   */
  replaces(bytes: Uint8Array, start: number, length: number, isPut: boolean): boolean {
    const at = start + PREFIX_BYTES;
    if (length !== KEY_BYTES || bytes[at - 1] !== LETTER) return false;
    let session = 0;
    for (let byte = 6; byte >= 0; byte--) session = session * 256 + bytes[at + byte]!;
    const slot = bytes[at + SESSION_ID_BYTES]! * 256 + bytes[at + SESSION_ID_BYTES + 1]!;
    if (!isPut || slot >= MAX_SLOTS) {
      this.#sessions.delete(session);
      return false;
    }
    let used = this.#sessions.get(session);
    if (used === undefined) {
      used = new Uint8Array(MAX_SLOTS / 8);
      this.#sessions.set(session, used);
    }
    const place = slot >> 3;
    const bit = 1 << (slot & 7);
    const isUsed = (used[place]! & bit) !== 0;
    used[place]! |= bit;
    return isUsed;
  }
}
