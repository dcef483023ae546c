import { quickNow, type TurnComponents } from '@dle/common/internal';
import type { Rpc } from '@dle/net';

/**
 * Like `whenTime`, but all work of a connection has one place in the queue for the next turns.
 * With a place for each request, a client would wait for the whole pipelines of all others.
 */
export class ConnectionTurns {
  readonly #components: TurnComponents;
  /** The postponed work of each connection that has some, oldest first. */
  readonly #waiting = new WeakMap<Rpc, (() => void)[]>();

  constructor(components: TurnComponents) {
    this.#components = components;
  }

  /** Runs `work`, which must not throw: now, or in a later turn if this one is used up. */
  whenTime(rpc: Rpc, work: () => void): void {
    const { clock, turns } = this.#components;
    if (turns.hasTime(quickNow(clock))) work();
    else if (this.#waiting.get(rpc)?.push(work) === undefined) this.#postpone(rpc, [work]);
  }

  #postpone(rpc: Rpc, waiting: (() => void)[]): void {
    const { clock, turns } = this.#components;
    this.#waiting.set(rpc, waiting);
    const resume = (): void => {
      while (waiting.length > 0 && turns.hasTime(quickNow(clock))) waiting.shift()!();
      if (waiting.length > 0) turns.postpone(resume);
      else this.#waiting.delete(rpc);
    };
    turns.postpone(resume);
  }
}
