import { DleError } from '@dle/common';
import type { StateMachine } from '../driver/ports.js';
import { CommandMachine } from '../log/commands.js';
import type { MemberData } from './member-data.js';
import type { ReplicatedState, SnapshotData } from './options.js';
import { type Proposals, TAG_BYTES, termOf } from './proposals.js';
import type { Snapshot } from './snapshot-file.js';

/** Runs the state machine of an application on the log of a member. */
export class MemberMachine<Result> implements StateMachine {
  readonly #data: MemberData;
  readonly #state: ReplicatedState<Result>;
  readonly #proposals: Proposals<Result>;
  /** Set by `restore`. */
  #commands!: CommandMachine;
  /** Set while the application produces a snapshot. It lets the driver apply entries again. */
  #resume: (() => void) | undefined;

  constructor(data: MemberData, state: ReplicatedState<Result>, proposals: Proposals<Result>) {
    this.#data = data;
    this.#state = state;
    this.#proposals = proposals;
  }

  get appliedIndex(): number {
    return this.#commands.appliedIndex;
  }

  get savedIndex(): number {
    return this.#data.saved.index;
  }

  get isAwaited(): boolean {
    return this.#proposals.isWaiting;
  }

  /** Continues after `snapshot`, or begins with the first entry. Raft must not be running. */
  async restore(snapshot: Snapshot | undefined): Promise<void> {
    const appliedIndex = snapshot?.floor.index ?? 0;
    this.#proposals.skipped();
    try {
      if (snapshot !== undefined) await this.#state.restore(snapshot.state, appliedIndex);
    } catch (thrown) {
      throw machineFailed('restore', appliedIndex, thrown);
    }
    const apply = (bytes: Uint8Array, index: number): void =>
      this.#applyCommand(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), index);
    this.#commands = new CommandMachine(this.#data.store, { apply, appliedIndex });
    // The log can be purged only as far as the store has applied it.
    this.#commands.apply(appliedIndex);
  }

  /** Passes the state at `appliedIndex` to `write`, and applies nothing until that has ended. */
  async snapshot(write: (data: SnapshotData) => Promise<void>): Promise<void> {
    this.#resume = () => {};
    try {
      await write(await this.#state.snapshot());
    } finally {
      const resume = this.#resume;
      this.#resume = undefined;
      resume();
    }
  }

  readyUpTo(index: number, retry: () => void): number {
    if (this.#resume === undefined) return index;
    this.#resume = retry;
    return this.appliedIndex;
  }

  apply(index: number): void {
    this.#commands.apply(index);
    this.#proposals.reached(this.#data.store.log.termAt(index));
  }

  #applyCommand(tagged: Buffer, index: number): void {
    if (termOf(tagged) !== this.#data.store.log.termAt(index)) return;
    // The application owns the memory of the command, and may transfer it to a worker thread.
    const tag = this.isAwaited ? Buffer.from(tagged.subarray(0, TAG_BYTES)) : undefined;
    try {
      const result = this.#state.apply(tagged.subarray(TAG_BYTES), index);
      if (typeof (result as PromiseLike<unknown> | undefined)?.then === 'function') {
        Promise.resolve(result).catch(() => {});
        throw new TypeError('it must be synchronous, but has returned a promise');
      }
      if (tag !== undefined) this.#proposals.applied(tag, result);
    } catch (thrown) {
      throw machineFailed('apply', index, thrown);
    }
  }
}

function machineFailed(call: string, index: number, cause: unknown): DleError {
  const message = `${call} has failed at index ${index} (${DleError.from(cause).message}): correct it and start again`;
  return new DleError('DLE_COPY_STOPPED', message, { cause, details: { index } });
}
