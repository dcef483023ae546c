import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { refusal, wrongArity } from '../protocol/errors.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { isWord } from '../protocol/words.js';
import { BoundedCache } from '../scripts/bounded-cache.js';
import type { ScriptHost } from '../scripts/redis-library.js';
import { sha1 } from '../scripts/sha1.js';
import { hasArity, type KeyCommand, NO_KEYS, read, refusing } from './command.js';
import { keysOf } from './command-keys.js';
import { giveInfo, lastSave, sectionsIn, versionFact } from './info.js';
import { isFlush } from './keys.js';
import { SYSTEM_CALL_WORK } from './memory.js';
import { positionOfUnknown, scan } from './scan.js';
import { giveAtOnce } from './slices.js';
import { CommandTable } from './table.js';
import { giveTime, TIME_COMMAND } from './time.js';

/** The flag of the commands on keys that a script must not call. */
export const NOT_IN_SCRIPT = 'noscript';

const UNKNOWN = refusal('Unknown Redis command called from script');
const WRONG_ARITY = refusal('Wrong number of args calling Redis command from script');
const NOT_ALLOWED = refusal('This Redis command is not allowed from script');
const READ_ONLY = refusal('Write commands are not allowed from read-only scripts.');
/** The commands of the port that need a connection. A script cannot call them. */
const CONNECTION_COMMANDS =
  'acl auth client cluster config discard exec function hello multi psubscribe punsubscribe quit ' +
  'reset role ssubscribe subscribe sunsubscribe unsubscribe unwatch watch';

/**
 * Versions of port commands for scripts. A script runs at the leader, and cannot reach the port of
 * its client.
 */
const PORT_COMMANDS = new CommandTable<KeyCommand>([
  read('ping', -1, NO_KEYS, ping),
  read('echo', 2, NO_KEYS, (words, _keyspace, to) => to.bytes(words[1]!)),
  read('info', -1, NO_KEYS, info),
  // `WAIT` replies 0, because no other node has the writes of the script yet.
  read('wait', 3, NO_KEYS, (_words, _keyspace, to) => to.integer(0)),
  read('pubsub', -2, NO_KEYS, countSubscribers),
  read('lastsave', 1, NO_KEYS, (_words, _keyspace, to) => to.integer(lastSave())),
  ...CONNECTION_COMMANDS.split(' ').map((name) => read(name, -1, NO_KEYS, refusing(NOT_ALLOWED))),
]);

const ON_ALL_KEYS = new Set(['dbsize', 'flushall', 'flushdb', 'randomkey', 'swapdb']);
const LOG_LEVELS = ['debug', 'debug', 'info', 'warn'] as const;
/** The maximum number of lines that one run of a script may add to the log of the node. */
const MAX_LOGGED = 1_000;

/** Maps the `SCAN` cursors that scripts have got at this node to their positions. */
const positions = new BoundedCache<Uint8Array>(4 * 1024 * 1024);
/**
 * A cursor has this many hexadecimal digits of a hash. Lua prints such a number without an
 * exponent.
 */
const CURSOR_DIGITS = 11;

/** Runs the commands of one run of a script on the keyspace of its step. */
export class ScriptCalls implements ScriptHost {
  protocol: Protocol = 2;
  readonly #commands: CommandTable<KeyCommand>;
  readonly #keyspace: Keyspace;
  readonly #mayWrite: boolean;
  #logged = 0;
  /**
   * The reply of `TIME`. It is fixed for the run, because some scripts take the seconds and the
   * microseconds from two calls.
   */
  #time: number | undefined;

  constructor(commands: CommandTable<KeyCommand>, keyspace: Keyspace, mayWrite: boolean) {
    this.#commands = commands;
    this.#keyspace = keyspace;
    this.#mayWrite = mayWrite;
  }

