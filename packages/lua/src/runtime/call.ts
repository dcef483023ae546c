import { allocate, work } from './budget.js';
import { ascend, calls, descend, fail, LuaError, NATIVE_SITE, type Site } from './stack.js';
import {
  FIRST_LOCAL,
  type Frame,
  FUNCTION_SLOT,
  isList,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  type Results,
  TAIL_CALL,
  typeName,
  VARARGS_SLOT,
  type Value,
  type Values,
} from './values.js';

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

/** Calls a function, or a value with `__call`. */
export function call(callee: Value, args: Values, site: Site = NATIVE_SITE): Results {
  if (!(callee instanceof LuaFunction)) {
    const handler = metamethod(callee, '__call');
    if (!(handler instanceof LuaFunction)) failOnType('call', callee, site, site.left);
    return call(handler, [callee, ...args], site);
  }
  const { native } = callee;
  if (native === undefined) return enter(frameOf(callee, args), site);
  work(30 + args.length * 8);
  descend(site.frames, site);
  calls.sites[++calls.top] = site;
  const results = native(args);
  calls.top--;
  ascend(site.frames);
  return results;
}

/** Prepares the call of a function that has code. */
export function frameOf(callee: LuaFunction, args: Values): Frame {
  const { frameSize, parameters, isVararg } = callee.code!;
  const frame: Frame = new Array(frameSize);
  frame[FUNCTION_SLOT] = callee;
  const given = Math.min(parameters, args.length);
  for (let at = 0; at < given; at++) frame[FIRST_LOCAL + at] = args[at];
  if (isVararg) {
    allocate(args.length * 8);
    frame[VARARGS_SLOT] = parameters === 0 ? args : args.slice(parameters);
  }
  return frame;
}

/** Runs a prepared call, and the tail calls that follow it. */
export function enter(prepared: Frame, site: Site): Results {
  descend(site.frames, site);
  calls.sites[++calls.top] = site;
  for (let frame = prepared; ; frame = calls.tail!) {
    const code = (frame[FUNCTION_SLOT] as LuaFunction).code!;
    work(code.cost);
    const completion = code.body(frame);
    if (completion !== TAIL_CALL) {
      calls.top--;
      ascend(site.frames);
      return completion === undefined ? NO_VALUES : (completion as Results);
    }
    calls.sites[calls.top] = NATIVE_SITE;
  }
}

/** Returns true and the results, or false and the value of a Lua error, as `pcall` does. */
export function protectedCall(callee: Value, args: Values): Values {
  const { top, frames } = calls;
  try {
    const results = call(callee, args);
    if (!isList(results)) return [true, results];
    work(results.length * 8);
    return [true, ...results];
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    // Unwinding takes time for each frame.
    work((calls.frames - frames) * 300);
    calls.top = top;
    calls.frames = frames;
    return [false, error.value];
  }
}
