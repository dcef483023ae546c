import { latin1, WaitingLines } from '@dle/common/internal';
import type { Backend } from '../../backend.js';
import type { Wait } from '../../commands/command.js';

/**
 * The sizes of the waves in which waiters are woken. Each attempt takes a round of consensus, so a
 * large push wakes several waiters at once. If the last waiter of a wave gets an element, the next
 * wave follows. The waves start small, because most pushes have few elements.
 */
const WAVES = [1, 1, 1, 1, 16, 128];

/**
 * This many waiters of a line can attempt their pop before the push is committed. The others are
 * woken in waves.
 */
const EARLY_WAITERS = 16;

/** A wait whose type may be missing: `WAIT` has no keys, and so no type. */
type AnyWait = Omit<Wait, 'type'> & Partial<Wait>;

/** A blocking command, from before its first attempt to its reply. */
export class Waiter {
  readonly wait: AnyWait;
  /** Whether an attempt has found nothing. */
  isBlocked = false;
  /** Whether a key has changed since the last attempt began. */
  isWoken = false;
  /**
   * The lines that have woken this waiter since its last empty attempt. Their keys may hold more.
   */
  readonly wokenIn: Set<string> = new Set();
  /** The reply with which the wait ends, unless an attempt in flight succeeds. */
  end: Uint8Array | undefined;
  /** The position of the waiter in the order of arrival. */
  number = 0;
  /** If this waiter is the last of a wave, the index of that wave in `WAVES`. Otherwise 0. */
  wave = 0;
  /** Begins the next attempt synchronously, so that it can follow an uncommitted push. */
  attemptNow: (() => void) | undefined;
  /** Whether an attempt from `attemptNow` is in flight. */
  isEarly = false;
  #resume: (() => void) | undefined;

  constructor(wait: AnyWait) {
    this.wait = wait;
  }

  /** Whether the waiter has no attempt in flight, and none is due. */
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
  /** The number of blocked waiters that have a timeout. */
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

  /** Registers a waiter. Call it before the first attempt, so that no later change is missed. */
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
        const watch = this.#backend.observe(key, database, applied, () => this.#wakeEarly(line));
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

  /**
   * Wakes a waiter whose attempt has failed, or the first of its line, which may have failed too.
   */
  retry(waiter: Waiter): void {
    if (waiter.wait.wakesAll || waiter.wokenIn.size === 0) waiter.wake();
    else for (const line of waiter.wokenIn) this.#lines.first(line)?.wake(line);
  }

  /**
   * Lets the first idle waiter attempt its command right behind a write that is not committed yet.
   * Waiters with an early attempt at a list or sorted set are skipped: they will get their elements
   * first.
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
    // Only a sleeping waiter ends the new wave. An awake one still belongs to the previous wave.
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
