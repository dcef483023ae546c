import { latin1, WaitingLines } from '@dle/common/internal';
import type { Backend } from '../backend.js';
import type { Wait } from '../commands/command.js';

/**
 * An attempt takes a round of consensus, so a large push is served in waves. If the last waiter of
 * a wave gets something, the next wave follows. Most pushes have few elements, so they begin small.
 */
const WAVES = [1, 1, 1, 1, 16, 128];

/** So many waiters of a line can follow their pushes into the log. The others come in waves. */
const EARLY_WAITERS = 16;

/** `WAIT` has no keys, and so no type. */
type AnyWait = Omit<Wait, 'type'> & Partial<Wait>;

/** A blocking command, from before its first attempt to its reply. */
export class Waiter {
  readonly wait: AnyWait;
  /** Whether an attempt has found nothing. */
  isBlocked = false;
  /** Whether a key has changed since the last attempt began. */
  isWoken = false;
  /** The lines that have woken it since an attempt has found nothing. Their keys may have more. */
  readonly wokenIn: Set<string> = new Set();
  /** The reply with which the wait ends, unless an attempt in flight succeeds. */
  end: Uint8Array | undefined;
  /** Rises in the order of arrival. */
  number = 0;
  /** The position in `WAVES` of the wave that it ends. 0 unless it is the last of a wave. */
  wave = 0;
  /** Begins its next attempt within the call. */
  attemptNow: (() => void) | undefined;
  /** Whether that attempt is in flight. */
  isEarly = false;
  #resume: (() => void) | undefined;

  constructor(wait: AnyWait) {
    this.wait = wait;
  }

  /** Whether it has no attempt in flight, and none is due. */
  get isAsleep(): boolean {
    return this.#resume !== undefined;
  }

  wake(line?: string): void {
    if (line !== undefined) this.wokenIn.add(line);
    this.isWoken = true;
    this.#resume?.();
    this.#resume = undefined;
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
  readonly #lines = new WaitingLines<Waiter>((waiter, line) => {
    waiter.wake(line);
    return waiter.wait.wakesAll === true;
  });
  /** The number of lines of each key. */
  readonly #keys = new Map<string, number>();
  #arrivals = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** The number of keys that commands wait for. */
  get keyCount(): number {
    return this.#keys.size;
  }

  /** Whether a command waits for one of the keys. */
  hasAny(keys: readonly Uint8Array[], database: number): boolean {
    return this.#keys.size > 0 && keys.some((key) => this.#keys.has(nameOf(key, database)));
  }

  /** Call it before the first attempt. A change between that and the wait is then not missed. */
  add(waiter: Waiter, database: number): void {
    const { keys, type, group, isReady } = waiter.wait;
    const kind = group === undefined ? type : `${type} ${group.length} ${latin1(group)}`;
    waiter.number = ++this.#arrivals;
    for (const key of keys) {
      const name = nameOf(key, database);
      const line = `${kind}:${name}`;
      this.#lines.join(line, waiter, (changed) => {
        const applied = (mayExist: boolean): void => {
          if (mayExist || isReady !== undefined) changed();
        };
        const watch = this.#backend.observe!(key, database, applied, () => this.#wakeEarly(line));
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

  remove(waiter: Waiter): void {
    if (waiter.isBlocked) this.blockedCount--;
    if (waiter.isBlocked && Number.isFinite(waiter.wait.timeoutMs)) this.timedCount--;
    this.#lines.leave(waiter);
    if (waiter.wokenIn.size > 0 && !waiter.wait.wakesAll) this.#wakeWaveAfter(waiter);
  }

  /** To be called when the backend has failed an attempt. Those in front may have failed too. */
  retry(waiter: Waiter): void {
    if (waiter.wait.wakesAll || waiter.wokenIn.size === 0) waiter.wake();
    else for (const line of waiter.wokenIn) this.#lines.first(line)?.wake(line);
  }

  /**
   * Lets the first waiter that has nothing yet follow a write that is not committed. An early
   * attempt at a list or sorted set finds its element, so the next waiter does not pass it.
   */
  #wakeEarly(line: string): void {
    for (const waiter of this.#lines.front(line, EARLY_WAITERS)) {
      const { wakesAll, isReady } = waiter.wait;
      if (waiter.isEarly && isReady === undefined) continue;
      if (wakesAll || !waiter.isAsleep || waiter.end !== undefined) return;
      waiter.wake(line);
      waiter.attemptNow!();
      return;
    }
  }

  #wakeWaveAfter({ wave: before, wokenIn }: Waiter): void {
    const wave = Math.min(before + 1, WAVES.length - 1);
    const next = [...wokenIn]
      .flatMap((line) => this.#lines.front(line, WAVES[wave]!).map((waiter) => ({ line, waiter })))
      .sort((one, other) => one.waiter.number - other.waiter.number);
    // One that is awake belongs to the same wave as the one that has left.
    const last = next.at(-1)?.waiter;
    if (last?.isAsleep) last.wave = wave;
    for (const { line, waiter } of next) waiter.wake(line);
  }

  #countLines(key: string, by: number): void {
    const count = (this.#keys.get(key) ?? 0) + by;
    if (count === 0) this.#keys.delete(key);
    else this.#keys.set(key, count);
  }
}

function nameOf(key: Uint8Array, database: number): string {
  return `${database} ${latin1(key)}`;
}
