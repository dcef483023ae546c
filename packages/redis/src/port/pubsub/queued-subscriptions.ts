import type { Clock } from '@dle/common';
import { withResolvers } from '@dle/common/internal';
import type { RequestParser } from '../../protocol/request-parser.js';

/**
 * A message waits at most this many milliseconds for a queued subscription, because a write in
 * front of the subscription can take long without a leader.
 */
const MAX_WAIT_MS = 2_000;

/**
 * Finds the name of a command that changes subscriptions, in RESP or inline. A value can look the
 * same, and then causes a needless wait.
 */
const CHANGE =
  /subscribe(?:\r(?<=\*\d{1,10}\r\n\$\d\d?\r\n[a-z]{9,12}\r)| (?<=(?:^|\n)[a-z]{9,12} ))/i;
/** The longest text that `CHANGE` looks at. */
const CHANGE_BYTES = 32;

/** A wait that ends when the connection has run its commands up to the position `until`. */
interface Wait {
  readonly until: number;
  readonly done: Promise<void>;
  readonly end: () => void;
}

/**
 * Tracks the changes of subscriptions that one connection has received behind commands that are
 * still running. Redis would have made these changes already. Here they cannot overtake the running
 * commands, because the new subscription must not get the messages and events of those commands. So
 * later messages of other connections wait until the changes are made.
 *
 * The received bytes are searched only when another connection is about to publish, and each byte
 * only once.
 */
export class QueuedSubscriptions {
  /** All instances of the port that have waits, or received bytes to search. */
  readonly #all: Set<QueuedSubscriptions>;
  readonly #parser: RequestParser;
  readonly #clock: Clock;
  #waits: Wait[] | undefined;
  #isListed = false;
  #isChangeTaken = false;
  #examinedTo = 0;

  constructor(all: Set<QueuedSubscriptions>, parser: RequestParser, clock: Clock) {
    this.#all = all;
    this.#parser = parser;
    this.#clock = clock;
  }

  /**
   * Call this whenever the connection stops running commands. `isWorking` says that it will resume
   * by itself, and waits neither for its client nor for a key. `isChangeTaken` says that a change
   * of subscriptions is parsed but has not run. Returns false if no further call is needed until
   * commands queue up again.
   */
  update(isWorking: boolean, isChangeTaken: boolean): boolean {
    const { position, waitingBytes } = this.#parser;
    const isQueued = isWorking && (isChangeTaken || waitingBytes > 0);
    this.#isChangeTaken = isChangeTaken;
    if (this.#waits !== undefined) {
      const hasRun = ({ until }: Wait): boolean =>
        !isQueued || position > until || (position === until && !isChangeTaken);
      for (const { end } of this.#waits.filter(hasRun)) end();
    }
    this.#list(isQueued);
    return isQueued;
  }

  /**
   * Resolves when the other connections have made their queued changes. Undefined if there are
   * none.
   */
  ofOthers(): Promise<unknown> | undefined {
    // Two connections must not wait for each other.
    if (this.#waits !== undefined) return undefined;
    const waits: Promise<void>[] = [];
    for (const other of this.#all) {
      const done = other === this ? undefined : other.#examine();
      if (done !== undefined) waits.push(done);
    }
    return waits.length > 0 ? Promise.all(waits) : undefined;
  }

  #examine(): Promise<void> | undefined {
    const parser = this.#parser;
    const end = parser.position + parser.waitingBytes;
    if (end > this.#examinedTo) {
      const from = this.#examinedTo - CHANGE_BYTES;
      this.#examinedTo = end;
      if (this.#isChangeTaken || CHANGE.test(parser.peek(from))) this.#addWait(end);
    }
    this.#list(this.#waits !== undefined);
    return this.#waits?.at(-1)?.done;
  }

  #addWait(until: number): void {
    const { promise: done, resolve } = withResolvers<void>();
    const end = (): void => {
      cancel();
      const left = this.#waits!.filter((wait) => wait.done !== done);
      this.#waits = left.length > 0 ? left : undefined;
      resolve();
    };
    const cancel = this.#clock.setTimer(end, MAX_WAIT_MS);
    this.#waits = [...(this.#waits ?? []), { until, done, end }];
  }

  #list(isListed: boolean): void {
    if (isListed === this.#isListed) return;
    this.#isListed = isListed;
    if (isListed) this.#all.add(this);
    else this.#all.delete(this);
  }
}
