import { LONG_STRING, work } from '../runtime/budget.js';
import { type Instruction, Op } from '../runtime/instruction.js';
import { type Code, LuaTable, type Value } from '../runtime/values.js';
import type { Binary, Call, Expression, Field, FunctionBody, Variable } from '../syntax/tree.js';
import { Emitter, type Label } from './emitter.js';

const ARITHMETIC: Readonly<Record<string, Op | undefined>> = {
  '+': Op.add,
  '-': Op.subtract,
  '*': Op.multiply,
  '/': Op.divide,
  '%': Op.modulo,
  '^': Op.power,
  '..': Op.concatenate,
};
const UNARY = { not: Op.not, '-': Op.negate, '#': Op.length } as const;
/** A table constructor stores this many items with one instruction. */
const ITEMS_AT_ONCE = 50;

/**
 * An expression whose left part is another expression, such as `a + b`, `f(x)` or `t[k]`. Such
 * expressions form chains.
 */
type Link = Binary | Call | Extract<Expression, { kind: 'index' }>;

/** The part of the compiler that compiles expressions. */
export abstract class ExpressionCompiler extends Emitter {
  protected abstract compileFunction(body: FunctionBody): Code;

  /** Compiles an expression, and returns an operand that has its value. It may reserve a slot. */
  protected operand(node: Expression): number {
    if (node.kind === 'constant') return this.constant(node.value);
    if (node.kind === 'local' && !isBoxed(node.variable)) return node.variable.slot;
    const slot = this.reserve();
    this.into(slot, node);
    return slot;
  }

  /**
   * Compiles an expression into a slot. Only the last instruction writes the slot, unless the
   * expression `isStepwise`.
   */
  protected into(slot: number, node: Expression): void {
    const { top } = this;
    if (this.#isLink(node)) this.#link(slot, node, this.#startOf(node));
    else this.#simple(slot, node);
    this.top = top;
  }

  /**
   * Compiles a list of expressions into `count` slots from `first` on. Missing values become nil.
   */
  protected intoAll(first: number, count: number, nodes: readonly Expression[]): void {
    for (const [at, node] of nodes.entries()) {
      if (at === nodes.length - 1 && isOpen(node)) {
        this.open(node, first + at, Math.max(count - at, 0));
        return;
      }
      this.into(at < count ? first + at : this.reserve(), node);
    }
    for (let at = nodes.length; at < count; at++) {
      this.emit(Op.move, first + at, this.constant(undefined));
    }
  }

  /** Compiles a call or `...`. All its values are available to the next instruction. */
  protected open(node: Expression, first = 0, count = 0, op: Op = Op.call): void {
    const { top } = this;
    if (node.kind === 'call') this.#call(op, first, count, node, this.#startOf(node));
    else this.emit(Op.varargs, first, 0, count);
    this.cost += count * 5;
    this.top = top;
  }

  /**
   * Compiles a list of expressions, and returns their operands. A call or `...` at the end gets no
   * operand: the next instruction takes all its values.
   */
  protected operands(nodes: readonly Expression[]): number[] {
    const last = nodes.at(-1);
    if (!isOpen(last)) return nodes.map((node) => this.operand(node));
    const list = nodes.slice(0, -1).map((node) => this.operand(node));
    this.open(last!);
    return list;
  }

  /** Emits a jump to `label` that is taken if the truth of the expression equals `outcome`. */
  protected branch(node: Expression, outcome: boolean, label: Label): void {
    const { top } = this;
    if (node.kind === 'not') {
      this.branch(node.operand, !outcome, label);
    } else if (node.kind === 'parentheses') {
      this.branch(node.inner, outcome, label);
    } else if (node.kind !== 'binary' || ARITHMETIC[node.operator] !== undefined) {
      this.jump(this.emit(Op.test, +outcome, this.operand(node)), label);
    } else if (node.operator === 'and' || node.operator === 'or') {
      const decisive = node.operator === 'or';
      const after: Label = { at: 0 };
      const terms: Expression[] = [];
      let rest = node.left;
      for (; rest.kind === 'binary' && rest.operator === node.operator; rest = rest.left) {
        terms.push(rest.right);
      }
      terms.push(rest);
      for (const term of terms.reverse()) {
        this.branch(term, decisive, decisive === outcome ? label : after);
      }
      this.branch(node.right, outcome, label);
      this.place(after);
    } else {
      this.#compare(node, this.#startOf(node), outcome, label);
    }
    this.top = top;
  }

  protected closure(slot: number, body: FunctionBody): void {
    const instruction = this.emit(
      Op.closure,
      slot,
      this.inner.push(this.compileFunction(body)) - 1,
    );
    const sources = body.upvalues.map((variable) => {
      const upvalue = this.body.upvalues.indexOf(variable);
      return upvalue < 0 ? variable.slot : ~upvalue;
    });
    this.withList(instruction, sources);
  }

  /** Emits `object[key] = value`. */
  protected setIndex(object: number, key: Expression | number, value: () => number): Instruction {
    if (typeof key !== 'number' && isName(key)) {
      return this.withName(this.emit(Op.setField, object, 0, value()), key.value);
    }
    const operand = typeof key === 'number' ? key : this.operand(key);
    return this.emit(Op.setIndex, object, operand, value());
  }

  #isLink(node: Expression): node is Link {
    if (node.kind === 'index') return this.#known(node) === undefined;
    return node.kind === 'binary' || node.kind === 'call';
  }

