import { type Clock, equalBytes } from '@dle/common';
import {
  isReadOnly,
  type Protocol,
  REPORTS_KEYS,
  type ReplyRest,
  type RunOptions,
  type Step,
} from '@dle/redis';
import { isOnMembers, visitKeys } from '@dle/redis/internal';
import type { Caller } from '../access/access.js';
import { thresholds } from '../shared/thresholds.js';
import { hashOf } from './key-hash.js';

/** A group waits for more writes for at most so many milliseconds. */
const MAX_WAIT_MS = 2;
/** After a group of `thresholds.crowdWrites`, the next one waits for its replies and its clients. */
const MAX_REPLY_WAIT_MS = 5;
const MAX_CLIENT_WAIT_MS = 1;
/** A power of two. Different keys in the same place only keep their writes apart. */
const PLACES = 32_768;

/** Steps that may change keys. `done` gets the replies of the first ones, or none. */
export interface RedisWrite {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  /** See `RunOptions`. A group has neither. */
  readonly isGone?: RunOptions['isGone'];
  readonly late?: RunOptions['late'];
  done(replies: readonly Uint8Array[], rest?: ReplyRest): void;
}

/**
 * Joins the writes that several connections send in one turn of the event loop. They then share a
 * slot, a request to the leader and an entry. Writes to the same key are not joined, because an
 * entry has only the last value of a key, and watches must see each. Commands on members are
 * joined all the same: the value of a collection stays its label. So does that of a long string.
 *
 * Each group costs a round of consensus, which takes as much CPU time as dozens of writes. Clients
 * that were answered together send their next writes one after the other. So with several clients,
 * a group stays open until the one before it is answered, it has half as many writes, and a turn
 * adds nothing. But the rest of a turn that has filled a group goes at once, and shares its round.
 *
 * Blocked clients that are woken together form a group of their own, which keeps their order.
 */
export class WriteGroups {
  readonly #clock: Clock;
  readonly #send: (write: RedisWrite, parts?: readonly RedisWrite[]) => void;
  readonly #isOnLongString: ((step: Step) => boolean) | undefined;
  #parts: RedisWrite[] = [];
  #steps = 0;
  #bytes = 0;
  /**
   * Two numbers by the hash of a key: the last write that has named it, and the last one that may
   * change its value, and not only members.
   */
  readonly #owners = new Float64Array(2 * PLACES);
  #isOnMembers = false;
  /** The numbers of the newest write, and of the first one in the group. */
  #write = 0;
  #firstWrite = 0;
  #isScheduled = false;
  /** The number of writes in the last group, and in this one at the end of the last turn. */
  #lastSize = 0;
  #seenSize = 0;
  #waitsUntil = 0;
  #endsWithTurn = false;
  /** The last group, until it is answered. */
  #running: readonly RedisWrite[] | undefined;
  /** Until this time, the open group may wait for the last one. */
  #heldUntil = 0;
  #cancelTimer: (() => void) | undefined;

  /** `send` gets the `parts` of a write that is a group. */
  constructor(
    clock: Clock,
    send: (write: RedisWrite, parts?: readonly RedisWrite[]) => void,
    isOnLongString?: (step: Step) => boolean,
  ) {
    this.#isOnLongString = isOnLongString;
    this.#clock = clock;
    this.#send = send;
  }

