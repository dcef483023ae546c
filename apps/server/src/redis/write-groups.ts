import { type Clock, equalBytes } from '@dle/common';
import type { Protocol, Step } from '@dle/redis';
import { visitKeys } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';

/** A group gets no further write when it has so many steps or bytes. */
const MAX_STEPS = 256;
const MAX_BYTES = 256 * 1024;

/** Steps that may change keys. `done` gets the replies of the first ones, or none. */
export interface RedisWrite {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  readonly done: (replies: readonly Uint8Array[]) => void;
}

/**
 * Joins the writes that several connections send in one turn of the event loop. They then share a
 * slot, a request to the leader and an entry. Writes to the same key are not joined, because an
 * entry has only the last value of a key, and watches must see each.
 */
export class WriteGroups {
  readonly #clock: Clock;
  readonly #send: (write: RedisWrite, parts?: readonly RedisWrite[]) => void;
  #parts: RedisWrite[] = [];
  #steps = 0;
  #bytes = 0;
  /** The writes by the hashes of their keys. A new map is cheaper to collect than a cleared one. */
  #owners = new Map<number, RedisWrite>();
  #isScheduled = false;

  /** `send` gets the `parts` of a write that is a group. */
  constructor(clock: Clock, send: (write: RedisWrite, parts?: readonly RedisWrite[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  add(write: RedisWrite): void {
    const [first] = this.#parts;
    if (first !== undefined && !isAlike(first, write)) this.#flush();
    const bytes = this.#claimKeys(write);
    if (bytes > MAX_BYTES) {
      this.#send(write);
      return;
    }
    this.#parts.push(write);
    this.#steps += write.steps.length;
    this.#bytes += bytes;
    if (this.#steps >= MAX_STEPS || this.#bytes >= MAX_BYTES) this.#flush();
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.#clock.defer(this.#endTurn);
    }
  }

  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    this.#flush();
  };

  /** Returns the size of the write, or `Infinity` if it cannot join the group. */
  #claimKeys(write: RedisWrite): number {
    const claim = (key: Uint8Array): boolean => {
      const hash = hashOf(key);
      const isFree = (this.#owners.get(hash) ?? write) === write;
      if (isFree) this.#owners.set(hash, write);
      return isFree;
    };
    let bytes = 0;
    for (const step of write.steps) {
      for (const word of step.commands[0] ?? []) bytes += word.length;
      if (bytes > MAX_BYTES || !visitKeys(step, claim)) {
        if (this.#parts.length === 0) this.#owners = new Map();
        return Number.POSITIVE_INFINITY;
      }
    }
    return bytes;
  }

  #flush(): void {
    const parts = this.#parts;
    const [first] = parts;
    if (first === undefined) return;
    [this.#parts, this.#steps, this.#bytes] = [[], 0, 0];
    this.#owners = new Map();
    if (parts.length === 1) {
      this.#send(first);
      return;
    }
    const steps: Step[] = [];
    for (const part of parts) for (const step of part.steps) steps.push(step);
    const done = (replies: readonly Uint8Array[]): void => {
      let at = 0;
      for (const part of parts) {
        part.done(replies.slice(at, at + part.steps.length));
        at += part.steps.length;
      }
    };
    this.#send({ steps, protocol: first.protocol, caller: first.caller, done }, parts);
  }
}

function isAlike(one: RedisWrite, other: RedisWrite): boolean {
  const [hash, otherHash] = [one.caller.hash, other.caller.hash];
  const isSameToken = hash === otherHash || (hash && otherHash && equalBytes(hash, otherHash));
  return one.protocol === other.protocol && isSameToken === true;
}

/** FNV-1a, as a small integer. Keys with the same hash only keep their writes apart. */
function hashOf(key: Uint8Array): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key[at]!, 0x0100_0193);
  return hash >> 2;
}