  /**
   * Compiles the left part of a link, and returns its operand. It uses a loop instead of recursion,
   * because a chain can have any length.
   */
  #startOf(link: Link): number {
    const chain: Link[] = [];
    let node = beginningOf(link);
    for (; this.#isLink(node); node = beginningOf(node)) chain.push(node);
    if (chain.length === 0) return this.operand(node);
    const slot = this.reserve();
    let operand = this.operand(node);
    for (const inner of chain.reverse()) {
      this.#link(slot, inner, operand);
      this.top = slot + 1;
      operand = slot;
    }
    return slot;
  }

  #link(slot: number, node: Link, start: number): void {
    if (node.kind === 'call') {
      this.#call(Op.call, slot, 1, node, start);
      return;
    }
    if (node.kind === 'index') {
      const instruction = isName(node.key)
        ? this.withName(this.emit(Op.getField, slot, start), node.key.value)
        : this.emit(Op.getIndex, slot, start, this.#second(node.object, start, node.key));
      locate(instruction, node.line, describe(node.object));
      return;
    }
    const op = ARITHMETIC[node.operator];
    const end: Label = { at: 0 };
    if (op !== undefined) {
      const right =
        op === Op.concatenate
          ? this.operand(node.right)
          : this.#second(node.left, start, node.right);
      locate(
        this.emit(op, slot, start, right),
        node.line,
        describe(node.left),
        describe(node.right),
      );
    } else if (node.operator === 'and' || node.operator === 'or') {
      if (slot !== start) this.emit(Op.move, slot, start);
      this.jump(this.emit(Op.test, +(node.operator === 'or'), slot), end);
      this.into(slot, node.right);
    } else {
      const holds: Label = { at: 0 };
      this.#compare(node, start, true, holds);
      this.emit(Op.move, slot, this.constant(false));
      this.jump(this.emit(Op.jump), end);
      this.place(holds);
      this.emit(Op.move, slot, this.constant(true));
    }
    this.place(end);
  }