  add(write: RedisWrite): void {
    const first = this.#parts[0];
    if (first !== undefined && !isAlike(first, write)) this.flush();
    const bytes = this.#claimKeys(write);
    // The others must not wait with a large write, or share the entry of one that reports keys.
    if (bytes >= thresholds.largeWriteBytes || mayBeginWithLargeRead(write) || reportsKeys(write)) {
      this.#send(write);
      return;
    }
    this.#parts.push(write);
    this.#steps += write.steps.length;
    this.#bytes += bytes;
    const isFull = this.#steps >= thresholds.groupSteps || this.#bytes >= thresholds.groupBytes;
    if (isFull || isWoken(write)) this.#endsWithTurn = true;
    if (isFull) this.flush();
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#isScheduled = false;
    if (this.#endsWithTurn || !this.#waitForMore()) this.flush();
    this.#endsWithTurn = false;
  };

  /** Returns false if the group should go now. */
  #waitForMore(): boolean {
    const { length } = this.#parts;
    if (length === 0 || length + this.#lastSize <= 2) return false;
    const now = this.#clock.now();
    if (now < this.#heldUntil && (this.#running !== undefined || 2 * length < this.#lastSize)) {
      this.#cancelTimer ??= this.#clock.setTimer(
        () => this.flush(),
        Math.ceil(this.#heldUntil - now),
      );
      return true;
    }
    if (this.#seenSize === 0) this.#waitsUntil = now + MAX_WAIT_MS;
    if (length === this.#seenSize || now >= this.#waitsUntil) return false;
    this.#seenSize = length;
    this.#stopTimer();
    this.#schedule();
    return true;
  }

  #answered(): void {
    this.#running = undefined;
    this.#heldUntil = this.#clock.now() + MAX_CLIENT_WAIT_MS;
    this.#stopTimer();
    if (this.#parts.length > 0) this.#schedule();
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  /** Returns the size of the write, or `Infinity` if it cannot join the group. */
  #claimKeys({ steps }: RedisWrite): number {
    this.#write++;
    if (this.#parts.length === 0) this.#firstWrite = this.#write;
    let bytes = 0;
    for (const step of steps) {
      // The steps of the other clients would stop behind it.
      if (step.mayBlock) return Number.POSITIVE_INFINITY;
      this.#isOnMembers = isOnMembers(step) || this.#isOnLongString?.(step) === true;
      if (!step.isWoken && !visitKeys(step, this.#claim)) return Number.POSITIVE_INFINITY;
      const words = step.commands[0]!;
      for (let at = 1; at < words.length; at++) bytes += words[at]!.length;
    }
    return bytes;
  }

  readonly #claim = (key: Uint8Array): boolean => {
    const place = 2 * (hashOf(key, 0, key.length) & (PLACES - 1));
    const owner = this.#owners[this.#isOnMembers ? place + 1 : place]!;
    this.#owners[place] = this.#write;
    if (!this.#isOnMembers) this.#owners[place + 1] = this.#write;
    return owner < this.#firstWrite || owner === this.#write;
  };

  /** Sends the open group now. */
  flush(): void {
    const parts = this.#parts;
    const [first] = parts;
    if (first === undefined) return;
    this.#parts = [];
    this.#steps = 0;
    this.#bytes = 0;
    this.#seenSize = 0;
    this.#lastSize = parts.length;
    this.#stopTimer();
    const holdsNext = parts.length >= thresholds.crowdWrites && !this.#endsWithTurn;
    this.#running = holdsNext ? parts : undefined;
    this.#heldUntil = holdsNext ? this.#clock.now() + MAX_REPLY_WAIT_MS : 0;
    if (parts.length === 1) {
      this.#send(first);
      return;
    }
    const steps: Step[] = [];
    const ends: number[] = [];
    for (const part of parts) {
      for (const step of part.steps) steps.push(step);
      ends.push(steps.length);
    }
    const done = (replies: readonly Uint8Array[]): void => {
      for (let at = 0, start = 0; at < parts.length; start = ends[at++]!) {
        parts[at]!.done(replies.slice(start, ends[at]));
      }
      if (this.#running === parts) this.#answered();
    };
    this.#send({ steps, protocol: first.protocol, caller: first.caller, done }, parts);
  }
}

/** Only the first step of a call gets a reply in slices, and a group cannot pass that on. */
function mayBeginWithLargeRead({ steps }: RedisWrite): boolean {
  return steps.length > 1 && isReadOnly(steps[0]!);
}

function reportsKeys({ steps }: RedisWrite): boolean {
  return ((steps[0]!.reports ?? 0) & REPORTS_KEYS) !== 0;
}

/** Whether the write is a further attempt of blocked clients. These change only members. */
export function isWoken({ steps }: Pick<RedisWrite, 'steps'>): boolean {
  return steps[0]!.isWoken === true;
}

function isAlike(one: RedisWrite, other: RedisWrite): boolean {
  if (isWoken(one) !== isWoken(other)) return false;
  const { hash } = one.caller;
  const otherHash = other.caller.hash;
  const isSameToken = hash === otherHash || (hash && otherHash && equalBytes(hash, otherHash));
  return one.protocol === other.protocol && isSameToken === true;
}
