import { allocate } from '../runtime/budget.js';
import {
  Box,
  FIRST_LOCAL,
  type Frame,
  FUNCTION_SLOT,
  type LuaFunction,
  type Value,
} from '../runtime/values.js';
import type { Variable } from '../syntax/tree.js';
import type { Context, Evaluate } from './context.js';

export type Store = (frame: Frame, value: Value) => void;

/** Closures copy the value of a variable that never changes. They share the others in a box. */
export function isBoxed({ isCaptured, isAssigned }: Variable): boolean {
  return isCaptured && isAssigned;
}

export function slotOf(variable: Variable): number {
  return FIRST_LOCAL + variable.slot;
}

export function upvaluesOf(frame: Frame): Readonly<Frame> {
  return (frame[FUNCTION_SLOT] as LuaFunction).upvalues;
}

export function readVariable(context: Context, variable: Variable): Evaluate {
  const slot = slotOf(variable);
  const upvalue = context.upvalues.indexOf(variable);
  if (isBoxed(variable)) {
    if (upvalue < 0) return (frame) => (frame[slot] as Box).value;
    return (frame) => (upvaluesOf(frame)[upvalue] as Box).value;
  }
  if (upvalue < 0) return (frame) => frame[slot] as Value;
  return (frame) => upvaluesOf(frame)[upvalue] as Value;
}

export function writeVariable(context: Context, variable: Variable): Store {
  const slot = slotOf(variable);
  const upvalue = context.upvalues.indexOf(variable);
  if (!isBoxed(variable)) return initialize(variable);
  return (frame, value) => {
    ((upvalue < 0 ? frame[slot] : upvaluesOf(frame)[upvalue]) as Box).value = value;
  };
}

/** Gives a variable its first value. Each pass of a loop has its own variables. */
export function initialize(variable: Variable): Store {
  const slot = slotOf(variable);
  if (!isBoxed(variable)) {
    return (frame, value) => {
      frame[slot] = value;
    };
  }
  return (frame, value) => {
    allocate(32);
    frame[slot] = new Box(value);
  };
}
