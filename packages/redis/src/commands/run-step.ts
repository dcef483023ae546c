import type { Command, Protocol, Step } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { Refusal, unknownCommand, wrongArity } from '../protocol/errors.js';
import { arrayReply, isNull } from '../protocol/replies.js';
import { checkReplyLength } from '../protocol/reply-limits.js';
import { RespWriter } from '../protocol/resp-writer.js';
import { isWord } from '../protocol/words.js';
import { BIT_COMMANDS } from './bits/commands.js';
import { hasArity, type KeyCommand, NO_KEYS, ONE_KEY } from './command.js';
import { keysOf } from './command-keys.js';
import { SELECT_COMMAND } from './databases.js';
import { GEO_COMMANDS } from './geo/commands.js';
import { FIELD_COMMANDS } from './hashes/fields.js';
import { HASH_LISTING_COMMANDS } from './hashes/listing.js';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/commands.js';
import { GENERIC_COMMANDS, MOVE_COMMANDS } from './keys.js';
import { LCS_COMMAND } from './lcs.js';
import { ELEMENT_COMMANDS } from './lists/elements.js';
import { END_COMMANDS } from './lists/ends.js';
import { NUMBER_COMMANDS } from './numbers.js';
import { OBJECT_COMMAND } from './object.js';
import { DUMP_COMMAND } from './payloads/dump.js';
import { RESTORE_COMMAND } from './payloads/restore.js';
import { PUBLISH_COMMANDS } from './publish.js';
import { LISTING_COMMANDS } from './scan.js';
import { scriptCommands } from './scripts.js';
import { SET_ALGEBRA_COMMANDS } from './sets/algebra.js';
import { SET_MEMBER_COMMANDS } from './sets/members.js';
import { SORT_COMMANDS } from './sort.js';
import { SORTED_SET_COMMANDS } from './sorted-sets/commands.js';
import { STREAM_COMMANDS } from './streams/commands.js';
import { STRING_COMMANDS } from './strings.js';
import { SWAP_COMMAND } from './swap.js';
import { CommandTable } from './table.js';
import { TIME_COMMAND } from './time.js';
import { wordsWhenWoken } from './woken.js';

/** The commands on the members of collections. */
const MEMBER_COMMANDS = new CommandTable([
  ...SORTED_SET_COMMANDS,
  ...GEO_COMMANDS,
  ...FIELD_COMMANDS,
  ...HASH_LISTING_COMMANDS,
  ...SET_MEMBER_COMMANDS,
  ...SET_ALGEBRA_COMMANDS,
  ...STREAM_COMMANDS,
  ...ELEMENT_COMMANDS,
  ...END_COMMANDS,
]);

/** All commands that a backend runs. */
export const KEY_COMMANDS: CommandTable<KeyCommand> = new CommandTable([
  ...STRING_COMMANDS,
  ...NUMBER_COMMANDS,
  ...GENERIC_COMMANDS,
  ...LISTING_COMMANDS,
  SELECT_COMMAND,
  ...PUBLISH_COMMANDS,
  TIME_COMMAND,
  ...BIT_COMMANDS,
  LCS_COMMAND,
  ...HYPERLOGLOG_COMMANDS,
  ...MEMBER_COMMANDS.rows,
  ...MOVE_COMMANDS,
  DUMP_COMMAND,
  RESTORE_COMMAND,
  SWAP_COMMAND,
  ...SORT_COMMANDS,
  OBJECT_COMMAND,
  ...scriptCommands(() => KEY_COMMANDS),
]);

/** Does the same as the public `runStep`, on a keyspace that has all members. */
export function runStep(step: Step, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const { commands } = step;
  keyspace.database = step.database ?? 0;
  if (step.isWoken) return runWoken(commands[0]!, keyspace, protocol);
  if (!step.isTransaction) return runCommand(commands[0]!, keyspace, protocol);
  let size = 0;
  const replies = commands.map((command) => {
    keyspace.nextCommand();
    const reply = runCommand(command, keyspace, protocol);
    size += reply.length;
    checkReplyLength(size);
    return reply;
  });
  return arrayReply(replies);
}

function runWoken(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const found = KEY_COMMANDS.find(words[0]!);
  const wait = found && hasArity(found, words) ? found.waits?.(words) : undefined;
  const next = wait === undefined ? words : wordsWhenWoken(words, wait, keyspace, protocol);
  return next instanceof Uint8Array ? next : runCommand(next, keyspace, protocol);
}

function runCommand(command: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const found = KEY_COMMANDS.find(command[0]!);
  if (found === undefined) return unknownCommand(command).reply;
  if (!hasArity(found, command)) return wrongArity(found.name).reply;
  keyspace.countsLookups = !found.isWrite;
  keyspace.hasRunWrite ||= found.isWrite && !found.name.startsWith('eval');
  try {
    const writer = new RespWriter(protocol);
    keyspace.removals?.begin(command, found.isWrite);
    found.run(command, keyspace, writer);
    keyspace.removals?.end(writer.length);
    return writer.take();
  } catch (thrown) {
    if (thrown instanceof Refusal) return thrown.reply;
    throw thrown;
  }
}

