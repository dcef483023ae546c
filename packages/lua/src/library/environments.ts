import { badArgument, intAt, tableAt } from '../runtime/arguments.js';
import { allocate } from '../runtime/budget.js';
import { callAt, fail } from '../runtime/stack.js';
import {
  LuaFunction,
  type LuaTable,
  type Native,
  NO_VALUES,
  type Values,
} from '../runtime/values.js';
import { perRun } from './per-run.js';

/** What `setfenv(0, table)` has set, for the chunks that the script loads. */
export const chunkEnvironment: () => { table?: LuaTable } = perRun(() => ({}));

/**
 * The functions that `Lua.compile` has returned. Later runs call them too, so `setfenv` on them is
 * undone after a run.
 */
export const SHARED_FUNCTIONS: WeakSet<LuaFunction> = new WeakSet();
const changedShared = perRun(
  () => new Set<LuaFunction>(),
  (functions) => {
    for (const changed of functions) changed.environment = changed.code!.globals;
  },
);

/**
 * Returns the function that the first argument of `getfenv` or `setfenv` names. Undefined for a
 * library function.
 */
function targetOf(args: Values, absent?: number): LuaFunction | undefined {
  if (args[0] instanceof LuaFunction) return args[0].code && args[0];
  const level = intAt(args, 0, absent);
  if (level < 0) badArgument(0, 'level must be non-negative');
  if (level === 0) return undefined;
  const { callee, site } = callAt(level) ?? badArgument(0, 'invalid level');
  if (site === undefined) fail(`no function environment for tail call at level ${level}`);
  return callee;
}

/** Returns the functions `getfenv` and `setfenv`. */
export function environmentFunctions(globals: () => LuaTable): Record<string, Native> {
  return {
    getfenv: (args) => targetOf(args, 1)?.environment ?? chunkEnvironment().table ?? globals(),
    setfenv: (args) => {
      const table = tableAt(args, 1);
      const target = targetOf(args);
      if (target === undefined) {
        if (args[0] instanceof LuaFunction || intAt(args, 0) !== 0) {
          fail("'setfenv' cannot change environment of given object");
        }
        chunkEnvironment().table = table;
        return NO_VALUES;
      }
      allocate(32);
      if (SHARED_FUNCTIONS.has(target)) changedShared().add(target);
      target.environment = table;
      return target;
    },
  };
}
