import { type Codec, DleError, isDleError, type StoredBytes } from '@dle/common';
import type { Bytes } from '../base/bytes.js';
import { msgpack } from '../msgpack.js';

/** What `apply` may know besides the command and the state. It is the same in all replicas. */
export interface CommandContext {
  /**
   * The revision of the command. It never decreases. Commands that were sent together share one.
   */
  readonly revision: number;
  /** The wall clock of the sender, in milliseconds since 1970. It can go back. */
  readonly now: number;
  /** The version under which the command was submitted. */
  readonly version: number;
}

/** The argument of a machine's `snapshot`. */
export interface SnapshotContext {
  /** The revision of the last command that the state contains. */
  readonly revision: number;
  /**
   * Lets the replica apply commands again before the last chunk is read. Call it only when later
   * commands cannot change the chunks.
   */
  readonly resume: () => void;
}

/** The second argument of a machine's `restore`. */
export interface RestoreContext {
  /** The revision of the last command that the snapshot contains. */
  readonly revision: number;
  /** The version of the machine that has taken the snapshot. */
  readonly version: number;
}

/** The whole state at once, or in chunks. */
export type SnapshotData = Bytes | Iterable<Bytes> | AsyncIterable<Bytes>;

/** The state of an application, which only commands change. */
export interface StateMachine<Command = unknown, Result = unknown> {
  /**
   * Changes the state. It is synchronous, and depends only on its arguments and the state. What it
   * returns or throws is the answer of `submit`. Changes before a throw stay.
   */
  apply(command: Command, context: CommandContext): Result;
  /**
   * Returns the state. No command is applied until the result is read to its end, or `resume` is
   * called.
   */
  snapshot(context: SnapshotContext): SnapshotData | Promise<SnapshotData>;
  /** Replaces the state by a snapshot. It may be async. A machine has this or `restoreChunks`. */
  restore?(bytes: StoredBytes, context: RestoreContext): unknown;
  /**
   * Replaces the state by the chunks that `snapshot` has returned. If reading them throws, it is
   * called again with a newer snapshot.
   */
  restoreChunks?(chunks: AsyncIterable<StoredBytes>, context: RestoreContext): unknown;
  /** The newest version of commands and snapshots that this code understands. Default 1. */
  readonly version?: number;
  /** For a machine on disk: what `transaction` has stored last, or nothing if the state is new. */
  readonly applied?: string | null | undefined;
  /**
   * For a machine on disk: calls `run`, which applies commands, and stores `applied`, both in one
   * synchronous transaction. `applied` names the cluster and the revision.
   */
  transaction?(applied: string, run: () => void): unknown;
  /**
   * Whether an error of `apply` has a local cause, so that other replicas may not throw it. The
   * replica then stops. A machine on disk must have this method.
   */
  isFatal?(error: unknown): boolean;
}

/** The key of `Adapter` in a machine. It is the same for all copies of this package. */
export const ADAPTER: unique symbol = Symbol.for('dle.machine.adapter');

/** The hooks through which a built-in machine, such as `sqliteMachine`, works with its replica. */
export interface Adapter {
  readonly codec: Codec<unknown>;
  /** Runs when the replica has caught up, before the application gets it. */
  start(replica: {
    submit(command: unknown): Promise<unknown>;
    sync(): Promise<void>;
  }): Promise<void>;
  /** Returns the state, for `verifyMachine`. */
  read(): unknown;
}

export function adapterOf(machine: object): Adapter | undefined {
  return (machine as { readonly [ADAPTER]?: Adapter })[ADAPTER];
}

/**
 * Returns the codec for a machine. `given` is the option `codec` of the function named `call`.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function codecFor<Command>(
  machine: StateMachine<Command>,
  given: Codec<Command> | undefined,
  call: string,
): Codec<Command> {
  const own = adapterOf(machine)?.codec as Codec<Command> | undefined;
  if (given === undefined) return own ?? msgpack<Command>();
  if (own === undefined) return given;
  throw new DleError('DLE_INVALID_ARGUMENT', `${call}: this machine takes no codec`);
}

/**
 * A built-in machine returns this as the answer of a command that it had already applied before a
 * crash.
 */
export const ANSWER_UNKNOWN: unique symbol = Symbol.for('dle.machine.answerUnknown');

const MAX_VERSION: number = 2 ** 32 - 1;

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkMachine(machine: StateMachine<never>): void {
  const problem = problemOf(machine);
  if (problem !== undefined) throw new DleError('DLE_INVALID_ARGUMENT', `replicate: ${problem}`);
}

function problemOf(machine: StateMachine<never>): string | undefined {
  const has = (name: keyof StateMachine): boolean => typeof machine?.[name] === 'function';
  if (!has('apply') || !has('snapshot') || has('restore') === has('restoreChunks')) {
    return 'a machine has the functions apply, snapshot, and either restore or restoreChunks';
  }
  for (const name of ['apply', 'transaction', 'isFatal'] as const) {
    if (machine[name] === undefined) continue;
    if (!has(name) || machine[name].constructor.name !== 'Function') {
      return `${name} must be a synchronous function`;
    }
  }
  const { version = 1, applied } = machine;
  if (!isVersion(version, MAX_VERSION)) return 'version must be a whole number from 1';
  if (!has('transaction') && !('applied' in machine)) return undefined;
  if (!has('transaction') || !('applied' in machine) || !has('isFatal')) {
    return 'a machine on disk has all three of applied, transaction and isFatal';
  }
  if (typeof (applied ?? '') === 'string') return undefined;
  return 'applied must be the text that transaction has stored, or undefined';
}

export function isVersion(version: number, max: number): boolean {
  return Number.isInteger(version) && version >= 1 && version <= max;
}

/**
 * Whether the error comes from the disk, memory or stack of this process, and not from a command.
 */
export function isLocalFailure(error: unknown): boolean {
  if (error instanceof RangeError) return /allocation failed|call stack size/.test(error.message);
  if (typeof (error as NodeJS.ErrnoException | undefined)?.syscall === 'string') return true;
  return isDleError(error, 'DLE_IO', 'DLE_DISK_FULL', 'DLE_CORRUPT', 'DLE_STORAGE_POISONED');
}
