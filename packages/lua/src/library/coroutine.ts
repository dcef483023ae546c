import { badArgument } from '../runtime/arguments.js';
import { allocate, joinStrings } from '../runtime/budget.js';
import { frameOf, nest, protect } from '../runtime/call.js';
import type { Instruction } from '../runtime/instruction.js';
import { execute, store, YIELD } from '../runtime/machine.js';
import { toText } from '../runtime/numbers.js';
import { calls, currentSite, LuaError, NATIVE_SITE, where } from '../runtime/stack.js';
import {
  Coroutine,
  LuaFunction,
  type Native,
  type Results,
  type Values,
} from '../runtime/values.js';

function create(args: Values): Coroutine {
  const body = args[0];
  if (!(body instanceof LuaFunction) || body.code === undefined) {
    badArgument(0, 'Lua function expected');
  }
  allocate(256);
  return new Coroutine(body);
}

function coroutineAt(args: Values): Coroutine {
  return args[0] instanceof Coroutine ? args[0] : badArgument(0, 'coroutine expected');
}

/** Returns true and what the coroutine yields or returns, or false and its error. */
function resume(coroutine: Coroutine, args: Values): Values {
  if (coroutine.status !== 'suspended') {
    return [false, `cannot resume ${coroutine.status} coroutine`];
  }
  const outer = calls.coroutine;
  if (outer !== undefined) outer.status = 'normal';
  coroutine.status = 'running';
  calls.coroutine = coroutine;
  const outcome = protect(() => {
    nest(NATIVE_SITE);
    coroutine.nested = calls.nested;
    const results = proceed(coroutine, args);
    return results === YIELD ? coroutine.pause!.values : results;
  });
  coroutine.status = coroutine.pause === undefined ? 'dead' : 'suspended';
  if (outer !== undefined) outer.status = 'running';
  calls.coroutine = outer;
  return outcome;
}

function proceed(coroutine: Coroutine, args: Values): Results {
  const { body, pause } = coroutine;
  if (pause === undefined) {
    return execute(frameOf(body, args, undefined, NATIVE_SITE), body.code!.start, undefined);
  }
  coroutine.pause = undefined;
  store(pause.frame.slots, pause.at, args);
  return execute(pause.frame, pause.at.next, args);
}

/**
 * Implements `coroutine.yield`. As in Lua 5.1, it cannot yield across `pcall` or `sort`, whose
 * frames are on the stack of Node.
 */
function pause(values: Values): Results {
  const { coroutine, frame, site, nested } = calls;
  if (coroutine?.nested !== nested) {
    throw new LuaError('attempt to yield across metamethod/C-call boundary');
  }
  allocate(64);
  coroutine.pause = { frame: frame!, at: site as Instruction, values };
  return YIELD;
}

function wrap(args: Values): LuaFunction {
  const coroutine = create(args);
  return new LuaFunction((values) => {
    const outcome = resume(coroutine, values);
    if (outcome[0] === true) return outcome.slice(1);
    const text = toText(outcome[1]);
    throw new LuaError(text === undefined ? outcome[1] : joinStrings(where(currentSite()), text));
  });
}

export const COROUTINE_LIBRARY: Record<string, Native> = {
  create,
  resume: (args) => resume(coroutineAt(args), args.slice(1)),
  running: () => calls.coroutine,
  status: (args) => coroutineAt(args).status,
  wrap,
  yield: pause,
};
