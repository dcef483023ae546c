import { type Codec, concatBytes, DleError, isDleError, type StoredBytes } from '@dle/common';
import { bytesOf, isBytes, storedView, untilAborted } from '@dle/common/internal';
import { type CommandGroup, type Head, isPlace, type Place, revisionOf, START } from './layout.js';
import {
  ANSWER_UNKNOWN,
  type CommandContext,
  isLocalFailure,
  type StateMachine,
} from './machine.js';
import { commandError, stoppedError, tooOldError } from './replica-errors.js';
import { partsOf } from './snapshot-parts.js';

export interface LoggedGroup extends CommandGroup {
  readonly place: Place;
}

/** Wraps an error that `apply` has thrown. It counts as the answer of the command. */
export class Thrown {
  readonly error: unknown;

  constructor(error: unknown) {
    this.error = error;
  }
}

export interface ApplierComponents<Command> {
  readonly machine: StateMachine<Command>;
  readonly codec: Codec<Command>;
  /** Aborts when the replica ends. */
  readonly signal: AbortSignal;
  /**
   * Called before a group is applied. If this replica has sent the group, it returns the function
   * that receives the answers, each a result or a `Thrown`.
   */
  readonly claim: (group: CommandGroup) => ((answers: readonly unknown[]) => void) | undefined;
  /**
   * Called when the state has reached `place`, with the answers to that group if they are known.
   */
  readonly observe: (place: Place, answers: readonly unknown[] | undefined, isOwn: boolean) => void;
}

/** The receiver of a snapshot that is read from a machine. */
export interface SnapshotReader {
  /** Aborts the reading. */
  readonly signal: AbortSignal;
  /** Called when the machine has returned a chunk, even if the reading has ended. */
  onChunk(): void;
  store(part: Uint8Array): Promise<void>;
}

/** Replaces a command that an operator has told all replicas to skip. */
const SKIPPED: unique symbol = Symbol('skipped');

/**
 * The machine objects that a replica uses or has changed. They cannot be used for another replica,
 * which would apply their commands again.
 */
const taken = new WeakSet<object>();

/** Makes all calls of the application's machine, and knows which commands its state contains. */
export class Applier<Command> {
  readonly version: number;
  /** The numbers of the commands to skip, by the place of their group. */
  skips: ReadonlyMap<Place, readonly number[]> = new Map();
  readonly #components: ApplierComponents<Command>;
  #place: Place = START;
  #origin = '';
  #isApplying = false;
  #hasChanged = false;
  #pause: Promise<void> | undefined;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(components: ApplierComponents<Command>) {
    if (taken.has(components.machine)) {
      const message = 'replicate: another replica has used this machine: create a new one';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    taken.add(components.machine);
    this.#components = components;
    this.version = components.machine.version ?? 1;
  }

  /** The place of the last group that the state contains. */
  get place(): Place {
    return this.#place;
  }

  get hasTransactions(): boolean {
    return this.#components.machine.transaction !== undefined;
  }

  /** Whether the caller runs inside `apply`. */
  get isApplying(): boolean {
    return this.#isApplying;
  }

  /**
   * A promise that is pending while a snapshot reads the state. No command may be applied
   * meanwhile.
   */
  get pause(): Promise<void> | undefined {
    return this.#pause;
  }

  /**
   * Resumes at the place that a machine on disk has stored. `origin` identifies the log, and must
   * match, because revisions mean nothing in another log.
   *
   * @throws DleError `DLE_COPY_STOPPED`
   */
  begin(origin: string): void {
    this.#origin = origin;
    const { applied } = this.#components.machine;
    if (!applied) return;
    const place = applied.slice(origin.length + 1);
    if (!applied.startsWith(`${origin}/`) || !isPlace(place)) {
      const why =
        'its stored state comes from another cluster or machine, or from before a restore: ' +
        'move that state away, and start with an empty one';
      throw stoppedError('foreignState', why);
    }
    this.#place = place;
    this.#components.observe(place, undefined, false);
  }

