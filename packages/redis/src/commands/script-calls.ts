import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { wrongArity } from '../protocol/errors.js';
import {
  arrayReply,
  bulkReply,
  errorMessage,
  integerReply,
  OK,
  statusReply,
} from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { BoundedCache } from '../scripts/bounded-cache.js';
import type { ScriptHost } from '../scripts/redis-library.js';
import { sha1 } from '../scripts/sha1.js';
import { Refusal, unsupported } from './access.js';
import { hasArity, type KeyCommand, NO_KEYS, read } from './command.js';
import { keysOf } from './command-keys.js';
import { infoReply, lastSave, sectionsIn, versionFact } from './info.js';
import { isFlush } from './keys.js';
import { SYSTEM_CALL_WORK } from './memory.js';
import { SCAN_START, scan } from './scan.js';
import type { Slices } from './slices.js';
import { CommandTable } from './table.js';
import { TIME_COMMAND, timeIn } from './time.js';

/** The flag of the commands on keys that a script must not call. */
export const NOT_IN_SCRIPT = 'noscript';

const UNKNOWN = errorMessage('ERR Unknown Redis command called from script');
const WRONG_ARITY = errorMessage('ERR Wrong number of args calling Redis command from script');
const NOT_ALLOWED = errorMessage('ERR This Redis command is not allowed from script');
const READ_ONLY = errorMessage('ERR Write commands are not allowed from read-only scripts.');
const PONG = statusReply('PONG');
/** Commands of the port that need a connection. */
const CONNECTION_COMMANDS =
  'acl auth client cluster config discard exec function hello multi psubscribe punsubscribe quit ' +
  'reset role ssubscribe subscribe sunsubscribe unsubscribe unwatch watch';

/** A script runs at the leader, away from the port of its client, so these stand in for the port. */
const PORT_COMMANDS = new CommandTable<KeyCommand>([
  read('ping', -1, NO_KEYS, ping),
  read('echo', 2, NO_KEYS, (words) => bulkReply(words[1]!)),
  read('info', -1, NO_KEYS, info),
  // No other node has the writes of the script yet.
  read('wait', 3, NO_KEYS, () => integerReply(0)),
  read('pubsub', -2, NO_KEYS, countSubscribers),
  read('lastsave', 1, NO_KEYS, () => integerReply(lastSave())),
  ...CONNECTION_COMMANDS.split(' ').map((name) => read(name, -1, NO_KEYS, () => NOT_ALLOWED)),
]);

const ON_ALL_KEYS = new Set(['dbsize', 'flushall', 'flushdb', 'randomkey', 'swapdb']);
const LOG_LEVELS = ['debug', 'debug', 'info', 'warn'] as const;
/** The lines that one run may add to the log of the node. */
const MAX_LOGGED = 1_000;

/** The positions behind the cursors that scripts have got at this node. */
const positions = new BoundedCache<Uint8Array>(4 * 1024 * 1024);
/** So many hexadecimal digits make a number that Lua shows without an exponent. */
const CURSOR_DIGITS = 11;

/** Runs the commands of one run of a script on the keyspace of its step. */
export class ScriptCalls implements ScriptHost {
  protocol: Protocol = 2;
  readonly #commands: CommandTable<KeyCommand>;
  readonly #keyspace: Keyspace;
  readonly #mayWrite: boolean;
  #logged = 0;
  /** The time stands still: some scripts take the seconds and the microseconds from two calls. */
  #time: Uint8Array | undefined;

  constructor(commands: CommandTable<KeyCommand>, keyspace: Keyspace, mayWrite: boolean) {
    this.#commands = commands;
    this.#keyspace = keyspace;
    this.#mayWrite = mayWrite;
  }

