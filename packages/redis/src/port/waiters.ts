import { latin1 } from '@dle/common/internal';
import type { Backend, Watch } from '../backend.js';
import type { Wait } from '../commands/command.js';

/** The waiters that compete for one key, in the order of their arrival. */
interface Line {
  readonly name: string;
  /** The database and the key. */
  readonly key: string;
  readonly waiters: Set<Waiter>;
  readonly watch: Watch;
}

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

/**
 * The blocking commands of a port, by their keys. A change wakes the first waiter of a key, and a
 * waiter that leaves passes that on. So a push causes about as many attempts as it has elements.
 */
export class Waiters {
  /** The number of waiters that an attempt has left without a result. */
  blockedCount = 0;
  /** Those of them with a timeout. */
  timedCount = 0;
  /** Whether a further blocking command ends its connection. */
  isClosed = false;
  readonly #backend: Backend;
  readonly #lines = new Map<string, Line>();
  readonly #linesOf = new Map<Waiter, readonly Line[]>();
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
    const lines = waiter.wait.keys.map((key) => this.#lineFor(key, database, waiter.wait));
    for (const { waiters } of lines) waiters.add(waiter);
    this.#linesOf.set(waiter, lines);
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
    for (const { name, key, waiters, watch } of this.#linesOf.get(waiter) ?? []) {
      if (!waiters.delete(waiter)) continue;
      if (waiters.size === 0) {
        watch.close();
        this.#lines.delete(name);
        this.#countLines(key, -1);
      } else if (passesOn && !waiter.wait.wakesAll) wake(waiters);
    }
    this.#linesOf.delete(waiter);
  }

  #countLines(key: string, by: number): void {
    const count = (this.#keys.get(key) ?? 0) + by;
    if (count === 0) this.#keys.delete(key);
    else this.#keys.set(key, count);
  }

  #lineFor(key: Uint8Array, database: number, wait: Wait): Line {
    const group = wait.group === undefined ? '' : `${wait.group.length} ${latin1(wait.group)}`;
    const name = `${database} ${wait.type} ${group}:${latin1(key)}`;
    let line = this.#lines.get(name);
    if (line === undefined) {
      const waiters = new Set<Waiter>();
      const watch = this.#backend.observe!(key, database, (mayExist) => {
        if (mayExist || wait.isReady !== undefined) wake(waiters);
      });
      line = { name, key: `${database} ${latin1(key)}`, waiters, watch };
      this.#countLines(line.key, 1);
      this.#lines.set(name, line);
    }
    return line;
  }
}

function wake(waiters: ReadonlySet<Waiter>): void {
  for (const waiter of waiters) {
    waiter.wake();
    if (!waiter.wait.wakesAll) return;
  }
}
