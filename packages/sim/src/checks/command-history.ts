import { isDleError } from '@dle/common';

interface Command {
  readonly item: string;
  readonly sender: string;
  /** Counts the calls of the sender. */
  readonly number: number;
}

/** Checks the promises of `replicate` for copies of a list, whose `apply` returns its length. */
export class CommandHistory {
  readonly problems: string[] = [];
  /** Each command at the position at which a replica has applied it first. */
  readonly items: string[] = [];
  restores = 0;
  /** Number of snapshots that copies have begun. */
  snapshots = 0;
  /** Number of calls that have ended without a result. */
  failures = 0;
  /** Commands that have certainly taken effect. */
  readonly #done: Command[] = [];
  /** Commands that have certainly not. */
  readonly #refused: string[] = [];

  applied(item: string, position: number): void {
    this.items[position] ??= item;
    if (this.items[position] === item) return;
    this.problems.push(`position ${position} has ${this.items[position]}, and in a copy ${item}`);
  }

  /** Returns the state of a snapshot with so many items. */
  restored(length: number): string[] {
    this.restores++;
    return this.items.slice(0, length);
  }

  /** Notes how `call` ends, and passes on its error. */
  async submitted(command: Command, call: Promise<number>): Promise<void> {
    try {
      const length = await call;
      this.#done.push(command);
      if (this.items[length - 1] !== command.item) {
        this.problems.push(`${command.item} got the result of ${this.items[length - 1]}`);
      }
    } catch (thrown) {
      this.failures++;
      if (isDleError(thrown, 'DLE_RESULT_LOST')) this.#done.push(command);
      else if (isDleError(thrown) && thrown.effect === 'none') this.#refused.push(command.item);
      throw thrown;
    }
  }

  /** Begins a linearizable read. Returns the check of what it finds. */
  reading(): (items: readonly string[]) => void {
    const [length, done] = [this.items.length, this.#done.length];
    return (items) => {
      const found = new Set(items);
      const missing = this.#done.slice(0, done).find(({ item }) => !found.has(item));
      if (missing !== undefined) this.problems.push(`a read misses ${missing.item}`);
      if (items.length < length)
        this.problems.push(`a read has ${items.length} of ${length} items`);
    };
  }

  /** Adds the problems that show at the end of a run. */
  audit(): void {
    const positions = new Map(this.items.map((item, position) => [item, position]));
    if (positions.size < this.items.length) this.problems.push('a command was applied twice');
    for (const item of this.#refused) {
      if (positions.has(item)) this.problems.push(`${item} was refused, and has taken effect`);
    }
    const last = new Map<string, number>();
    for (const { item, sender } of [...this.#done].sort(
      (one, other) => one.number - other.number,
    )) {
      const position = positions.get(item) ?? -1;
      if (position <= (last.get(sender) ?? -1)) this.problems.push(`${item} is lost or too early`);
      last.set(sender, position);
    }
  }
}
