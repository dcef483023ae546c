import { DleError } from '@dle/common';
import { endOfTurn, quickNow, SNAPSHOT_PATIENCE_MS, untilAborted } from '@dle/common/internal';
import { SLICE_MS } from '../driver/applier.js';
import type { StateMachine } from '../driver/ports.js';
import { CommandMachine } from '../log/commands.js';
import type { MemberData } from './member-data.js';
import type { ReplicatedState, Runtime, SnapshotData } from './options.js';
import { type Proposals, TAG_BYTES, termOf } from './proposals.js';
import type { Snapshot } from './snapshot-file.js';

export interface MemberMachineComponents<Result> extends Pick<Runtime, 'clock' | 'logger'> {
  readonly data: MemberData;
  readonly proposals: Proposals<Result>;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
  readonly fail: (thrown: unknown) => void;
}

/** Lasts from the call of `snapshot` until the state has the commands that arrived meanwhile. */
interface Pause {
  /** The last entry that the driver has handed over. */
  index: number;
  isCatchingUp?: true;
  readonly ended: PromiseWithResolvers<void>;
  /** Lets the driver hand over entries again. */
  retry?: () => void;
}

/**
 * Runs the state machine of an application on the log of a member. The driver does not see the
 * pause for a snapshot, because it slows down all members for a machine that is behind.
 */
export class MemberMachine<Result> implements StateMachine {
  readonly canPause = true;
  readonly #components: MemberMachineComponents<Result>;
  readonly #data: MemberData;
  readonly #state: ReplicatedState<Result>;
  readonly #proposals: Proposals<Result>;
  /** Set by `restore`. */
  #commands!: CommandMachine;
  #pause: Pause | undefined;

  constructor(components: MemberMachineComponents<Result>, state: ReplicatedState<Result>) {
    this.#components = components;
    this.#data = components.data;
    this.#state = state;
    this.#proposals = components.proposals;
  }

  get appliedIndex(): number {
    return this.#pause?.index ?? this.stateIndex;
  }

  /** The last entry in the state of the application. */
  get stateIndex(): number {
    return this.#commands.appliedIndex;
  }

  get isPaused(): boolean {
    return this.#pause !== undefined;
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
    if (snapshot !== undefined) await this.#restoreState(snapshot.state, appliedIndex);
    const apply = (bytes: Uint8Array, index: number): void =>
      this.#applyCommand(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), index);
    this.#commands = new CommandMachine(this.#data.store, { apply, appliedIndex });
    // The log can be purged only as far as the store has applied it.
    this.#commands.apply(appliedIndex);
  }

  /**
   * Passes the state at `stateIndex` to `write`. It applies nothing until that has ended, the
   * application resumes, or `signal` aborts.
   */
  async snapshot(write: (data: SnapshotData) => Promise<void>, signal: AbortSignal): Promise<void> {
    const pause: Pause = { index: this.stateIndex, ended: Promise.withResolvers() };
    const resume = (): void => {
      if (pause.isCatchingUp) return;
      pause.isCatchingUp = true;
      void this.#catchUp(pause).catch(this.#components.fail).then(pause.ended.resolve);
    };
    const take = async (): Promise<void> => write(await this.#state.snapshot({ resume }));
    this.#pause = pause;
    try {
      await untilAborted(signal, take());
    } finally {
      resume();
      await pause.ended.promise;
    }
  }

  /** Resolves when the state has an entry that the driver has handed over. */
  async reach(index: number): Promise<void> {
    if (this.stateIndex >= index) return;
    await this.#pause?.ended.promise;
    this.#components.signal.throwIfAborted();
  }

  readyUpTo(index: number, retry: () => void): number {
    if (!this.#pause?.isCatchingUp) return index;
    this.#pause.retry = retry;
    return this.appliedIndex;
  }

  apply(index: number, shouldPause?: (appliedIndex: number) => boolean): void {
    if (this.#pause === undefined) this.#applyUpTo(index, shouldPause);
    else this.#pause.index = index;
  }

  async #catchUp(pause: Pause): Promise<void> {
    const { clock, signal } = this.#components;
    do {
      await endOfTurn(clock);
      signal.throwIfAborted();
      const pausesAt = quickNow(clock) + SLICE_MS;
      if (pause.index > this.stateIndex) {
        this.#applyUpTo(pause.index, () => quickNow(clock) >= pausesAt);
      }
    } while (this.stateIndex < pause.index);
    this.#pause = undefined;
    pause.retry?.();
  }

  /** A restore shows no progress. A long one is reported, and `close` no longer waits for it. */
  async #restoreState(state: Buffer, index: number): Promise<void> {
    const { clock, logger, signal } = this.#components;
    const late = new AbortController();
    const cancel = clock.setTimer(() => late.abort(), SNAPSHOT_PATIENCE_MS);
    try {
      const restoring = Promise.resolve(this.#state.restore(state, index));
      await untilAborted(late.signal, restoring).catch((thrown: unknown) => {
        if (!late.signal.aborted) throw thrown;
        const message = `restore has not returned within ${SNAPSHOT_PATIENCE_MS} ms: if it hangs, start this member again`;
        logger.warn({ index }, message);
        return untilAborted(signal, restoring);
      });
    } catch (thrown) {
      throw machineFailed('restore', index, thrown);
    } finally {
      cancel();
    }
  }

  #applyUpTo(index: number, shouldPause?: (appliedIndex: number) => boolean): void {
    this.#commands.apply(index, shouldPause);
    this.#proposals.reached(this.#data.store.log.termAt(this.stateIndex));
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
