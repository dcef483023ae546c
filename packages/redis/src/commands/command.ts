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
  /** The name in lower case. */
  readonly name: string;
  /** The number of words, including the name. A negative number means at least that many. */
  readonly arity: number;
  readonly keys: KeyPositions;
  readonly flags: readonly string[];
  /** Commands whose names have two words, such as `CLIENT ID`. */
  readonly subcommands?: { readonly rows: readonly CommandFacts[] };
}

/** A command on keys. */
export interface KeyCommand extends CommandFacts {
  readonly isWrite: boolean;
  /** Whether clients send a cursor, which the port turns into a position for the backend. */
  readonly hasCursor: boolean;
  /** Runs the command and gives its reply. The caller has checked the arity. @throws Refusal */
  readonly run: (words: Command, keyspace: Keyspace, to: Receiver) => Replied;
  /** Gives the reply of `run`, and yields wherever it can pause. See `sliced`. */
  readonly slices?: (words: Command, keyspace: Keyspace, to: Receiver) => Iterable<unknown>;
  /**
   * For a blocking command. `run` never waits: it replies with a null if there is nothing yet, and
   * the port then runs it again when a key has changed. Returns undefined if these words do not
   * block, or are wrong, so that `run` gives the reply.
   */
  readonly waits?: (words: Command) => Wait | undefined;
  /**
   * Returns the error for an unknown subcommand or a wrong arity. The error aborts a transaction.
   */
  readonly checkSubcommand?: (words: Command) => Refusal | undefined;
}

/** What a blocking command waits for. */
export interface Wait {
  /** The keys, as the same objects that are among the words of the command, not as copies. */
  readonly keys: readonly Uint8Array[];
  /** While the command waits, a key of another type counts as absent. */
  readonly type: CollectionType;
  /** The timeout, or `Infinity` for no limit. */
  readonly timeoutMs: number;
  /** Whether a change serves all waiting commands, and not only the first. */
  readonly wakesAll?: boolean;
  /** The consumer group. A change serves the first waiting command of each consumer group. */
  readonly group?: Uint8Array;
  /**
   * Whether a woken command would have a reply, which can be an error for a deleted key. If not,
   * the command does not run: it would write, and so wake the other waiting commands in turn.
   */
  readonly isReady?: (keyspace: Keyspace) => boolean;
  /**
   * Resolves arguments whose meaning is fixed when the command begins, such as the stream id `$`.
   * `commands` only read, and `words` turns their replies into the command that waits.
   */
  readonly pin?: {
    readonly commands: readonly Command[];
    readonly words: (replies: readonly Uint8Array[]) => Command;
  };
}

type CommandHandler = KeyCommand['run'];

export function read(
  name: string,
  arity: number,
  keys: KeyPositions,
  run: CommandHandler,
): KeyCommand {
  return { name, arity, keys, flags: ['readonly'], isWrite: false, hasCursor: false, run };
}

export function write(
  name: string,
  arity: number,
  keys: KeyPositions,
  run: CommandHandler,
): KeyCommand {
  return { name, arity, keys, flags: ['write', 'denyoom'], isWrite: true, hasCursor: false, run };
}

/** Whether the number of words matches the arity of the command. */
export function hasArity({ arity }: CommandFacts, words: Command): boolean {
  return arity >= 0 ? words.length === arity : words.length >= -arity;
}

/** Returns the `run` of a command that always fails. */
export function refusing(refusal: Refusal): CommandHandler {
  return () => {
    throw refusal;
  };
}
