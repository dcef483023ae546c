import type { Step } from '../../backend.js';
import { isPop } from '../../commands/give-back.js';
import { isReadOnly } from '../../commands/run-step.js';
import { failureOf } from '../../protocol/errors.js';

/**
 * Knows which pops of a connection can still be undone. What has taken effect of a connection is a
 * beginning of what it has sent, so a pop stays once a later write or message has taken effect.
 */
export class PopOrder {
  #pops = 0;
  /** The pops up to this number stay. */
  #kept = 0;
  /** The last pop behind which a write has gone to the backend. */
  #followed = 0;

  /** To be called for each step that goes to the backend. `mayPop`: it is a pop, or can be one. */
  number(step: Step, mayPop: boolean): void {
    if (!mayPop && (this.#kept === this.#pops || isReadOnly(step))) return;
    if (!isPop(step)) this.#followed = this.#pops;
    if (mayPop) this.#pops++;
    step.popNumber = this.#pops;
  }

  /** To be called when a call has ended, and its receipts say which scripts were pops. */
  answered(steps: readonly Step[], replies: readonly Uint8Array[]): void {
    if (this.#kept === this.#pops) return;
    for (let at = 0; at < replies.length; at++) {
      const step = steps[at]!;
      if (step.popNumber === undefined || hasPopped(step)) continue;
      if (failureOf(replies[at]!)?.effect !== 'none') this.keep(step);
    }
  }

  /** Lets the pops up to this step stay. */
  keep({ popNumber = 0 }: Pick<Step, 'popNumber'>): void {
    this.#kept = Math.max(this.#kept, popNumber);
  }

  mayUndo({ popNumber }: Step): boolean {
    return popNumber! > this.#kept;
  }

  /** Whether the pop can be undone, whatever becomes of the calls in flight. */
  isLast(pop: Step): boolean {
    return this.mayUndo(pop) && pop.popNumber! > this.#followed;
  }
}

/** Whether a step that has run is a pop command, or a script or transaction that was a pop. */
export function hasPopped(step: Step): boolean {
  return isPop(step) || step.receipt?.isWritten === true;
}
