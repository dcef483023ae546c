import { DleError } from '@dle/common';
import { compile } from './compiler/compile.js';
import type { Globals } from './compiler/emitter.js';
import { baseLibrary } from './library/base.js';
import { BIT_LIBRARY } from './library/bit.js';
import { COROUTINE_LIBRARY } from './library/coroutine.js';
import { environmentFunctions, SHARED_FUNCTIONS } from './library/environments.js';
import { JSON_LIBRARY } from './library/json.js';
import { MATH_LIBRARY, startRandom } from './library/math.js';
import { MSGPACK_LIBRARY } from './library/msgpack.js';
import { forgetRun } from './library/per-run.js';
import { STRING_LIBRARY } from './library/string.js';
import { STRUCT_LIBRARY } from './library/struct.js';
import { TABLE_LIBRARY } from './library/table.js';
import { closeBudget, openBudget, report, type Spend } from './runtime/budget.js';
import { DEFAULT_MAX_BYTES } from './runtime/memory.js';
import { calls, NATIVE_SITE } from './runtime/stack.js';
import { ids, type LuaFunction, LuaTable, type Native, type Value } from './runtime/values.js';

export interface LuaOptions {
  /** Further globals, or others in place of the standard ones. Their tables become read-only. */
  readonly globals?: Readonly<Record<string, Value | Native>> | undefined;
  /** The names of the globals that each run sets with `setInput`. */
  readonly inputs?: readonly string[] | undefined;
  /**
   * Called with `_G` and the name when a script reads a global that does not exist. It returns a
   * value, or fails.
   */
  readonly missingGlobal?: Native | undefined;
}

export interface Limits {
  readonly spend: Spend;
  /** Where `math.random` starts, until the script calls `math.randomseed`. Default 0. */
  readonly seed?: number;
  /**
   * If set, `math.random` takes its numbers from this function instead of using `seed`. They must
   * be in [0, 1).
   */
  readonly random?: (() => number) | undefined;
  /**
   * The memory that the run may keep, of which 70 % on the heap. Garbage does not count.
   * Default 640 MiB. A run also ends before the heap is full.
   */
  readonly maxBytes?: number;
}

/** Shared by all interpreters, because a string does not know its interpreter. */
const STRINGS = LuaTable.of(STRING_LIBRARY);
calls.stringMetatable = freeze(LuaTable.of({ __index: STRINGS }));

/** The ids of the objects of a run begin here, above those of the objects that all runs share. */
const FIRST_ID_OF_RUN = 2 ** 20;

let isRunning = false;

/** An interpreter. It has a set of read-only globals, and compiles scripts for them. */
export class Lua {
  readonly #globals: Globals;

  constructor({ globals, inputs = [], missingGlobal }: LuaOptions = {}) {
    const table = LuaTable.of({
      ...baseLibrary((source, name) => compile(source, name, this.#globals)),
      ...environmentFunctions(() => this.#globals.table),
      coroutine: LuaTable.of(COROUTINE_LIBRARY),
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
   * @throws what `task` or `spend` throws, or DleError `DLE_LIMIT` for too much memory
   */
  run<Result>(limits: Limits, task: () => Result): Result {
    if (isRunning) throw new DleError('DLE_INVALID_ARGUMENT', 'a script cannot start another run');
    isRunning = true;
    openBudget(limits.spend, limits.maxBytes ?? DEFAULT_MAX_BYTES);
    startRandom(limits.seed ?? 0, limits.random);
    const nextShared = ids.next;
    ids.next = FIRST_ID_OF_RUN;
    try {
      const result = task();
      report();
      return result;
    } catch (thrown) {
      // Until its stack is read, an error keeps the tables and functions of its frames alive.
      if (thrown instanceof Error) Reflect.get(thrown, 'stack');
      throw thrown;
    } finally {
      isRunning = false;
      closeBudget();
      forgetRun();
      startRandom(0);
      ids.next = nextShared;
      calls.frame = calls.coroutine = undefined;
      calls.site = NATIVE_SITE;
      calls.nested = calls.levels = 0;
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
   * @throws LuaError for a syntax error
   */
  compile(source: string, name: string): LuaFunction {
    const main = compile(source, name, this.#globals);
    SHARED_FUNCTIONS.add(main);
    return main;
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
