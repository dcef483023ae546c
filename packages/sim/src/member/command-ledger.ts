/** An acknowledged command, with the newest term of any leader at that moment. */
export interface Acknowledged {
  readonly command: string;
  readonly index: number;
  readonly term: number;
}

/** The one order in which all members have to apply the commands. */
export class CommandLedger {
  readonly commands: string[] = [];
  readonly acknowledged: Acknowledged[] = [];
  /** A read that begins now must see this many commands. */
  visible = 0;
  readonly #indexes = new Map<string, number>();
  readonly #refused = new Set<string>();
  readonly #fail: (problem: string) => void;

  constructor(fail: (problem: string) => void) {
    this.#fail = fail;
  }

  /** A member has `command` at `position` of its state. A restore does not tell the `index`. */
  applied(command: string, position: number, index?: number): void {
    if (position === this.commands.length && index !== undefined) {
      if (this.#indexes.has(command)) this.#fail(`${command} has taken effect twice`);
      if (this.#refused.has(command)) this.#fail(`${command} has taken effect after its refusal`);
      this.commands.push(command);
      this.#indexes.set(command, index);
    }
    const expected = this.commands[position];
    if (expected !== command) this.#fail(`a member has ${command} where another has ${expected}`);
  }

  acknowledge(command: string, count: number, term: number): void {
    if (this.commands[count - 1] !== command) this.#fail(`${command} has got a foreign result`);
    this.acknowledged.push({ command, index: this.#indexes.get(command)!, term });
    this.visible = Math.max(this.visible, count);
  }

  refuse(command: string): void {
    if (this.#indexes.has(command)) this.#fail(`${command} was refused after it had taken effect`);
    this.#refused.add(command);
  }

  /** Gives up the commands after `index`, which a recovery may lose. */
  forgetAfter(index: number): void {
    for (const [command, at] of this.#indexes) if (at > index) this.#indexes.delete(command);
    this.commands.length = this.#indexes.size;
    this.visible = this.commands.length;
  }
}
