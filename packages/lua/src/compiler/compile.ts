import { allocate } from '../runtime/budget.js';
import type { Chunk } from '../runtime/stack.js';
import { type Code, FIRST_LOCAL, type Frame, LuaFunction, type Value } from '../runtime/values.js';
import { parse } from '../syntax/parser.js';
import type { Block, Expression, FunctionBody, Variable } from '../syntax/tree.js';
import { Context, type Evaluate, type Execute, type Globals } from './context.js';
import { compileExpression } from './expressions.js';
import { compileBlock } from './statements.js';
import { initialize, isBoxed, slotOf, upvaluesOf } from './variables.js';

/** The work of a call, beside that of its statements. */
const CALL_COST = 40;
/** The longest piece of source that names a chunk in a message. */
const SHOWN_SOURCE = 43;

/**
 * Turns source into a tree of closures. The function has no state, so all runs can share it.
 *
 * @throws LuaError for an error of syntax
 */
export function compile(source: string, name: string, globals: Globals): LuaFunction {
  const chunk = { source: name, label: labelOf(name, SHOWN_SOURCE) };
  // Errors of syntax have room for 20 more characters.
  const body = parse(source, { source: name, label: labelOf(name, SHOWN_SOURCE + 20) });
  return new LuaFunction(undefined, compileFunction(chunk, globals, body));
}

function labelOf(name: string, room: number): string {
  const start = name.slice(0, 2 * room).split('\0', 1)[0]!;
  if (start.startsWith('=')) return start.slice(1, room + 17);
  if (start.startsWith('@')) {
    return name.length > room + 10 ? `...${name.slice(-room - 9)}` : start.slice(1);
  }
  const shown = start.split(/[\r\n]/, 1)[0]!.slice(0, room);
  return `[string "${shown}${shown.length < start.length ? '...' : ''}"]`;
}

function compileFunction(
  chunk: Chunk,
  globals: Globals,
  node: FunctionBody,
  outer?: Context,
): Code {
  const context = new FunctionContext(chunk, globals, node, outer);
  const block = context.block(node.block);
  const boxes = node.parameters
    .filter(isBoxed)
    .map((variable) => ({ slot: slotOf(variable), store: initialize(variable) }));
  const boxFirst: Execute = (frame) => {
    for (const { slot, store } of boxes) store(frame, frame[slot] as Value);
    return block(frame);
  };
  return {
    frameSize: FIRST_LOCAL + node.slots,
    parameters: node.parameters.length,
    isVararg: node.isVararg,
    cost: CALL_COST + node.slots + context.cost,
    body: boxes.length === 0 ? block : boxFirst,
  };
}

class FunctionContext extends Context {
  expression(node: Expression): Evaluate {
    this.enter();
    return this.leave(compileExpression(this, node));
  }

  block(block: Block): Execute {
    return compileBlock(this, block);
  }

  closure(body: FunctionBody, own?: Variable): Evaluate {
    const code = compileFunction(this.chunk, this.globals, body, this);
    // A slot of the frame, or the complement of the number of an upvalue.
    const sources = body.upvalues.map((variable) => {
      const upvalue = this.upvalues.indexOf(variable);
      return upvalue < 0 ? slotOf(variable) : ~upvalue;
    });
    const store = own && initialize(own);
    return (frame) => {
      allocate(64 + sources.length * 8);
      const upvalues: Frame = new Array(sources.length);
      const closure = new LuaFunction(undefined, code, upvalues);
      store?.(frame, closure);
      for (let at = 0; at < sources.length; at++) {
        const source = sources[at]!;
        upvalues[at] = source >= 0 ? frame[source] : upvaluesOf(frame)[~source];
      }
      return closure;
    };
  }
}
