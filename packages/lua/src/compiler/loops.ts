import { work } from '../runtime/budget.js';
import { call, failOnType, metamethod } from '../runtime/call.js';
import { NEXT, NEXT_INDEX } from '../runtime/iterators.js';
import { toNumber } from '../runtime/numbers.js';
import { fail } from '../runtime/stack.js';
import {
  BREAK,
  type Completion,
  type Frame,
  isList,
  isTrue,
  LuaFunction,
  LuaTable,
  type Value,
} from '../runtime/values.js';
import type { Branch, Loop } from '../syntax/tree.js';
import { compileList } from './calls.js';
import type { Context, Evaluate, Execute } from './context.js';
import { initialize } from './variables.js';

/** The work of a pass, beside that of its statements. */
const PASS_COST = 10;

/** Compiles `while` or `repeat`. */
export function compileWhile(context: Context, node: Branch, testsFirst: boolean): Execute {
  const before = context.cost;
  const condition = context.expression(node.condition);
  const body = context.block(node.block);
  const cost = context.cost - before + PASS_COST;
  return (frame) => {
    while (!testsFirst || isTrue(condition(frame))) {
      work(cost);
      const completion = body(frame);
      if (completion !== undefined) return leave(completion);
      if (!testsFirst && isTrue(condition(frame))) break;
    }
    return undefined;
  };
}

export function compileFor(context: Context, node: Loop): Execute {
  const site = context.site(node.line);
  const range = node.values.map((value) => context.expression(value));
  const [from, to, by] = range as [Evaluate, Evaluate, Evaluate];
  const store = initialize(node.variables[0]!);
  const before = context.cost;
  const body = context.block(node.block);
  const cost = context.cost - before + PASS_COST;
  const number = (value: Value, what: string) =>
    toNumber(value) ?? fail(`'for' ${what} must be a number`, site);
  return (frame) => {
    const a = from(frame);
    const b = to(frame);
    const c = by(frame);
    const start = number(a, 'initial value');
    const limit = number(b, 'limit');
    const step = number(c, 'step');
    // Lua steps back and forth before the first pass, which can round the start.
    for (let at = start - step + step; step > 0 ? at <= limit : limit <= at; at += step) {
      work(cost);
      store(frame, at);
      const completion = body(frame);
      if (completion !== undefined) return leave(completion);
    }
    return undefined;
  };
}

export function compileForIn(context: Context, node: Loop): Execute {
  const values = compileList(context, node.values);
  const stores = node.variables.map(initialize);
  context.enter();
  const site = context.site(node.line, "local '(for generator)'");
  const before = context.cost;
  const body = context.leave(context.block(node.block));
  const cost = context.cost - before + PASS_COST * (1 + stores.length);
  const [storeKey, storeValue] = [stores[0]!, stores[1]];
  const pass = (frame: Frame, key: Value, value: Value): Completion => {
    work(cost);
    storeKey(frame, key);
    storeValue?.(frame, value);
    return body(frame);
  };
  return (frame) => {
    const list = values(frame);
    const iterator = list[0];
    const state = list[1];
    let control = list[2];
    if (state instanceof LuaTable && stores.length <= 2) {
      if (iterator === NEXT_INDEX && control === 0) {
        for (let key = 1; ; key++) {
          const value = state.get(key);
          const completion = value === undefined ? BREAK : pass(frame, key, value);
          if (completion !== undefined) return leave(completion);
        }
      }
      if (iterator === NEXT && control === undefined) {
        for (let at = state.seek(0); at >= 0; at = state.seek(at + 1)) {
          const key = state.keyAt(at);
          const completion = pass(frame, key, state.valueAt(at));
          if (completion !== undefined) return leave(completion);
          // New keys have moved the positions.
          if (state.keyAt(at) !== key) at = Math.max(state.positionOf(key), -1);
        }
        return undefined;
      }
    }
    if (!(iterator instanceof LuaFunction) && metamethod(iterator, '__call') === undefined) {
      failOnType('call', iterator, site);
    }
    for (;;) {
      const results = call(iterator, [state, control], site);
      const found = isList(results) ? results : [results];
      control = found[0];
      if (control === undefined) return undefined;
      for (let at = 2; at < stores.length; at++) stores[at]!(frame, found[at]);
      const completion = pass(frame, control, found[1]);
      if (completion !== undefined) return leave(completion);
    }
  };
}

/** The completion of a loop whose body has ended with `completion`. */
function leave(completion: Completion): Completion {
  return completion === BREAK ? undefined : completion;
}
