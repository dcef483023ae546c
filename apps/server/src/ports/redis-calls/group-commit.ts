import { type Clock, equalBytes } from '@dle/common';
import { TurnTask } from '@dle/common/internal';
import { type Protocol, REPORTS_KEYS, type ReplyRest, type Step } from '@dle/redis';
import { isOnMembers, isReadOnly, visitKeys } from '@dle/redis/internal';
import { hashOf } from '../../base/shared/key-hash.js';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Caller } from '../../state/access/access.js';

/** A batch waits for more writes for at most this many milliseconds. */
const MAX_WAIT_MS = 2;
/**
 * After a batch of at least `thresholds.crowdWrites` writes, the next batch waits this long at
 * most: first for the replies, and then for those clients to write again.
 */
const MAX_REPLY_WAIT_MS = 5;
const MAX_CLIENT_WAIT_MS = 1;
/**
 * Up to this many clients share one batch, because with two batches each would wait for the commit
 * of the other. More clients keep the processors busy only if their batches alternate.
 */
const MAX_UNITED_WRITES = 24;
/** The size of the hash table of keys, a power of two. A collision only keeps two writes apart. */
const PLACES = 32_768;
const HASH_SEED = 1;

/**
 * Steps that may change keys. `done` gets the replies of the steps that have run, possibly none.
 */
export interface RedisWrite {
  readonly steps: readonly Step[];
  readonly protocol: Protocol;
  readonly caller: Caller;
  done(replies: readonly Uint8Array[], rest?: ReplyRest): void;
}

/**
 * Group commit for Redis clients: merges the writes that several connections send in one turn of
 * the event loop into a batch, which shares a slot, a request to the leader and a log entry. Writes
 * to the same key are not merged, because an entry holds only the last value of a key, and watches
 * must see each value. Commands on the members of a collection or on parts of a long string are
 * merged anyway, because watches see only a label, which does not change.
 *
 * Each batch costs a round of consensus, which takes as much CPU time as dozens of writes. Clients
 * that were answered together send their next writes shortly after each other. So with several
 * clients, a batch stays open until the previous batch is answered, the clients of that batch have
 * written again (half of them, if they are many), and a turn adds no more. If a turn fills a batch,
 * its remaining writes go at once, and share that round.
 *
 * Blocked clients that are woken together form a batch of their own, which keeps their order.
 */
export class GroupCommit {
  readonly #clock: Clock;
  readonly #send: (write: RedisWrite, parts?: readonly RedisWrite[]) => void;
  readonly #isOnLongString: ((step: Step) => boolean) | undefined;
  readonly #turnEnd: TurnTask;
  #parts: RedisWrite[] = [];
  #steps = 0;
  #bytes = 0;
  /**
   * Two write numbers for each hash of a key: the last write that has named the key, and the last
   * write that may change its value and not only its members.
   */
  readonly #owners = new Float64Array(2 * PLACES);
  #isOnMembers = false;
  /** The numbers of the newest write, and of the first write in the open batch. */
  #write = 0;
  #firstWrite = 0;
  /**
   * The number of writes in the previous batch, and in the open batch at the end of the last turn.
   */
  #lastSize = 0;
  #seenSize = 0;
  /** The size that the open batch has once the clients of the previous batch have written again. */
  #expectedSize = 0;
  #waitsUntil = 0;
  #endsWithTurn = false;
  /** The previous batch, while the open batch waits for its replies. */
  #running: readonly RedisWrite[] | undefined;
  /** Until this time, the open batch may wait for the previous batch and its clients. */
  #heldUntil = 0;
  #cancelTimer: (() => void) | undefined;

  /** `send` gets a write to send. For a merged write, it also gets the original writes. */
  constructor(
    clock: Clock,
    send: (write: RedisWrite, parts?: readonly RedisWrite[]) => void,
    isOnLongString?: (step: Step) => boolean,
  ) {
    this.#isOnLongString = isOnLongString;
    this.#clock = clock;
    this.#send = send;
    this.#turnEnd = new TurnTask(clock, this.#endTurn);
  }

  add(write: RedisWrite): void {
    const first = this.#parts[0];
    if (first !== undefined && !isAlike(first, write)) this.flush();
    const bytes = this.#claimKeys(write);
    // These writes go alone. The batch must not wait for a large write, or share the entry of a
    // write that reports its keys.
    if (bytes >= thresholds.largeWriteBytes || mayBeginWithLargeRead(write) || reportsKeys(write)) {
      this.#send(write);
      return;
    }
    this.#parts.push(write);
    this.#steps += write.steps.length;
    this.#bytes += bytes;
    const isFull =
      this.#steps >= thresholds.groupCommitSteps || this.#bytes >= thresholds.groupCommitBytes;
    if (isFull || isWoken(write)) this.#endsWithTurn = true;
    if (isFull) this.flush();
    this.#turnEnd.schedule();
  }

  readonly #endTurn = (): void => {
    if (this.#endsWithTurn || !this.#waitForMore()) this.flush();
    this.#endsWithTurn = false;
  };

  /** Returns whether the open batch waits for more writes. If not, it should be sent now. */
  #waitForMore(): boolean {
    const { length } = this.#parts;
    if (length === 0 || length + this.#lastSize <= 2) return false;
    const now = this.#clock.now();
    if (now < this.#heldUntil && (this.#running !== undefined || length < this.#expectedSize)) {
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
    this.#turnEnd.schedule();
    return true;
  }

  #answered(): void {
    this.#running = undefined;
    const all = this.#parts.length + this.#lastSize;
    this.#expectedSize = all <= MAX_UNITED_WRITES ? all : this.#lastSize / 2;
    this.#heldUntil = this.#clock.now() + MAX_CLIENT_WAIT_MS;
    this.#stopTimer();
    if (this.#parts.length > 0) this.#turnEnd.schedule();
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  /** Registers the keys of a write. Returns its size, or `Infinity` if it cannot join the batch. */
  #claimKeys({ steps }: RedisWrite): number {
    this.#write++;
    if (this.#parts.length === 0) this.#firstWrite = this.#write;
    let bytes = 0;
    for (const step of steps) {
      // A blocking step goes alone, because the steps of other clients would stop behind it.
      if (step.mayBlock) return Number.POSITIVE_INFINITY;
      this.#isOnMembers = isOnMembers(step) || this.#isOnLongString?.(step) === true;
      if (!step.isWoken && !visitKeys(step, this.#claim)) return Number.POSITIVE_INFINITY;
      const words = step.commands[0]!;
      for (let at = 1; at < words.length; at++) bytes += words[at]!.length;
    }
    return bytes;
  }

  readonly #claim = (key: Uint8Array): boolean => {
    const place = 2 * (hashOf(key, HASH_SEED) & (PLACES - 1));
    const owner = this.#owners[this.#isOnMembers ? place + 1 : place]!;
    this.#owners[place] = this.#write;
    if (!this.#isOnMembers) this.#owners[place + 1] = this.#write;
    return owner < this.#firstWrite || owner === this.#write;
  };

  /** Sends the open batch now. */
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

/** Whether the first step may be a large read, whose sliced reply a batch could not pass on. */
function mayBeginWithLargeRead({ steps }: RedisWrite): boolean {
  return steps.length > 1 && isReadOnly(steps[0]!);
}

function reportsKeys({ steps }: RedisWrite): boolean {
  return ((steps[0]!.reports ?? 0) & REPORTS_KEYS) !== 0;
}

/** Whether the write is the retry of woken blocking commands. These change only members. */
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