  /**
   * Compiles the second operand of an operator. If the first one is a local variable, Lua reads it
   * only afterwards, so a call in the second one may have changed it.
   */
  #second(first: Expression, operand: number, node: Expression): number {
    const second = this.operand(node);
    const mayChange = first.kind === 'local' && isBoxed(first.variable);
    if (mayChange && node.kind !== 'constant' && node.kind !== 'local') this.into(operand, first);
    return second;
  }

  #compare(node: Binary, left: number, outcome: boolean, label: Label): void {
    const { operator } = node;
    const right = this.#second(node.left, left, node.right);
    let instruction: Instruction;
    if (operator === '==' || operator === '~=') {
      const isShort =
        node.right.kind === 'constant' &&
        (typeof node.right.value !== 'string' || isName(node.right));
      const wanted = +(outcome === (operator === '=='));
      instruction = this.emit(isShort ? Op.same : Op.equal, wanted, left, right);
    } else {
      const op = operator.length === 1 ? Op.less : Op.atMost;
      const [b, c] = operator[0] === '<' ? [left, right] : [right, left];
      instruction = this.emit(op, +outcome, b, c);
    }
    this.jump(locate(instruction, node.line), label);
  }

  #call(op: Op, first: number, count: number, node: Call, start: number): void {
    const { method, line } = node;
    let callee = start;
    let name = describe(node.callee);
    if (method !== undefined) {
      callee = this.reserve();
      locate(this.withName(this.emit(Op.getField, callee, start), method), line, name);
      name = `method '${method}'`;
    }
    const list = this.operands(node.args);
    if (method !== undefined) list.unshift(start);
    const instruction = locate(this.emit(op, first, callee, count), line, name, name);
    this.withList(instruction, list, isOpen(node.args.at(-1)));
  }

  #simple(slot: number, node: Expression): void {
    switch (node.kind) {
      case 'constant':
        this.emit(Op.move, slot, this.constant(node.value));
        break;
      case 'local':
        this.emit(isBoxed(node.variable) ? Op.getBox : Op.move, slot, node.variable.slot);
        break;
      case 'upvalue': {
        const op = isBoxed(node.variable) ? Op.getUpvalueBox : Op.getUpvalue;
        this.emit(op, slot, this.body.upvalues.indexOf(node.variable));
        break;
      }
      case 'global':
        this.#global(slot, node.name, 0, this.#known(node), node.line);
        break;
      case 'index':
        if (node.object.kind === 'global' && node.key.kind === 'constant') {
          const field = this.constant(node.key.value);
          this.#global(slot, node.object.name, field, this.#known(node), node.line);
        }
        break;
      case 'varargs':
        this.open(node, slot, 1);
        break;
      case 'arg':
        this.emit(Op.argTable, slot);
        break;
      case 'parentheses':
        this.into(slot, node.inner);
        break;
      case 'function':
        this.closure(slot, node.body);
        break;
      case 'table':
        this.#table(slot, node.fields);
        break;
      case 'not':
      case '-':
      case '#': {
        const instruction = this.emit(UNARY[node.kind], slot, this.operand(node.operand));
        locate(instruction, node.line, describe(node.operand));
      }
    }
  }

  #global(slot: number, name: string, field: number, known: Value, line: number): void {
    const op = known === undefined ? Op.getGlobal : Op.getKnown;
    const instruction = this.emit(op, slot, field, this.constant(known));
    locate(this.withName(instruction, name), line, field < 0 ? `global '${name}'` : undefined);
  }

  /**
   * Returns the value of an expression that is known at compile time: a library, or one of its
   * fields. Otherwise returns undefined.
   */
  #known(node: Expression): Value {
    const { table, inputs } = this.globals;
    if (node.kind === 'global')
      return inputs.includes(node.name) ? undefined : table.get(node.name);
    if (node.kind !== 'index' || node.object.kind !== 'global' || node.key.kind !== 'constant') {
      return undefined;
    }
    const library = this.#known(node.object);
    return library instanceof LuaTable && library !== table
      ? library.get(node.key.value)
      : undefined;
  }

  #table(slot: number, fields: readonly Field[]): void {
    work(fields.length * 20);
    const last = fields.at(-1);
    const hasRest = last !== undefined && last.key === undefined && isOpen(last.value);
    const items = fields.reduce((count, { key }) => count + +(key === undefined), 0);
    this.emit(Op.newTable, slot, roomFor(items - +hasRest), roomFor(fields.length - items));
    const { top } = this;
    let stored = 0;
    let list: number[] = [];
    const flush = (isOpen: boolean) => {
      this.withList(this.emit(Op.setList, slot, stored), list, isOpen);
      stored += list.length;
      list = [];
      this.top = top;
    };
    for (const field of fields) {
      if (list.length === ITEMS_AT_ONCE) flush(false);
      if (field.key !== undefined) {
        const before = this.top;
        locate(
          this.setIndex(slot, field.key, () => this.operand(field.value)),
          field.line,
        );
        this.top = before;
      } else if (hasRest && field === last) {
        this.open(field.value);
      } else {
        list.push(this.operand(field.value));
      }
    }
    if (hasRest || list.length > 0) flush(hasRest);
  }
}

/**
 * Whether a variable lives in a box that its closures share. Closures simply copy the value of a
 * variable that never changes.
 */
export function isBoxed({ isCaptured, isAssigned }: Variable): boolean {
  return isCaptured && isAssigned;
}

/** Whether the expression gives any number of values at the end of a list. */
export function isOpen(node: Expression | undefined): boolean {
  return node?.kind === 'call' || node?.kind === 'varargs';
}

/** Whether the expression writes its slot before it has read all variables. */
export function isStepwise(node: Expression): boolean {
  if (node.kind === 'binary') return node.operator === 'and' || node.operator === 'or';
  return node.kind === 'table' || node.kind === 'parentheses';
}

function isName(node: Expression): node is { kind: 'constant'; value: string } {
  if (node.kind !== 'constant') return false;
  return typeof node.value === 'string' && node.value.length < LONG_STRING;
}

function beginningOf(link: Link): Expression {
  if (link.kind === 'binary') return link.left;
  return link.kind === 'call' ? link.callee : link.object;
}

/**
 * Returns the capacity that Lua gives a table constructor: the count, rounded up to four
 * significant bits.
 */
function roomFor(count: number): number {
  let bits = 0;
  let rest = count;
  for (; rest >= 16; bits++) rest = (rest + 1) >> 1;
  return rest << bits;
}

/** Stores the line of an instruction and the names of its operands, for error messages. */
export function locate(at: Instruction, line: number, left?: string, right?: string): Instruction {
  at.line = line;
  at.left = left;
  at.right = right;
  return at;
}

/** Names the variable that an operand comes from. */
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
