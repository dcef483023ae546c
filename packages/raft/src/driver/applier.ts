import { type Clock, DleError } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { RaftCore } from '../core/raft-core.js';
import type { StateMachine } from './ports.js';

/** The most entries of one call of `apply`. A store needs a few milliseconds for them. */
const MAX_ENTRIES_PER_CALL = 4_096;
/** The state machine gets this many milliseconds before the event loop runs again. */
export const SLICE_MS = 10;

export interface ApplierComponents {
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly core: Pick<RaftCore, 'groups' | 'bytesBetween'>;
}

/**
 * Applies committed entries to the state machine. Many entries, as after a start, are applied over
 * several event-loop turns, so that heartbeats are not delayed. An atomic entry group is always
 * applied in one turn.
 */
export class Applier {
  readonly #components: ApplierComponents;
  readonly #applied: (index: number) => void;
  readonly #failed: (error: DleError) => void;
  #commit = 0;
  /** What is left of the slice. A leader can commit many times in one turn. */
  #leftMs = SLICE_MS;
  #pausesAt = 0;
  #isDeferred = false;
  /** Whether the last attempt has left committed entries unapplied. */
  #isBehind = false;
  #isStopped = false;

  /** @param failed called if the state machine throws in a later event-loop turn. */
  constructor(
    components: ApplierComponents,
    applied: (index: number) => void,
    failed: (error: DleError) => void,
  ) {
    this.#components = components;
    this.#applied = applied;
    this.#failed = failed;
  }

  /**
   * The size of the committed entries that wait to be applied. The next entry or atomic entry group
   * is not counted, because it alone can have any size.
   */
  get backlogBytes(): number {
    if (!this.#isBehind) return 0;
    const { stateMachine, core } = this.#components;
    const next = core.groups.endAtOrAfter(stateMachine.appliedIndex + 1);
    return next < this.#commit ? core.bytesBetween(next + 1, this.#commit) : 0;
  }

  /** Applies the committed entries up to `index`. Errors of the state machine are thrown. */
  applyUpTo(index: number): void {
    this.#commit = index;
    if (!this.#isDeferred) this.#apply();
  }

  /**
   * Like `applyUpTo`, but at the end of the event-loop turn. A follower thus starts its flush
   * first, for which the leader waits.
   */
  applySoon(index: number): void {
    this.#commit = index;
    if (!this.#isDeferred) this.#defer();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #apply(): void {
    const { stateMachine, clock } = this.#components;
    let applied = stateMachine.appliedIndex;
    if (applied >= this.#commit) return;
    if (this.#leftMs > 0) {
      this.#pausesAt = quickNow(clock) + this.#leftMs;
      applied = this.#applySome(applied);
      this.#leftMs = this.#pausesAt - quickNow(clock);
    }
    if (!this.#isDeferred && applied < this.#commit) this.#defer();
  }

  /** Returns the applied index, which was `before`. */
  #applySome(before: number): number {
    const { stateMachine, core } = this.#components;
    const wanted = core.groups.endAtOrAfter(Math.min(this.#commit, before + MAX_ENTRIES_PER_CALL));
    const ready = stateMachine.readyUpTo?.(wanted, this.#applyDeferred) ?? wanted;
    this.#isDeferred = ready < wanted;
    const index = this.#isDeferred ? core.groups.endAtOrBefore(ready) : wanted;
    this.#isBehind = index < this.#commit;
    if (index <= before) return before;
    // `StateMachine` hides this argument: other machines may have a second one of their own.
    const pausing: { apply(index: number, shouldPause: (at: number) => boolean): void } =
      stateMachine;
    if (stateMachine.canPause) pausing.apply(index, this.#shouldPause);
    else stateMachine.apply(index);
    const applied = stateMachine.appliedIndex;
    this.#isBehind = applied < this.#commit;
    this.#applied(applied);
    return applied;
  }

  readonly #shouldPause = (index: number): boolean => {
    const { clock, core } = this.#components;
    return quickNow(clock) >= this.#pausesAt && core.groups.endAtOrAfter(index) === index;
  };

  #defer(): void {
    this.#isDeferred = true;
    this.#components.clock.defer(this.#applyDeferred);
  }

  readonly #applyDeferred = (): void => {
    this.#isDeferred = false;
    this.#leftMs = SLICE_MS;
    if (this.#isStopped) return;
    try {
      this.#apply();
    } catch (thrown) {
      this.#failed(DleError.from(thrown));
    }
  };
}
