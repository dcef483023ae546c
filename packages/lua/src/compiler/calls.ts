import { work } from '../runtime/budget.js';
import { call, enter, frameOf } from '../runtime/call.js';
import { index } from '../runtime/operations.js';
import { calls } from '../runtime/stack.js';
import {
  FIRST_LOCAL,
  type Frame,
  FUNCTION_SLOT,
  first,
  isList,
  LuaFunction,
  NO_VALUES,
  type Results,
  TAIL_CALL,
  VARARGS_SLOT,
  type Value,
  type Values,
} from '../runtime/values.js';
import type { Call, Expression } from '../syntax/tree.js';
import {
  type Context,
  describe,
  type Evaluate,
  type EvaluateAll,
  type Execute,
} from './context.js';

/** The completion of `return nil`. */
export const ONE_NIL: Values = [undefined];

/** Whether the expression gives any number of values at the end of a list. */
export function isOpen(node: Expression | undefined): boolean {
  return node?.kind === 'call' || node?.kind === 'varargs';
}

/** Compiles a list of expressions. Each evaluation gives a new array. */
export function compileList(
  context: Context,
  nodes: readonly Expression[],
): (frame: Frame) => Value[] {
  context.enter();
  const last = nodes.at(-1);
  const closed = isOpen(last) ? nodes.slice(0, -1) : nodes;
  const head = listOf(closed.map((node) => context.expression(node)));
  if (closed === nodes) return context.leave(head);
  const rest = compileOpen(context, last!);
  return context.leave((frame) => withRest(head(frame), rest(frame)));
}

export function compileOpen(context: Context, node: Expression): EvaluateAll {
  if (node.kind !== 'call') return (frame) => frame[VARARGS_SLOT] as Values;
  context.enter();
  return context.leave(compileCall(context, node, false));
}

export function withRest(values: Value[], rest: Results): Value[] {
  if (!isList(rest)) {
    values.push(rest);
    return values;
  }
  work(rest.length * 8);
  for (let at = 0; at < rest.length; at++) values.push(rest[at]);
  return values;
}

function listOf(items: readonly Evaluate[]): (frame: Frame) => Value[] {
  const [a, b, c, d] = items as [Evaluate, Evaluate, Evaluate, Evaluate];
  switch (items.length) {
    case 0:
      return () => [];
    case 1:
      return (frame) => [a(frame)];
    case 2:
      return (frame) => [a(frame), b(frame)];
    case 3:
      return (frame) => [a(frame), b(frame), c(frame)];
    case 4:
      return (frame) => [a(frame), b(frame), c(frame), d(frame)];
    default:
      return (frame) => {
        const values: Value[] = new Array(items.length);
        for (let at = 0; at < items.length; at++) values[at] = items[at]!(frame);
        return values;
      };
  }
}

/** With `isSingle`, the call gives its first result only. */
export function compileCall(context: Context, node: Call, isSingle: boolean): EvaluateAll {
  if (node.method !== undefined) {
    const { object, find, args, site } = methodParts(context, node);
    return (frame) => {
      const self = object(frame);
      const results = call(find(self), withRest([self], args(frame)), site);
      return isSingle ? first(results) : results;
    };
  }
  const site = context.site(node.line, describe(node.callee));
  const callee = context.expression(node.callee);
  if (isOpen(node.args.at(-1))) {
    const args = compileList(context, node.args);
    return (frame) => {
      const results = call(callee(frame), args(frame), site);
      return isSingle ? first(results) : results;
    };
  }
  context.enter();
  const items = context.leave(node.args.map((arg) => context.expression(arg)));
  const args = listOf(items);
  return (frame) => {
    const found = callee(frame);
    const code = found instanceof LuaFunction ? found.code : undefined;
    let results: Results;
    if (code === undefined || code.isVararg || items.length > code.parameters) {
      results = call(found, args(frame), site);
    } else {
      // The arguments go straight into the variables of the function.
      const inner: Frame = new Array(code.frameSize);
      inner[FUNCTION_SLOT] = found;
      for (let at = 0; at < items.length; at++) inner[FIRST_LOCAL + at] = items[at]!(frame);
      results = enter(inner, site);
    }
    return isSingle ? first(results) : results;
  };
}

/** Compiles `return f()`, which needs no stack if `f` is a Lua function. */
export function compileTailCall(context: Context, node: Call): Execute {
  const parts = node.method === undefined ? undefined : methodParts(context, node);
  const site = parts?.site ?? context.site(node.line, describe(node.callee));
  const start = parts?.object ?? context.expression(node.callee);
  const args = parts?.args ?? compileList(context, node.args);
  return (frame) => {
    const self = start(frame);
    const callee = parts === undefined ? self : parts.find(self);
    const values = parts === undefined ? args(frame) : withRest([self], args(frame));
    if (!(callee instanceof LuaFunction) || callee.code === undefined) {
      return call(callee, values, site) ?? ONE_NIL;
    }
    calls.tail = frameOf(callee, values);
    return TAIL_CALL;
  };
}

function methodParts(context: Context, { callee, method, args, line }: Call) {
  const lookup = context.site(line, describe(callee));
  return {
    object: context.expression(callee),
    find: (self: Value) => index(self, method, lookup),
    args: args.length === 0 ? () => NO_VALUES as Value[] : compileList(context, args),
    site: context.site(line, `method '${method}'`),
  };
}
