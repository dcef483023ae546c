import { DleError } from '@dle/common';
import { compile } from './compiler/compile.js';
import type { Globals } from './compiler/context.js';
import { baseLibrary } from './library/base.js';
import { BIT_LIBRARY } from './library/bit.js';
import { JSON_LIBRARY } from './library/json.js';
import { MATH_LIBRARY, seedRandom } from './library/math.js';
import { MSGPACK_LIBRARY } from './library/msgpack.js';
import { forgetRun } from './library/per-run.js';
import { STRING_LIBRARY } from './library/string.js';
import { STRUCT_LIBRARY } from './library/struct.js';
import { TABLE_LIBRARY } from './library/table.js';
import { closeBudget, openBudget, report, type Spend } from './runtime/budget.js';
import { calls } from './runtime/stack.js';
import { type LuaFunction, LuaTable, type Native, type Value } from './runtime/values.js';

export interface LuaOptions {
  /** Further globals, or others in place of the standard ones. Their tables become read-only. */
  readonly globals?: Readonly<Record<string, Value | Native>>;
  /** The names of the globals that each run sets with `setInput`. */
  readonly inputs?: readonly string[];
  /** Gives the value of a global that does not exist, or fails. It gets `_G` and the name. */
  readonly missingGlobal?: Native;
}

export interface Limits {
  readonly spend: Spend;
  /** Where `math.random` starts, until the script calls `math.randomseed`. Default 0. */
  readonly seed?: number;
}

/** Shared by all interpreters, because a string does not know its interpreter. */
const STRINGS = LuaTable.of(STRING_LIBRARY);
calls.stringMetatable = freeze(LuaTable.of({ __index: STRINGS }));

let isRunning = false;

/** An interpreter: read-only globals, for which it compiles scripts. */
export class Lua {
  readonly #globals: Globals;

  constructor({ globals, inputs = [], missingGlobal }: LuaOptions = {}) {
    const table = LuaTable.of({
      ...baseLibrary((source, name) => this.compile(source, name)),
      string: STRINGS,
      table: LuaTable.of(TABLE_LIBRARY),
      math: LuaTable.of(MATH_LIBRARY),
      bit: LuaTable.of(BIT_LIBRARY),
      cjson: LuaTable.of(JSON_LIBRARY),
      cmsgpack: LuaTable.of(MSGPACK_LIBRARY),
      struct: LuaTable.of(STRUCT_LIBRARY),
      ...globals,
    });
    table.set('_G', table);
    if (missingGlobal !== undefined) table.metatable = LuaTable.of({ __index: missingGlobal });
    this.#globals = { table: freeze(table), inputs };
  }

  /**
   * Runs `task`, which compiles scripts, calls them and converts their values, all on one budget.
   * Nothing of a run is left for the next one.
   *
   * @throws what `task` or `spend` throws
   */
  run<Result>({ spend, seed = 0 }: Limits, task: () => Result): Result {
    if (isRunning) throw new DleError('DLE_INVALID_ARGUMENT', 'a script cannot start another run');
    isRunning = true;
    openBudget(spend);
    seedRandom(seed);
    try {
      const result = task();
      report();
      return result;
    } finally {
      isRunning = false;
      closeBudget();
      forgetRun();
      calls.top = 0;
      calls.frames = 0;
      calls.tail = undefined;
      for (const name of this.#globals.inputs) this.#globals.table.set(name, undefined);
    }
  }

  /** Sets one of the `inputs` until the run ends. */
  setInput(name: string, value: Value): void {
    if (!isRunning || !this.#globals.inputs.includes(name)) {
      throw new DleError('DLE_INVALID_ARGUMENT', `set ${name} in a run, and list it in inputs`);
    }
    this.#globals.table.set(name, value);
  }

  /**
   * Compiles source whose characters are bytes. Any run can call the result. Messages show `name`
   * without its `@`.
   *
   * @throws LuaError for an error of syntax
   */
  compile(source: string, name: string): LuaFunction {
    return compile(source, name, this.#globals);
  }
}

function freeze(table: LuaTable): LuaTable {
  if (table.isReadOnly) return table;
  table.isReadOnly = true;
  for (const value of [...table.array, ...table.entries, table.metatable]) {
    if (value instanceof LuaTable) freeze(value);
  }
  return table;
}