  call(words: Command): Uint8Array | Slices {
    const command = this.#find(words);
    if (command === undefined) return UNKNOWN;
    if (!hasArity(command, words)) return WRONG_ARITY;
    if (command.flags.includes(NOT_IN_SCRIPT)) return NOT_ALLOWED;
    const refusal = command.waits && refusalOfBlocking(command, words);
    if (refusal !== undefined) return refusal;
    if (command.isWrite && !this.#mayWrite) return READ_ONLY;
    this.#keyspace.countsLookups = !command.isWrite;
    this.#keyspace.hasRunWrite ||= command.isWrite;
    this.#keyspace.nextCommand?.();
    this.#keyspace.reportCall?.(words);
    if (command.slices !== undefined) return this.#slices(command, words);
    try {
      if (command === TIME_COMMAND) return this.#readTime();
      if (command.hasCursor) return this.#scan(words);
      const reply = command.run(words, this.#keyspace, this.protocol);
      if (reply === OK && isFlush(words[0]!)) this.#keyspace.reportFlush?.(command.name);
      return reply;
    } catch (thrown) {
      if (thrown instanceof Refusal) return thrown.reply;
      throw thrown;
    }
  }

  allows(words: Command): boolean | undefined {
    const command = this.#find(words);
    if (command === undefined) return undefined;
    const access = command.isWrite ? 'write' : 'read';
    const keys = ON_ALL_KEYS.has(command.name) ? [undefined] : (keysOf(command, words) ?? []);
    return keys.every((key) => this.#keyspace.allows?.(access, key) ?? true);
  }

  log(level: number, text: string): void {
    if (++this.#logged <= MAX_LOGGED) this.#keyspace.log?.(LOG_LEVELS[level]!, text);
  }

  /** Such a reply is limited only by the memory of the script. */
  *#slices(command: KeyCommand, words: Command): Slices {
    try {
      yield* command.slices!(words, this.#keyspace, this.protocol);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      yield latin1(thrown.reply);
    }
  }

  #readTime(): Uint8Array {
    this.#time ??= timeIn(this.#keyspace);
    return this.#time;
  }

  #find(words: Command): KeyCommand | undefined {
    return PORT_COMMANDS.find(words[0]!) ?? this.#commands.find(words[0]!);
  }

  /** Scripts know cursors as numbers, and commands as positions. */
  #scan(words: Command): Uint8Array {
    const cursor = latin1(words[1]!);
    const from = cursor === '0' ? SCAN_START : (positions.get(cursor) ?? new Uint8Array(0));
    return scan(words.with(1, from), this.#keyspace, (position) => {
      const next = `${Number.parseInt(sha1(position).slice(0, CURSOR_DIGITS), 16) + 1}`;
      positions.set(next, new Uint8Array(position), 256 + position.length);
      return Buffer.from(next);
    });
  }
}

/** The other blocking commands are allowed, and do not wait. */
function refusalOfBlocking({ name, waits }: KeyCommand, words: Command): Uint8Array | undefined {
  if (!name.startsWith('xread') || waits!(words) === undefined) return undefined;
  return errorMessage(
    `ERR ${latin1(words[0]!)} command is not allowed with BLOCK option from scripts`,
  );
}

function info(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const sections = sectionsIn(words);
  keyspace.spend?.(sections.length * SYSTEM_CALL_WORK);
  return infoReply(sections, protocol, { Server: () => versionFact(keyspace) });
}

function countSubscribers(words: Command, keyspace: Keyspace): Uint8Array {
  const isSharded = isWord(words[1]!, 'shardnumsub');
  if (!isSharded && !isWord(words[1]!, 'numsub')) return NOT_ALLOWED;
  if (keyspace.subscribersOf === undefined) throw unsupported('counts of subscribers in scripts');
  const countOf = (channel: Uint8Array): number => keyspace.subscribersOf!(channel, isSharded);
  return arrayReply(
    words.slice(2).flatMap((name) => [bulkReply(name), integerReply(countOf(name))]),
  );
}

function ping(words: Command): Uint8Array {
  if (words.length > 2) return wrongArity('ping');
  return words.length === 1 ? PONG : bulkReply(words[1]!);
}
