/** Starts to observe what a line waits for, and calls `changed` at each change. */
export type ObserveLine = (changed: () => void) => { close(): void };

interface Line<Waiter> {
  readonly name: string;
  readonly waiters: Set<Waiter>;
  observation: ReturnType<ObserveLine> | undefined;
}

/**
 * Queues of waiters that compete for something, such as a lock or the elements of a list, in the
 * order of their arrival. A change wakes only the first waiter of a line, and a waiter that leaves
 * can pass the wake-up on to the next. So a change causes about as many attempts as it can serve,
 * however many are waiting.
 */
export class WaitingLines<Waiter> {
  readonly #lines = new Map<string, Line<Waiter>>();
  readonly #linesOf = new Map<Waiter, Line<Waiter>[]>();
  readonly #wake: (waiter: Waiter, line: string) => boolean;

  /** `wake` wakes a waiter, and returns whether the next waiter must be woken too. */
  constructor(wake: (waiter: Waiter, line: string) => boolean = () => false) {
    this.#wake = wake;
  }

  first(name: string): Waiter | undefined {
    return this.#lines.get(name)?.waiters.values().next().value;
  }

  /** Returns the first `count` waiters of a line. */
  front(name: string, count: number): Waiter[] {
    const found: Waiter[] = [];
    for (const waiter of this.#lines.get(name)?.waiters ?? [])
      if (found.push(waiter) >= count) break;
    return found;
  }

  count(name: string): number {
    return this.#lines.get(name)?.waiters.size ?? 0;
  }

  has(name: string, waiter: Waiter): boolean {
    return this.#lines.get(name)?.waiters.has(waiter) === true;
  }

  /** A waiter can stand in several lines. `observe` is called if the line is new. */
  join(name: string, waiter: Waiter, observe?: ObserveLine): void {
    const known = this.#lines.get(name);
    if (known?.waiters.has(waiter)) return;
    const line = known ?? { name, waiters: new Set<Waiter>(), observation: undefined };
    line.waiters.add(waiter);
    const own = this.#linesOf.get(waiter);
    if (own === undefined) this.#linesOf.set(waiter, [line]);
    else own.push(line);
    if (known !== undefined) return;
    this.#lines.set(name, line);
    line.observation = observe?.(() => this.#wakeFirst(line));
  }

  /**
   * Removes a waiter from all lines. With `passesOn`, the next waiters are woken: this one was
   * woken, and something may be left for them.
   */
  leave(waiter: Waiter, passesOn: boolean = false): void {
    const lines = this.#linesOf.get(waiter);
    this.#linesOf.delete(waiter);
    for (const line of lines ?? []) {
      line.waiters.delete(waiter);
      if (line.waiters.size === 0) {
        this.#lines.delete(line.name);
        line.observation?.close();
      } else if (passesOn) this.#wakeFirst(line);
    }
  }

  #wakeFirst({ name, waiters }: Line<Waiter>): void {
    for (const waiter of waiters) if (!this.#wake(waiter, name)) return;
  }
}
