import { ManualClock } from '@dle/common/testing';

/** A manual clock on which a turn of the event loop ends at once when the test says so. */
export class ManualTurns extends ManualClock {
  #deferred: (() => void)[] = [];
  #spentMs = 0;

  override now(): number {
    return super.now() + this.#spentMs;
  }

  override defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  get hasDeferred(): boolean {
    return this.#deferred.length > 0;
  }

  /** Lets the running code take `ms`. No timer fires. */
  spend(ms: number): void {
    this.#spentMs += ms;
  }

  /** Runs the callbacks that are deferred now. */
  oneTurn(): void {
    for (const callback of this.#deferred.splice(0)) callback();
  }

  /** Runs all deferred callbacks, including those that they defer. */
  endTurn(): void {
    while (this.hasDeferred) this.oneTurn();
  }
}