/** A step with no more commands, words or payload bytes cannot crash a node by its size alone. */
const MANY_PARTS = 1_000;
/**
 * Commands whose work depends on the stored data rather than on their arguments. The same holds for
 * commands on several collections: see `isUnboundedCommand`.
 */
const UNBOUNDED_COMMANDS = new Set(['eval', 'evalsha', 'sort', 'copy', 'lcs', 'bitop', 'swapdb']);

/** Whether the step can take unlimited time or memory, and so may have crashed a lost leader. */
export function isUnbounded({ commands, isWoken }: Step): boolean {
  return !isWoken && (commands.length > MANY_PARTS || commands.some(isUnboundedCommand));
}

function isUnboundedCommand(words: Command): boolean {
  const name = KEY_COMMANDS.find(words[0]!)?.name.replace(/_ro$/, '') ?? '';
  if (words.length > MANY_PARTS || UNBOUNDED_COMMANDS.has(name)) return true;
  if (name === 'restore') return (words[3]?.length ?? 0) > MANY_PARTS;
  const found = MEMBER_COMMANDS.find(words[0]!);
  return found !== undefined && found.keys !== ONE_KEY && !found.waits;
}

const MAX_SHORT_BYTES = 64 * 1024;
const SHORT_COMMANDS = new Set(['get', 'set', 'setex', 'psetex', 'setnx', 'incr', 'del', 'exists']);

/** Whether the step is a simple command on a few keys, which is quick whatever the keys contain. */
export function isShort({ commands }: Step): boolean {
  const words = commands.length === 1 ? commands[0]! : [];
  if (words.length === 0 || words.length > MANY_PARTS) return false;
  const name = KEY_COMMANDS.find(words[0]!)?.name ?? '';
  return SHORT_COMMANDS.has(name) && words.every(({ length }) => length <= MAX_SHORT_BYTES);
}

/** Whether the step runs or compiles a script. */
export function hasScript({ commands }: Step): boolean {
  for (const words of commands) {
    const name = words[0]!;
    if (name.length < 'eval'.length) continue;
    if (isWord(name, 'evalsha') || isWord(name, 'eval') || isWord(name, 'script')) return true;
    if (isWord(name, 'evalsha_ro') || isWord(name, 'eval_ro')) return true;
  }
  return false;
}

/** Whether the step is a single command on the members of collections, or adds to a counter. */
export function isOnMembers({ commands, isTransaction }: Step): boolean {
  if (isTransaction) return false;
  return MEMBER_COMMANDS.find(commands[0]![0]!) !== undefined || isWord(commands[0]![0]!, 'pfadd');
}

const PATCHING_COMMANDS = new Set(['setbit', 'bitfield', 'setrange', 'append']);

/** Whether the step is a single command that changes a part of the string under its first key. */
export function isOnPart({ commands, isTransaction }: Step): boolean {
  return !isTransaction && PATCHING_COMMANDS.has(KEY_COMMANDS.find(commands[0]![0]!)?.name ?? '');
}

/** Whether the last of `replies` says that a blocking command (`mayBlock`) has to wait. */
export function hasBlocked(steps: readonly Step[], replies: readonly Uint8Array[]): boolean {
  const last = replies.length - 1;
  return last >= 0 && steps[last]?.mayBlock === true && isNull(replies[last]!);
}

/** Whether no command of the step can change anything. */
export function isReadOnly(step: Step): boolean {
  for (const command of step.commands) if (KEY_COMMANDS.find(command[0]!)?.isWrite) return false;
  return true;
}

/** Yields the keys that the scripts and the reading commands of a step name. */
export function* keysToRead({ commands }: Step): Generator<Uint8Array> {
  for (const words of commands) {
    const found = KEY_COMMANDS.find(words[0]!);
    if (found === undefined || !hasArity(found, words)) continue;
    if (!found.isWrite || found.name.startsWith('eval')) yield* keysOf(found, words) ?? [];
  }
}

/**
 * Calls `visit` with each key of a single command until `visit` returns false. Returns whether it
 * has visited all keys that the step can read or change, which is never the case for a transaction
 * or for `FLUSHALL`.
 */
export function visitKeys(step: Step, visit: (key: Uint8Array) => boolean): boolean {
  const words = step.commands[0];
  const positions = step.isTransaction ? undefined : KEY_COMMANDS.find(words![0]!)?.keys;
  if (positions === undefined || positions === NO_KEYS) return false;
  const last = positions[1] < 0 ? words!.length - 1 : Math.min(positions[1], words!.length - 1);
  for (let at = positions[0]; at <= last; at += positions[2]) if (!visit(words![at]!)) return false;
  return true;
}
