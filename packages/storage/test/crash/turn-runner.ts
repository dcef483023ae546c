import { Broken } from './crash-failure.js';
import type { World } from './world.js';

/** More turns than any operation needs. An operation that takes longer hangs. */
const MAX_TURNS = 100_000;

/** Thrown when the process has ended as planned. */
class ProcessGone extends Error {}

/**
 * Waits for promises by running event-loop turns. Lets time pass only if nothing else can happen.
 */
export class TurnRunner {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Throws `ProcessGone` if the process has ended. */
  checkAlive(): void {
    if (this.#world.vfs.down) throw new ProcessGone();
  }

  async turns(count: number): Promise<void> {
    for (let turn = 0; turn < count; turn++) {
      await this.#world.time.turn();
      this.checkAlive();
    }
  }

  /**
   * Returns the result of `promise`. Throws `ProcessGone`. A promise that waits for nothing is a
   * defect.
   */
  async outcomeOf<T>(promise: Promise<T>, what: string): Promise<T> {
    const { time } = this.#world;
    let settled = false;
    const settle = (): void => {
      settled = true;
    };
    promise.then(settle, settle);
    for (let turn = 0; ; turn++) {
      await this.turns(1);
      if (settled) return promise;
      if (turn > MAX_TURNS) throw new Broken(`${what} has not ended after ${turn} turns`);
      if (time.busy) continue;
      const due = time.nextDue;
      if (due === undefined) throw new Broken(`${what} waits forever`);
      await time.pass(due - time.now());
      this.checkAlive();
    }
  }

  /** Runs everything that can happen without time passing. */
  async quiet(): Promise<void> {
    const { time } = this.#world;
    await this.turns(1);
    for (let turn = 0; time.busy; turn++) {
      await this.turns(1);
      if (turn > MAX_TURNS) throw new Broken(`it does not settle in ${turn} turns`);
    }
  }
}
