import { latin1 } from '@dle/common/internal';
import type { Limits, Lua, LuaError, LuaFunction, LuaTable, Value } from '@dle/lua';
import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { Refusal, refusal } from '../protocol/errors.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { VERSION } from '../protocol/redis-version.js';
import { engine } from './engine.js';
import { giveResult } from './from-lua.js';
import { redisGlobals, type ScriptHost } from './redis-library.js';
import { readShebang } from './shebang.js';

/** Longer error messages are truncated. */
const MAX_MESSAGE = 1024 * 1024;

/** A compiled script. It has no state. */
export interface Script {
  readonly sha: string;
  readonly main: LuaFunction;
  /**
   * The `Keyspace.redisVersion` for which the script was compiled. It can run only with that
   * version.
   */
  readonly redisVersion: string | undefined;
  /** Whether the `#!lua` line of the script allows writes. Undefined if it has no such line. */
  readonly writes: boolean | undefined;
  /** The approximate memory of the compiled script. */
  readonly bytes: number;
}

export interface ScriptCall {
  readonly keys: Command;
  readonly args: Command;
  readonly host: ScriptHost;
  readonly keyspace: Keyspace;
  /** Receives the reply for the client. */
  readonly to: Receiver;
}

/** What the engine needs of a keyspace, apart from the commands of a script. */
type Setting = Pick<Keyspace, 'redisVersion' | 'spend'>;

/**
 * One interpreter for each reported version of Redis, because that version is compiled into
 * scripts.
 */
const interpreters = new Map<string, Lua>();
let runningHost: ScriptHost | undefined;

function interpreterFor({ redisVersion = VERSION }: Setting): Lua {
  let lua = interpreters.get(redisVersion);
  if (lua === undefined) {
    lua = new (engine().Lua)(redisGlobals(() => runningHost!, redisVersion));
    interpreters.set(redisVersion, lua);
  }
  return lua;
}

/**
 * Counts the work of the engine against the limits of the step, and gives the script the step's
 * random numbers.
 */
class Meter implements Limits {
  readonly random: (() => number) | undefined;
  bytes = 0;
  readonly #keyspace: Setting;

  constructor(keyspace: Setting, random?: () => number) {
    this.#keyspace = keyspace;
    this.random = random;
  }

  readonly spend = (work: number, bytes: number): void => {
    this.bytes += bytes;
    this.#keyspace.spend(work);
  };
}

/** @throws Refusal if the source does not compile, or DleError `DLE_LIMIT` */
export function compileScript(sha: string, source: Uint8Array, keyspace: Setting): Script {
  const shebang = readShebang(latin1(source));
  const lua = interpreterFor(keyspace);
  const meter = new Meter(keyspace);
  try {
    const main = lua.run(meter, () => lua.compile(shebang.body, '@user_script'));
    const { redisVersion } = keyspace;
    return { sha, main, redisVersion, writes: shebang.writes, bytes: meter.bytes };
  } catch (thrown) {
    if (!(thrown instanceof engine().LuaError)) throw thrown;
    const problem = `${thrown.value}`.slice(0, MAX_MESSAGE);
    throw refusal(`Error compiling script (new function): ${problem}`);
  }
}

/**
 * Runs a script, and writes its reply. After a Lua error, the earlier writes of the script stay.
 *
 * @throws Refusal if the script fails, or DleError of the keyspace, or `DLE_LIMIT`
 */
export function runScript(script: Script, request: ScriptCall): Replied {
  const { LuaError, NO_VALUES, call, first } = engine();
  const { host, keyspace } = request;
  const lua = interpreterFor(keyspace);
  runningHost = host;
  try {
    const random = keyspace.hasRandom ? () => keyspace.random() : undefined;
    return lua.run(new Meter(keyspace, random), () => {
      lua.setInput('KEYS', listOf(request.keys));
      lua.setInput('ARGV', listOf(request.args));
      let result: Value;
      try {
        result = first(call(script.main, NO_VALUES));
      } catch (thrown) {
        if (!(thrown instanceof LuaError)) throw thrown;
        throw refusalOf(script, thrown);
      }
      return giveResult(request.to, result, host.protocol);
    });
  } finally {
    runningHost = undefined;
  }
}

function listOf(words: Command): LuaTable {
  const { LuaTable, allocate } = engine();
  const table = LuaTable.forList(words.length);
  for (let at = 0; at < words.length; at++) {
    allocate(64 + words[at]!.length);
    table.array[at] = latin1(words[at]!);
  }
  return table;
}

function refusalOf({ sha }: Script, { value, source, line }: LuaError): Refusal {
  const { LuaTable, stringOf, toText, untilZero } = engine();
  const cut = (text: string) => untilZero(text.slice(0, MAX_MESSAGE));
  const shown =
    value instanceof LuaTable
      ? cut(toText(value.get('err')) ?? 'ERR unknown error')
      : `ERR ${cut(`${stringOf(value)}`)}`;
  return new Refusal(`${shown} script: ${sha}, on ${cut(source)}:${line}.`);
}
