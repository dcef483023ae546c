import type { Command } from '../backend.js';
import type { CollectionType } from '../collections/collection.js';
import type { Keyspace } from '../keyspace.js';
import type { Refusal } from '../protocol/errors.js';
import type { Receiver, Replied } from '../protocol/receiver.js';

/** Where the keys of a command are among its words: first, last (-1: the end) and distance. */
export type KeyPositions = readonly [first: number, last: number, step: number];

export const NO_KEYS: KeyPositions = [0, 0, 0];
export const ONE_KEY: KeyPositions = [1, 1, 1];
export const TWO_KEYS: KeyPositions = [1, 2, 1];
export const ALL_KEYS: KeyPositions = [1, -1, 1];
export const KEYS_AND_VALUES: KeyPositions = [1, -1, 2];

/** What `COMMAND` says about a command. */
export interface CommandFacts {
  /** In lower case. */
  readonly name: string;
  /** The number of words with the name; if negative, at least so many. */
  readonly arity: number;
  readonly keys: KeyPositions;
  readonly flags: readonly string[];
  /** Commands whose names have two words, such as `CLIENT ID`. */
  readonly subcommands?: { readonly rows: readonly CommandFacts[] };
}

/** A command on keys. */
export interface KeyCommand extends CommandFacts {
  readonly isWrite: boolean;
  /** Whether clients send a cursor, and the backend gets a position. */
  readonly hasCursor: boolean;
  /** Runs the command and gives its reply. The number of words is right. @throws Refusal */
  readonly run: (words: Command, keyspace: Keyspace, to: Receiver) => Replied;
  /** Gives the reply of `run`, and yields wherever it can pause. See `sliced`. */
  readonly slices?: (words: Command, keyspace: Keyspace, to: Receiver) => Iterable<unknown>;
  /**
   * For a blocking command. `run` never waits: it replies with a null if there is nothing yet, and
   * the port then runs it again when a key has changed. Returns undefined if these words do not
   * block, or are wrong, so that `run` gives the reply.
   */
  readonly waits?: (words: Command) => Wait | undefined;
  /** Returns the error for a wrong subcommand or its arity. It aborts a transaction. */
  readonly checkSubcommand?: (words: Command) => Refusal | undefined;
}

/** What a blocking command waits for. */
export interface Wait {
  /** Some of the words themselves, not copies. */
  readonly keys: readonly Uint8Array[];
  /** While the command waits, a key of another type counts as absent. */
  readonly type: CollectionType;
  /** `Infinity` for no limit. */
  readonly timeoutMs: number;
  /** Whether a change serves all waiting commands, and not only the first. */
  readonly wakesAll?: boolean;
  /** Commands with different groups do not compete: a change serves the first of each group. */
  readonly group?: Uint8Array;
  /**
   * Whether a woken command has a reply, also an error for a key that is gone. If not, it does not
   * run: it would write, and so wake the others in turn.
   */
  readonly isReady?: (keyspace: Keyspace) => boolean;
  /**
   * For words whose meaning must be fixed when the command begins, such as the id `$`: commands
   * that only read, and a function from their replies to the words to wait with.
   */
  readonly pin?: {
    readonly commands: readonly Command[];
    readonly words: (replies: readonly Uint8Array[]) => Command;
  };
}

type Run = KeyCommand['run'];

export function read(name: string, arity: number, keys: KeyPositions, run: Run): KeyCommand {
  return { name, arity, keys, flags: ['readonly'], isWrite: false, hasCursor: false, run };
}

export function write(name: string, arity: number, keys: KeyPositions, run: Run): KeyCommand {
  return { name, arity, keys, flags: ['write', 'denyoom'], isWrite: true, hasCursor: false, run };
}

/** Whether the number of words fits. */
export function hasArity({ arity }: CommandFacts, words: Command): boolean {
  return arity >= 0 ? words.length === arity : words.length >= -arity;
}

/** Returns the `run` of a command that always fails. */
export function refusing(refusal: Refusal): Run {
  return () => {
    throw refusal;
  };
}
