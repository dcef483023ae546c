import { createHash } from 'node:crypto';
import type { LuaOptions, LuaTable, Native, Results, Value, Values } from '@dle/lua';
import type { Command, Protocol } from '../backend.js';
import { Refusal } from '../protocol/errors.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { engine } from './engine.js';
import { wordsFromLua } from './from-lua.js';
import { sha1Work } from './sha1.js';
import { commandError, errorTable, LuaReceiver, tableWith } from './to-lua.js';

/** The interface through which a running script reaches the node. */
export interface ScriptHost {
  /** The protocol of the replies that the script gets. */
  protocol: Protocol;
  /** Runs a command. @throws Refusal, or DleError, which ends the step */
  call(words: Command, to: Receiver): Replied;
  /** Whether the script may run the command. Undefined if there is no such command. */
  allows(words: Command): boolean | undefined;
  /** `level` is from 0, for debugging, to 3, for a warning. */
  log(level: number, text: string): void;
}

/** The fixed work of one `redis.call`, in addition to what the command reports itself. */
const CALL_WORK = 500;
/** As in Redis, longer texts for the log are truncated. */
const MAX_LOG_TEXT = 1_024;
const WRONG_ARGUMENTS = 'ERR wrong number or type of arguments';
const NO_WORDS = 'ERR Please specify at least one argument for this redis lib call';
const WRONG_WORDS = 'ERR Lua redis lib command arguments must be strings or integers';

/**
 * Returns the globals that Redis adds to Lua. `host` returns the host of the script that is
 * running.
 */
export function redisGlobals(host: () => ScriptHost, version: string): LuaOptions {
  const { LuaTable, fail, toText, untilZero } = engine();
  return {
    globals: { redis: LuaTable.of({ ...functionsOf(host), ...constants(version) }), pcall },
    inputs: ['KEYS', 'ARGV'],
    missingGlobal: (args) => {
      const name = toText(args[1]) ?? fail('the name of a global must be a string or number');
      return fail(`Script attempted to access nonexistent global variable '${untilZero(name)}'`);
    },
  };
}

/**
 * The `pcall` of Redis. Unlike that of Lua, it returns the error of a command as its message, and
 * not as a table.
 */
function pcall(args: Values): Results {
  const { LuaTable, protectedCall, toText } = engine();
  const outcome = protectedCall(args[0], args.slice(1));
  const error = outcome[1];
  if (outcome[0] === true || !(error instanceof LuaTable)) return outcome;
  return toText(error.get('err')) === undefined ? outcome : [false, error.get('err')];
}

function raise(error: string | Value): never {
  throw new (engine().LuaError)(typeof error === 'string' ? errorTable(error) : error);
}

function callCommand(host: ScriptHost, args: Values, raisesErrors: boolean): Value {
  const words = args.length === 0 ? undefined : wordsFromLua(args);
  if (words === undefined) {
    const error = errorTable(args.length === 0 ? NO_WORDS : WRONG_WORDS);
    return raisesErrors ? raise(error) : error;
  }
  engine().work(CALL_WORK);
  const receiver = new LuaReceiver(host.protocol);
  try {
    host.call(words, receiver);
    return receiver.value;
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    const error = commandError(thrown.message);
    return raisesErrors ? raise(error) : error;
  }
}

function fromText(make: (text: string) => LuaTable): Native {
  return (args) =>
    args.length === 1 && typeof args[0] === 'string' ? make(args[0]) : errorTable(WRONG_ARGUMENTS);
}

function logText(args: Values): string {
  const { toText, touch, work } = engine();
  work(10_000);
  let text = '';
  for (let at = 0; at < args.length && text.length < MAX_LOG_TEXT; at++) {
    const piece = toText(args[at]);
    if (piece === undefined) continue;
    touch(piece);
    text += (at > 0 ? ' ' : '') + piece.slice(0, MAX_LOG_TEXT);
  }
  return Buffer.from(text.slice(0, MAX_LOG_TEXT), 'latin1').toString();
}

function sha1hex(text: string): string {
  const { SLICE, allocate, touch, work } = engine();
  allocate(256);
  touch(text);
  work(sha1Work(0));
  const hash = createHash('sha1');
  for (let at = 0; at < text.length; at += SLICE) {
    const slice = text.slice(at, at + SLICE);
    work(sha1Work(slice.length));
    hash.update(slice, 'latin1');
  }
  return hash.digest('hex');
}

function functionsOf(host: () => ScriptHost): Record<string, Native> {
  const { NO_VALUES, toNumber, toText, untilZero } = engine();
  const integerOf = (value: Value) => Math.trunc(toNumber(value) ?? 0);
  return {
    call: (args) => callCommand(host(), args, true),
    pcall: (args) => callCommand(host(), args, false),
    error_reply: fromText((text) =>
      errorTable(untilZero(text).slice(text.startsWith('-') ? 1 : 0)),
    ),
    status_reply: fromText((text) => tableWith('ok', text)),
    sha1hex: (args) => {
      if (args.length !== 1) raise('ERR wrong number of arguments');
      return sha1hex(toText(args[0]) ?? '');
    },
    setresp: (args) => {
      if (args.length !== 1) raise('ERR redis.setresp() requires one argument.');
      const protocol = integerOf(args[0]);
      if (protocol !== 2 && protocol !== 3) raise('ERR RESP version must be 2 or 3.');
      host().protocol = protocol;
      return NO_VALUES;
    },
    acl_check_cmd: (args) => {
      const words =
        args.length === 0 ? raise(NO_WORDS) : (wordsFromLua(args) ?? raise(WRONG_WORDS));
      return host().allows(words) ?? raise('ERR Invalid command passed to redis.acl_check_cmd()');
    },
    log: (args) => {
      if (args.length < 2) raise('ERR redis.log() requires two arguments or more.');
      if (toNumber(args[0]) === undefined)
        raise('ERR First argument must be a number (log level).');
      const level = integerOf(args[0]);
      if (!(level >= 0 && level <= 3)) raise('ERR Invalid debug level.');
      host().log(level, logText(args.slice(1)));
      return NO_VALUES;
    },
    // All effects of a script are replicated, whatever it asks for.
    replicate_commands: () => true,
    set_repl: (args) => {
      if (args.length !== 1) raise('ERR redis.set_repl() requires two arguments.');
      if ((integerOf(args[0]) & ~3) === 0) return NO_VALUES;
      raise('ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.');
    },
    // As in Redis when no debugger is attached.
    breakpoint: () => false,
    debug: () => NO_VALUES,
  };
}

function constants(version: string): Record<string, Value> {
  return {
    LOG_DEBUG: 0,
    LOG_VERBOSE: 1,
    LOG_NOTICE: 2,
    LOG_WARNING: 3,
    REPL_NONE: 0,
    REPL_AOF: 1,
    REPL_SLAVE: 2,
    REPL_REPLICA: 2,
    REPL_ALL: 3,
    REDIS_VERSION: version,
    REDIS_VERSION_NUM: version.split('.').reduce((number, part) => number * 256 + +part, 0),
  };
}