  /**
   * Frees the machine object after a failed start, so that the application can retry with it. A
   * machine that was already changed stays taken.
   */
  abandon(): void {
    if (!this.#hasChanged) taken.delete(this.#components.machine);
  }

  /** Applies the groups in one transaction of the machine. @throws DleError `DLE_COPY_STOPPED` */
  apply(groups: readonly LoggedGroup[]): void {
    const receivers = groups.map(this.#components.claim);
    // Decode everything first, so that a group with an unreadable command is not applied in part.
    const commands = groups.map((group) => this.#decode(group));
    let answers: unknown[][] = [];
    this.#advance(groups.at(-1)!.place, () => {
      answers = groups.map(({ place, now, version }, at) => {
        const context = Object.freeze({ revision: revisionOf(place), now, version });
        return commands[at]!.map((command, at) => this.#applyOne(command, context, at + 1));
      });
    });
    for (const [at, receive] of receivers.entries()) {
      const known = answers[at]!.includes(ANSWER_UNKNOWN) ? undefined : answers[at];
      receive?.(answers[at]!);
      this.#components.observe(groups[at]!.place, known, receive !== undefined);
    }
  }

  /**
   * Replaces the state with a snapshot. A machine on disk stores the new place last, so after a
   * crash during the restore, it still has its old place, and restores again.
   *
   * @throws DleError `DLE_COPY_STOPPED`, and the error of `chunks`, even if the machine ignores it
   */
  async restore(head: Head, chunks: AsyncIterable<StoredBytes>): Promise<void> {
    const { machine, signal } = this.#components;
    if (head.version > this.version) throw tooOldError('the snapshot', head.version, this.version);
    const context = { revision: revisionOf(head.place), version: head.version };
    this.#hasChanged = true;
    let interruption: unknown;
    async function* read(): AsyncGenerator<StoredBytes> {
      try {
        for await (const chunk of chunks) {
          signal.throwIfAborted();
          yield chunk;
        }
      } catch (thrown) {
        interruption = thrown;
        throw thrown;
      }
    }
    try {
      if (machine.restoreChunks !== undefined) await machine.restoreChunks(read(), context);
      else await machine.restore!(await joined(read()), context);
    } catch (cause) {
      interruption ??= stoppedError('restore', 'restore has failed', cause);
    }
    if (interruption !== undefined) throw interruption;
    this.#advance(head.place, () => {});
    this.#components.observe(head.place, undefined, false);
  }

  /**
   * Reads a snapshot from the machine, passes its parts to `store`, and returns its place. Rejects
   * as soon as `signal` aborts, without waiting for a late chunk, because a snapshot changes
   * nothing.
   */
  async snapshot({ signal, onChunk, store }: SnapshotReader): Promise<Place> {
    const { machine } = this.#components;
    const place = this.#place;
    const { promise: pause, resolve } = Promise.withResolvers<void>();
    const resume = (): void => {
      if (this.#pause === pause) this.#pause = undefined;
      resolve();
    };
    const read = async (): Promise<void> => {
      const data = await machine.snapshot({ revision: revisionOf(place), resume });
      const isWhole = typeof data === 'string' || isBytes(data);
      if (!isWhole && !isIterable(data)) {
        const message = 'snapshot must return bytes, a string, or an iterable or stream of them';
        throw new DleError('DLE_INVALID_ARGUMENT', message);
      }
      // Bytes are copied, because they may be the state itself.
      const chunks = isWhole ? [new Uint8Array(bytesOf(data, 'a snapshot'))] : data;
      if (isWhole) resume();
      const parts = partsOf(chunks, { onChunk, onLastChunk: resume }, signal);
      for await (const part of parts) await store(part);
    };
    this.#pause = pause;
    try {
      await untilAborted(signal, read());
      return place;
    } finally {
      resume();
    }
  }

  #decode({ commands, version, place }: LoggedGroup): (Command | typeof SKIPPED)[] {
    const { codec } = this.#components;
    const skipped = this.skips.get(place);
    return commands.map((bytes, at) => {
      if (skipped?.includes(at + 1)) return SKIPPED;
      if (version > this.version) {
        throw tooOldError(`a command of revision ${revisionOf(place)}`, version, this.version);
      }
      try {
        return codec.decode(bytes);
      } catch (cause) {
        const which = { revision: revisionOf(place), command: at + 1 };
        throw commandError('decode', 'its codec cannot decode a command', which, cause);
      }
    });
  }

  /**
   * Calls `change` in a transaction of the machine, and makes sure that it ran once, to its end.
   */
  #advance(place: Place, change: () => void): void {
    const { machine } = this.#components;
    let calls = 0;
    let failure: unknown;
    const run = (): void => {
      try {
        if (++calls === 1) change();
      } catch (thrown) {
        failure = thrown;
        throw thrown;
      }
    };
    this.#isApplying = true;
    this.#hasChanged = true;
    try {
      if (machine.transaction === undefined) run();
      else if (isThenable(machine.transaction(`${this.#origin}/${place}`, run)) || calls !== 1) {
        failure ??= stoppedError('apply', 'transaction must call run once, and return no promise');
      }
    } catch (cause) {
      failure ??= cause;
    } finally {
      this.#isApplying = false;
      // If the machine calls `run` after its transaction has returned, that call applies nothing.
      calls++;
    }
    if (isDleError(failure, 'DLE_COPY_STOPPED')) throw failure;
    if (failure !== undefined) throw stoppedError('apply', 'its machine has failed', failure);
    this.#place = place;
  }

  #applyOne(command: Command | typeof SKIPPED, context: CommandContext, number: number): unknown {
    const { machine } = this.#components;
    const { revision } = context;
    if (command === SKIPPED) {
      return new Thrown(new DleError('DLE_ABORTED', 'an operator has skipped the command'));
    }
    let result: unknown;
    try {
      result = machine.apply(command, context);
    } catch (error) {
      if (!isLocalFailure(error) && !machine.isFatal?.(error)) return new Thrown(error);
      throw commandError('apply', 'apply has failed', { revision, command: number }, error);
    }
    if (!isThenable(result)) return result;
    throw commandError('apply', 'apply has returned a promise', { revision, command: number });
  }
}

async function joined(chunks: AsyncIterable<StoredBytes>): Promise<StoredBytes> {
  const all = await Array.fromAsync(chunks);
  return all.length === 1 ? all[0]! : storedView(concatBytes(all));
}

function isThenable(value: unknown): boolean {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';
}

function isIterable(value: unknown): boolean {
  return Symbol.iterator in Object(value) || Symbol.asyncIterator in Object(value);
}
