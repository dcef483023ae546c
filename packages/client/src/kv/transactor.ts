import { DleError, equalBytes } from '@dle/common';
import { latin1, untilAborted } from '@dle/common/internal';
import type { Condition, Operation } from '@dle/protocol';
import type { CallLimits } from '../base/client-options.js';
import { describeDuration } from '../base/duration.js';
import { BACKOFFS, backOff } from '../base/retry.js';
import { closedError } from '../sessions/shared-session.js';
import type { Calls } from '../transport/calls.js';
import { readEntries } from './reads.js';
import type { UpdateOrder, UpdateTurn } from './update-order.js';
import { type Cell, type Fact, testOf, Workspace, type WorkspaceComponents } from './workspace.js';
import type { Writes } from './writes.js';

export interface TransactorComponents {
  readonly calls: Calls;
  readonly writes: Pick<Writes, 'commit'>;
  readonly turns: UpdateOrder;
}

/** A condition of a transaction that no further attempt can meet. */
export interface Requirement {
  readonly condition: Condition;
  /** These are committed with the changes of the transaction. */
  readonly operations: readonly Operation[];
  readonly error: () => DleError;
}

export type Work<Result> = (workspace: Workspace) => Promise<Result>;

export interface Transacted<Result> {
  readonly result: Result;
  readonly revision: number;
}

/** Runs transactions that read, with optimistic concurrency control. */
export class Transactor {
  readonly #components: TransactorComponents;

  constructor(components: TransactorComponents) {
    this.#components = components;
  }

  /** Calls `work` until what it has read is still current when its changes are committed. */
  run<Result>(
    work: Work<Result>,
    limits: CallLimits,
    requirements: readonly Requirement[] = [],
  ): Promise<Transacted<Result>> {
    const attempts = new Attempts(this.#components, limits, requirements);
    return this.#components.calls.components.keepAlive.hold(attempts.run(work));
  }
}

/**
 * The attempts of one transaction. To avoid conflicts, it takes turns with the updates and
 * transactions of a key. It holds one turn at most, so none waits for another in a circle.
 */
class Attempts implements WorkspaceComponents {
  readonly #components: TransactorComponents;
  readonly limits: CallLimits;
  readonly #requirements: readonly Requirement[];
  #turn: { readonly key: Uint8Array; readonly taken: Promise<UpdateTurn> } | undefined;
  #isOver = false;

  constructor(
    components: TransactorComponents,
    limits: CallLimits,
    requirements: readonly Requirement[],
  ) {
    this.#components = components;
    this.limits = limits;
    this.#requirements = requirements;
  }

  async run<Result>(work: Work<Result>): Promise<Transacted<Result>> {
    const { clock } = this.#components.calls.components;
    let known: Map<string, Fact> | undefined;
    let deadline: number | undefined;
    try {
      for (let attempts = 1; ; attempts++) {
        const workspace = new Workspace(this, known);
        const outcome = await this.#attempt(work, workspace);
        if ('result' in outcome) return outcome;
        deadline ??= clock.now() + this.limits.timeoutMs;
        if (clock.now() >= deadline) throw tooManyConflicts(this.limits, attempts, outcome);
        // A wrong assumption is no sign that others want the key.
        if (!outcome.isAssumed) await this.#contend(outcome.key, attempts);
        const keys = workspace.tested().map(({ key }) => key);
        const facts = await this.read(keys);
        known = new Map(keys.map((key, at) => [latin1(key), facts[at]!]));
      }
    } finally {
      this.#isOver = true;
      this.#endTurn();
    }
  }

  /** The leader's lease is enough, because the commit tests each read. */
  read(keys: readonly Uint8Array[]): Promise<readonly Fact[]> {
    const { timeoutMs, signal } = this.limits;
    return readEntries(this.#components.calls, keys, { timeoutMs, signal, level: 'lease' });
  }

  queue(key: Uint8Array, isUpdate: boolean): Promise<void> | undefined {
    if (this.#turn !== undefined || this.#isOver) return undefined;
    return isUpdate || this.#components.turns.isTaken(key) ? this.#takeTurn(key) : undefined;
  }

  /** Returns the first cell that has changed, if there is one. */
  async #attempt<Result>(
    work: Work<Result>,
    workspace: Workspace,
  ): Promise<Transacted<Result> | Cell> {
    const { writes } = this.#components;
    let result: Result;
    try {
      result = await untilAborted(this.limits.signal, work(workspace));
    } catch (thrown) {
      if (this.limits.signal?.aborted === true) throw closedError(false, this.limits.signal);
      // The error may come from reads of different moments, so it counts only if they are current.
      const tested = workspace.tested();
      if (tested.length === 0) throw thrown;
      const { failed } = await writes.commit(tested.map(testOf), [], this.limits);
      if (failed === undefined) throw thrown;
      return tested[failed]!;
    }
    const tested = workspace.tested();
    const required = this.#requirements;
    const conditions = required.map(({ condition }) => condition).concat(tested.map(testOf));
    const changes = required.flatMap(({ operations }) => operations).concat(workspace.changes());
    if (conditions.length + changes.length === 0) return { result, revision: 0 };
    const { revision, failed } = await writes.commit(conditions, changes, this.limits);
    if (failed === undefined) return { result, revision };
    if (failed < required.length) throw required[failed]!.error();
    return tested[failed - required.length]!;
  }

  /** After a conflict in its turn, the transaction competes with other clients. */
  async #contend(key: Uint8Array, attempts: number): Promise<void> {
    if (this.#turn === undefined || !equalBytes(this.#turn.key, key)) {
      this.#endTurn();
      await this.#takeTurn(key);
      if (attempts === 1) return;
    }
    if (await (await this.#turn!.taken).extend(this.limits)) return;
    const { components } = this.#components.calls;
    await backOff(components, BACKOFFS.conflict, attempts, this.limits.signal);
  }

  async #takeTurn(key: Uint8Array): Promise<void> {
    this.#turn = { key, taken: this.#components.turns.take(key, this.limits.signal) };
    await this.#turn.taken;
  }

  #endTurn(): void {
    void this.#turn?.taken.then((turn) => turn.end());
    this.#turn = undefined;
  }
}

function tooManyConflicts({ timeoutMs }: CallLimits, attempts: number, { key }: Cell): DleError {
  const message =
    `the transaction did not succeed within ${describeDuration(timeoutMs)}: other writes changed ` +
    `what it had read in each of ${attempts} attempts, at last the key "${Buffer.from(key)}"`;
  return new DleError('DLE_TIMEOUT', message, { retryable: true });
}