  call(words: Command, to: Receiver): Replied {
    const keyspace = this.#keyspace;
    const command = this.#find(words);
    if (command === undefined) throw UNKNOWN;
    if (!hasArity(command, words)) throw WRONG_ARITY;
    if (command.flags.includes(NOT_IN_SCRIPT)) throw NOT_ALLOWED;
    if (command.waits !== undefined) checkBlocking(command, words);
    if (command.isWrite && !this.#mayWrite) throw READ_ONLY;
    keyspace.countsLookups = !command.isWrite;
    keyspace.hasRunWrite ||= command.isWrite;
    keyspace.nextCommand();
    keyspace.reportCall(words);
    keyspace.removals?.begin(words, command.isWrite);
    this.#run(command, words, to);
    keyspace.removals?.end(to.length);
    return REPLIED;
  }

  #run(command: KeyCommand, words: Command, to: Receiver): Replied {
    const keyspace = this.#keyspace;
    // The size of this reply is limited only by the memory limit of the script.
    if (command.slices !== undefined) return giveAtOnce(command.slices(words, keyspace, to));
    if (command === TIME_COMMAND) {
      this.#time ??= keyspace.microseconds();
      return giveTime(to, this.#time);
    }
    if (command.hasCursor) return this.#scan(words, to);
    command.run(words, keyspace, to);
    if (isFlush(words[0]!)) keyspace.reportFlush(command.name);
    return REPLIED;
  }

  allows(words: Command): boolean | undefined {
    const command = this.#find(words);
    if (command === undefined) return undefined;
    const access = command.isWrite ? 'write' : 'read';
    const keys = ON_ALL_KEYS.has(command.name) ? [undefined] : (keysOf(command, words) ?? []);
    return keys.every((key) => this.#keyspace.allows(access, key));
  }

  log(level: number, text: string): void {
    if (++this.#logged <= MAX_LOGGED) this.#keyspace.log(LOG_LEVELS[level]!, text);
  }

  #find(words: Command): KeyCommand | undefined {
    return this.#commands.find(words[0]!) ?? PORT_COMMANDS.find(words[0]!);
  }

  /**
   * Runs `SCAN`, and translates between the numeric cursors of the script and the positions of
   * `scan`. Only the leader does that, so the scripts of one scan can be sent to any nodes.
   */
  #scan(words: Command, to: Receiver): Replied {
    this.#keyspace.requireLeader();
    const cursor = latin1(words[1]!);
    const from = positions.get(cursor) ?? positionOfUnknown(cursor);
    return scan(words.with(1, from), this.#keyspace, to, (position) => {
      const next = `${Number.parseInt(sha1(position).slice(0, CURSOR_DIGITS), 16) + 1}`;
      positions.set(next, new Uint8Array(position), 256 + position.length);
      return Buffer.from(next);
    });
  }
}

/**
 * Refuses `XREAD` and `XREADGROUP` with `BLOCK`. The other blocking commands are allowed in
 * scripts, and do not wait there.
 */
function checkBlocking({ name, waits }: KeyCommand, words: Command): void {
  if (!name.startsWith('xread') || waits!(words) === undefined) return;
  throw refusal(`${latin1(words[0]!)} command is not allowed with BLOCK option from scripts`);
}

function info(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const sections = sectionsIn(words);
  keyspace.spend(sections.length * SYSTEM_CALL_WORK);
  return giveInfo(to, sections, { Server: () => versionFact(keyspace) });
}

function countSubscribers(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const isSharded = isWord(words[1]!, 'shardnumsub');
  if (!isSharded && !isWord(words[1]!, 'numsub')) throw NOT_ALLOWED;
  to.array(2 * (words.length - 2));
  for (const channel of words.slice(2)) {
    to.bytes(channel);
    to.integer(keyspace.subscribersOf(channel, isSharded));
  }
  return REPLIED;
}

function ping(words: Command, _keyspace: Keyspace, to: Receiver): Replied {
  if (words.length > 2) throw wrongArity('ping');
  return words.length === 1 ? to.status('PONG') : to.bytes(words[1]!);
}
