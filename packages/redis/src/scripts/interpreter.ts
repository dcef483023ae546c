import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Limits, Lua, LuaError, LuaFunction, LuaTable, Value } from '@dle/lua';
import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { errorMessage } from '../protocol/replies.js';
import { engine } from './engine.js';
import { replyFromLua, untilZero } from './from-lua.js';
import { redisGlobals, type ScriptHost } from './redis-library.js';
import { readShebang } from './shebang.js';

/** What one run of a script may allocate in all. Memory that it no longer uses counts too. */
const MAX_BYTES = 256 * 1024 * 1024;
/** Longer messages of errors are cut. */
const MAX_MESSAGE = 1024 * 1024;

/** A compiled script. It has no state. */
export interface Script {
  readonly sha: string;
  readonly main: LuaFunction;
  /** What its first line declares, if it has such a line. */
  readonly writes: boolean | undefined;
  /** About the memory that it takes. */
  readonly bytes: number;
}

export interface ScriptCall {
  readonly keys: Command;
  readonly args: Command;
  readonly host: ScriptHost;
  readonly keyspace: Keyspace;
  /** That of the client. */
  readonly protocol: Protocol;
}

let lua: Lua | undefined;
let runningHost: ScriptHost | undefined;

function interpreter(): Lua {
  lua ??= new (engine().Lua)(redisGlobals(() => runningHost!));
  return lua;
}

/** Passes the work of the engine on to the step, and limits its memory. */
class Meter implements Limits {
  readonly seed: number;
  bytes = 0;
  readonly #keyspace: Keyspace;

  constructor(keyspace: Keyspace, seed: number) {
    this.#keyspace = keyspace;
    this.seed = seed;
  }

  readonly spend = (work: number, bytes: number): void => {
    this.bytes += bytes;
    if (this.bytes > MAX_BYTES) {
      const message = `the script allocates more than ${MAX_BYTES} bytes, and has changed nothing: give each call less to do`;
      throw new DleError('DLE_LIMIT', message);
    }
    this.#keyspace.spend?.(work);
  };
}

/** Returns an error reply if the source is wrong. @throws DleError `DLE_LIMIT` */
export function compileScript(
  sha: string,
  source: Uint8Array,
  keyspace: Keyspace,
): Script | Uint8Array {
  const shebang = readShebang(latin1(source));
  if (shebang instanceof Uint8Array) return shebang;
  const lua = interpreter();
  const meter = new Meter(keyspace, 0);
  try {
    const main = lua.run(meter, () => lua.compile(shebang.body, '@user_script'));
    return { sha, main, writes: shebang.writes, bytes: meter.bytes };
  } catch (thrown) {
    if (!(thrown instanceof engine().LuaError)) throw thrown;
    const problem = `${thrown.value}`.slice(0, MAX_MESSAGE);
    return errorMessage(`ERR Error compiling script (new function): ${problem}`);
  }
}

/**
 * Runs a script, and returns its reply. After an error of Lua, the earlier writes stay.
 *
 * @throws DleError of the keyspace, or `DLE_LIMIT`
 */
export function runScript(script: Script, request: ScriptCall): Uint8Array {
  const { LuaError, NO_VALUES, call, first } = engine();
  const { host, keyspace } = request;
  const lua = interpreter();
  const seed = Math.floor((keyspace.random?.() ?? 0) * 2 ** 31);
  runningHost = host;
  try {
    return lua.run(new Meter(keyspace, seed), () => {
      lua.setInput('KEYS', listOf(request.keys));
      lua.setInput('ARGV', listOf(request.args));
      let result: Value;
      try {
        result = first(call(script.main, NO_VALUES));
      } catch (thrown) {
        if (!(thrown instanceof LuaError)) throw thrown;
        return failureReply(script, thrown);
      }
      return replyFromLua(result, request.protocol, host.protocol);
    });
  } finally {
    runningHost = undefined;
  }
}

function listOf(words: Command): LuaTable {
  const { LuaTable, allocate } = engine();
  const items: Value[] = [];
  for (const word of words) {
    allocate(64 + word.length);
    items.push(latin1(word));
  }
  return new LuaTable(items);
}

function failureReply({ sha }: Script, { value, source, line }: LuaError): Uint8Array {
  const { LuaTable, stringOf, toText } = engine();
  const message =
    value instanceof LuaTable
      ? (toText(value.get('err')) ?? 'ERR unknown error')
      : `ERR ${stringOf(value)}`;
  const [shown, place] = [message, source].map((text) => untilZero(text.slice(0, MAX_MESSAGE)));
  return errorMessage(`${shown} script: ${sha}, on ${place}:${line}.`);
}
