import { allocate, work } from './budget.js';
import type { Site } from './instruction.js';
import { calls, fail, LuaError, NATIVE_SITE } from './stack.js';
import {
  Frame,
  isList,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  nils,
  type Results,
  typeName,
  type Value,
  type Values,
} from './values.js';

/** The limit of Lua for calls that go through libraries, metamethods and coroutines. */
const MAX_NESTED = 200;
const NO_SLOTS = nils(0);

export function metatableOf(value: Value): LuaTable | undefined {
  if (value instanceof LuaTable) return value.metatable;
  return typeof value === 'string' ? calls.stringMetatable : undefined;
}

export function metamethod(value: Value, name: string): Value {
  return metatableOf(value)?.get(name);
}

export function failOnType(action: string, value: Value, site: Site, variable?: string): never {
  const what = `a ${typeName(value)} value`;
  fail(`attempt to ${action} ${variable === undefined ? what : `${variable} (${what})`}`, site);
}

/** Returns the metamethod `__call` of a value that is not a function. */
export function callHandler(callee: Value, site: Site): LuaFunction {
  const handler = metamethod(callee, '__call');
  return handler instanceof LuaFunction ? handler : failOnType('call', callee, site, site.right);
}

export function prepend(value: Value, values: Values): Values {
  allocate(32 + values.length * 8);
  return [value, ...values];
}

/** Calls a function, or a value with `__call`. */
export function call(callee: Value, args: Values, site: Site = NATIVE_SITE): Results {
  if (!(callee instanceof LuaFunction)) {
    return call(callHandler(callee, site), prepend(callee, args), site);
  }
  const { frame, site: outer } = calls;
  nest(site);
  const caller =
    site === NATIVE_SITE ? new Frame(undefined, NO_SLOTS, NO_VALUES, frame, outer) : frame;
  const { code } = callee;
  let results: Results;
  if (code === undefined) {
    work(30 + args.length * 8);
    calls.frame = caller;
    calls.site = site;
    results = callee.native!(args);
  } else {
    results = code.run(frameOf(callee, args, caller, site), code.start, undefined);
  }
  calls.frame = frame;
  calls.site = outer;
  calls.nested--;
  return results;
}

/** Counts a nested call that uses the stack of Node, and fails if there are too many. */
export function nest(site: Site): void {
  if (++calls.nested > MAX_NESTED) fail('C stack overflow', site);
}

/** Creates the frame for a call of a Lua function. */
export function frameOf(
  callee: LuaFunction,
  args: Values,
  caller: Frame | undefined,
  site: Site,
): Frame {
  const { slots: size, parameters, isVararg, cost } = callee.code!;
  work(cost);
  allocate(128 + (isVararg ? size + args.length : size) * 8);
  const slots = nils(size);
  const given = Math.min(parameters, args.length);
  for (let at = 0; at < given; at++) slots[at] = args[at];
  const varargs = !isVararg ? NO_VALUES : parameters === 0 ? args : args.slice(parameters);
  return new Frame(callee, slots, varargs, caller, site);
}

/**
 * Runs `task` as `pcall` does. Returns true and its results, or false and the value of a Lua error.
 */
export function protect(task: () => Results): Values {
  const { frame, site, nested, levels } = calls;
  try {
    const results = task();
    return isList(results) ? prepend(true, results) : [true, results];
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    // Unwinding takes time for each frame of JavaScript.
    work((calls.nested - nested + calls.levels - levels) * 1_000);
    return [false, error.value];
  } finally {
    calls.frame = frame;
    calls.site = site;
    calls.nested = nested;
    calls.levels = levels;
  }
}

/** Does the same as `pcall`. */
export function protectedCall(callee: Value, args: Values): Values {
  return protect(() => call(callee, args));
}
