import { type Chunk, LuaError, type Site } from '../runtime/stack.js';
import {
  type Completion,
  type Frame,
  LuaTable,
  type Results,
  type Value,
} from '../runtime/values.js';
import type { Block, Expression, FunctionBody, Variable } from '../syntax/tree.js';

export type Evaluate = (frame: Frame) => Value;
export type EvaluateAll = (frame: Frame) => Results;
export type Execute = (frame: Frame) => Completion;

export interface Globals {
  /** Read-only. */
  readonly table: LuaTable;
  /** The names whose values differ from run to run. */
  readonly inputs: readonly string[];
}

/** Closures call each other this deep at most. A chain such as `a + b + c` nests, too. */
const MAX_NESTING = 500;
/** The work to evaluate one node of the tree. */
const NODE_COST = 10;

/** What the parts of the compiler know about a function, and how they reach each other. */
export abstract class Context {
  readonly chunk: Chunk;
  readonly globals: Globals;
  readonly upvalues: readonly Variable[];
  /** The work of the nodes that have been compiled. */
  cost = 0;
  #nesting: number;
  readonly #outerNesting: number;
  #line = 1;

  constructor(chunk: Chunk, globals: Globals, body: FunctionBody, outer?: Context) {
    this.chunk = chunk;
    this.globals = globals;
    this.upvalues = body.upvalues;
    this.#outerNesting = outer === undefined ? 0 : outer.#nesting;
    this.#nesting = this.#outerNesting;
  }

  abstract expression(node: Expression): Evaluate;
  abstract block(block: Block): Execute;
  /** With `own`, the closure is stored in that variable before it captures it. */
  abstract closure(body: FunctionBody, own?: Variable): Evaluate;

  /** Begins a closure that calls others. */
  enter(): void {
    this.cost += NODE_COST;
    if (++this.#nesting <= MAX_NESTING) return;
    throw new LuaError(`${this.chunk.label}:${this.#line}: chunk has too many syntax levels`);
  }

  leave<Compiled>(compiled: Compiled): Compiled {
    this.#nesting--;
    return compiled;
  }

  site(line: number, left?: string, right?: string): Site {
    this.#line = line;
    return { chunk: this.chunk, line, frames: this.#nesting - this.#outerNesting + 2, left, right };
  }

  /** Returns the value of a literal, of a library or of one of its fields. Undefined otherwise. */
  known(node: Expression): Value {
    if (node.kind === 'constant') return node.value;
    if (node.kind === 'global') {
      return this.globals.inputs.includes(node.name)
        ? undefined
        : this.globals.table.get(node.name);
    }
    if (node.kind !== 'index' || node.object.kind !== 'global' || node.key.kind !== 'constant') {
      return undefined;
    }
    const library = this.known(node.object);
    const isFixed = library instanceof LuaTable && library !== this.globals.table;
    return isFixed ? library.get(node.key.value) : undefined;
  }
}

/** Names the variable that an operand comes from, for messages. */
export function describe(node: Expression): string | undefined {
  switch (node.kind) {
    case 'local':
    case 'upvalue':
      return `${node.kind} '${node.variable.name}'`;
    case 'global':
      return `global '${node.name}'`;
    case 'index': {
      const { key } = node;
      return `field '${key.kind === 'constant' && typeof key.value === 'string' ? key.value : '?'}'`;
    }
    case 'parentheses':
      return describe(node.inner);
    default:
      return undefined;
  }
}
