import { equalBytes } from '@dle/common';
import type { Control } from '@dle/net';
import type { SessionCall } from '@dle/protocol';
import type { Step } from '@dle/redis';
import { isBasic } from '@dle/redis/internal';
import type { Consensus } from '../consensus/raft-runner.js';
import { LARGE_STEPS_LEVEL } from '../shared/level.js';

/** The message in which a leader says which step it runs. */
export const RUNNING = 'running';
/** So many terms are remembered. */
const MAX_TERMS = 8;

/** The step of a call that a leader has begun and not ended. */
export interface RunningStep {
  readonly term: number;
  readonly step: number;
}

/**
 * Tells a step that ends a leader from those that only wait there. Before and after each step of a
 * retried call, the leader sends a message to the node of the call.
 */
export class RunningSteps {
  /** A leader runs one step at a time. */
  readonly #byTerm = new Map<number, RunningStep & { readonly call: SessionCall }>();

  hear({ term, session, sequence, step }: Control): void {
    this.#byTerm.delete(Number(term));
    if (step === undefined) return;
    const call = { session: Uint8Array.from(session as Uint8Array), sequence } as SessionCall;
    this.#byTerm.set(Number(term), { term: Number(term), step: Number(step), call });
    if (this.#byTerm.size > MAX_TERMS) this.#byTerm.delete(this.#byTerm.keys().next().value!);
  }

  /** Returns the step of `call` that the leader of a term after `term` has not ended. */
  find({ session, sequence }: SessionCall, term: number): RunningStep | undefined {
    for (const one of this.#byTerm.values()) {
      const isOfCall = one.call.sequence === sequence && equalBytes(one.call.session, session);
      if (isOfCall && one.term > term) return one;
    }
    return undefined;
  }
}

/** Returns `StepsCall.running` for a call of the member `node`. */
export function reportTo(
  { raft, transport }: Consensus,
  node: number,
  { session, sequence }: SessionCall,
  steps: readonly Step[],
): (step: number | undefined) => void {
  let reported: number | undefined;
  return (at) => {
    // A command on strings has too little to do to end a leader.
    const step = at === undefined || isBasic(steps[at]!) ? undefined : at;
    const rpc = transport.peer(node)?.rpc('control');
    if (step === reported || rpc === undefined) return;
    if ((rpc.welcome.level ?? 0) < LARGE_STEPS_LEVEL) return;
    reported = step;
    try {
      rpc.send({ op: RUNNING, term: raft.core.term, session, sequence, step });
      rpc.flush();
    } catch {
      // The connection is lost. The step then counts as one that has only waited.
    }
  };
}
