import { latin1, WaitingLines } from '@dle/common/internal';
import type { Backend } from '../backend.js';
import type { Wait } from '../commands/command.js';

/** A blocking command, from before its first attempt to its reply. */
export class Waiter {
  readonly wait: Wait;
  /** Whether an attempt has found nothing. */
  isBlocked = false;
  /** Whether a key has changed since the last attempt began. */
  isWoken = false;
  /** The reply with which the wait ends, unless an attempt in flight succeeds. */
  end: Uint8Array | undefined;
  #resume: (() => void) | undefined;

  constructor(wait: Wait) {
    this.wait = wait;
  }

  wake(): void {
    this.isWoken = true;
    this.#resume?.();
  }

  interrupt(reply: Uint8Array): void {
    this.end ??= reply;
    this.#resume?.();
  }

  /** Resolves when the waiter is woken or interrupted. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      if (this.isWoken || this.end !== undefined) resolve();
      else this.#resume = resolve;
    });
  }
}

/** The blocking commands of a port, in one line for each key. */
export class Waiters {
  /** The number of waiters that an attempt has left without a result. */
  blockedCount = 0;
  /** Those of them with a timeout. */
  timedCount = 0;
  /** Whether a further blocking command ends its connection. */
  isClosed = false;
  readonly #backend: Backend;
  readonly #lines = new WaitingLines<Waiter>((waiter) => {
    waiter.wake();
    return waiter.wait.wakesAll === true;
  });
  /** The number of lines of each key. */
  readonly #keys = new Map<string, number>();

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** The number of keys that commands wait for. */
  get keyCount(): number {
    return this.#keys.size;
  }

  /** Call it before the first attempt. A change between that and the wait is then not missed. */
  add(waiter: Waiter, database: number): void {
    const { keys, type, group, isReady } = waiter.wait;
    const kind = group === undefined ? type : `${type} ${group.length} ${latin1(group)}`;
    for (const key of keys) {
      const name = `${database} ${latin1(key)}`;
      this.#lines.join(`${kind}:${name}`, waiter, (changed) => {
        const watch = this.#backend.observe!(key, database, (mayExist) => {
          if (mayExist || isReady !== undefined) changed();
        });
        this.#countLines(name, 1);
        const close = (): void => {
          watch.close();
          this.#countLines(name, -1);
        };
        return { close };
      });
    }
  }

  block(waiter: Waiter): void {
    waiter.isBlocked = true;
    this.blockedCount++;
    if (Number.isFinite(waiter.wait.timeoutMs)) this.timedCount++;
  }

  /** `passesOn`: the keys may have something for the next waiters. */
  remove(waiter: Waiter, passesOn: boolean): void {
    if (waiter.isBlocked) this.blockedCount--;
    if (waiter.isBlocked && Number.isFinite(waiter.wait.timeoutMs)) this.timedCount--;
    this.#lines.leave(waiter, passesOn && !waiter.wait.wakesAll);
  }

  #countLines(key: string, by: number): void {
    const count = (this.#keys.get(key) ?? 0) + by;
    if (count === 0) this.#keys.delete(key);
    else this.#keys.set(key, count);
  }
}
