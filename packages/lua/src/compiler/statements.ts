import { Op } from '../runtime/instruction.js';
import type { Code } from '../runtime/values.js';
import type {
  Assignment,
  Block,
  Branch,
  Expression,
  FunctionBody,
  Loop,
  Statement,
  Target,
  Variable,
} from '../syntax/tree.js';
import type { Label } from './emitter.js';
import {
  describe,
  ExpressionCompiler,
  isBoxed,
  isOpen,
  isStepwise,
  locate,
} from './expressions.js';

/** Turns the tree of one function into instructions. */
export class FunctionCompiler extends ExpressionCompiler {
  /** The end of the innermost loop. */
  #exit: Label = { at: 0 };

  compile(): Code {
    this.#box(this.body.parameters);
    this.#block(this.body.block);
    return this.finish();
  }

  protected compileFunction(body: FunctionBody): Code {
    return new FunctionCompiler(this.chunk, this.globals, body).compile();
  }

  #block(block: Block): void {
    const { top } = this;
    for (const statement of block) {
      this.#statement(statement);
      this.top = top;
    }
  }

  #statement(node: Statement): void {
    switch (node.kind) {
      case 'call':
        this.open(node);
        break;
      case 'declare':
        this.intoAll(node.variables[0]!.slot, node.variables.length, node.values);
        this.#box(node.variables);
        break;
      case 'declareFunction':
        this.#declareFunction(node.variable, node.body);
        break;
      case 'assign':
        this.#assignment(node);
        break;
      case 'do':
        this.#block(node.block);
        break;
      case 'if':
        this.#if(node.branches, node.otherwise);
        break;
      case 'return':
        this.#return(node.values);
        break;
      case 'break':
        this.jump(this.emit(Op.jump), this.#exit);
        break;
      default: {
        const outer = this.#exit;
        this.#exit = { at: 0 };
        if ('condition' in node) this.#while(node, node.kind === 'while');
        else if (node.kind === 'for') this.#for(node);
        else this.#forIn(node);
        this.place(this.#exit);
        this.#exit = outer;
      }
    }
  }

  /**
   * Moves the initial values of shared variables into boxes. Each pass of a loop gets new boxes.
   */
  #box(variables: readonly Variable[]): void {
    for (const { slot } of variables.filter(isBoxed)) this.emit(Op.newBox, slot, slot);
  }

  #declareFunction(variable: Variable, body: FunctionBody): void {
    if (!isBoxed(variable)) {
      this.closure(variable.slot, body);
      return;
    }
    this.emit(Op.newBox, variable.slot, this.constant(undefined));
    this.emit(Op.setBox, variable.slot, this.operand({ kind: 'function', body }));
  }

  #if(branches: readonly Branch[], otherwise: Block): void {
    const end: Label = { at: 0 };
    for (const { condition, block } of branches) {
      const next: Label = { at: 0 };
      this.branch(condition, false, next);
      this.#block(block);
      this.jump(this.emit(Op.jump), end);
      this.place(next);
    }
    this.#block(otherwise);
    this.place(end);
  }

  #return(values: readonly Expression[]): void {
    const isTail = values.length === 1 && values[0]!.kind === 'call';
    if (isTail) this.open(values[0]!, 0, 0, Op.tailCall);
    const list = isTail ? [] : this.operands(values);
    this.withList(this.emit(Op.return), list, isOpen(values.at(-1)));
  }

  #while({ condition, block }: Branch, testsFirst: boolean): void {
    const { cost } = this;
    const start = this.place();
    if (testsFirst) this.branch(condition, false, this.#exit);
    this.#block(block);
    if (!testsFirst) this.branch(condition, true, this.#exit);
    this.jump(this.emit(Op.loop, 0, 0, this.cost - cost + 10), start);
  }

  #for(node: Loop): void {
    const state = this.reserve(3);
    for (const [at, value] of node.values.entries()) this.into(state + at, value);
    locate(this.emit(Op.forStart, state), node.line);
    const { cost } = this;
    const pass = this.#pass(node);
    this.jump(this.emit(Op.forStep, state, node.variables[0]!.slot, this.cost - cost), pass);
  }

  #forIn(node: Loop): void {
    const { variables, line } = node;
    const { slot } = variables[0]!;
    const state = this.reserve(4);
    this.intoAll(state, 3, node.values);
    this.emit(Op.move, state + 3, this.constant(-1));
    const { cost } = this;
    const pass = this.#pass(node);
    locate(this.emit(Op.iterate, state, slot, variables.length), line);
    const call = this.emit(Op.call, slot, state, variables.length);
    this.withList(locate(call, line, "local '(for generator)'"), [state + 1, state + 2]);
    this.jump(this.emit(Op.iterated, state, slot, this.cost - cost + variables.length), pass);
  }

  /**
   * Emits the body of a `for`, after a jump to the step instruction that follows the body. Returns
   * the label of the body.
   */
  #pass({ variables, block }: Loop): Label {
    const step: Label = { at: 0 };
    this.jump(this.emit(Op.jump), step);
    const start = this.place();
    this.#box(variables);
    this.#block(block);
    this.place(step);
    return start;
  }

  #assignment({ targets, values, line }: Assignment): void {
    if (targets.length === 1 && values.length === 1) {
      const [target, value] = [targets[0]!, values[0]!];
      if (target.kind === 'local' && !isBoxed(target.variable) && !isStepwise(value)) {
        this.into(target.variable.slot, value);
      } else if (target.kind === 'index') {
        const store = this.setIndex(this.operand(target.object), target.key, () =>
          this.operand(value),
        );
        locate(store, line, describe(target.object));
      } else {
        this.#store(target, 0, this.operand(value), line);
      }
      return;
    }
    // All tables, keys and values are evaluated first. Then Lua assigns from the right.
    const places = targets.map((target) => {
      if (target.kind !== 'index') return 0;
      const place = this.reserve(2);
      this.into(place, target.object);
      this.into(place + 1, target.key);
      return place;
    });
    const first = this.reserve(targets.length);
    this.intoAll(first, targets.length, values);
    for (let at = targets.length - 1; at >= 0; at--) {
      this.#store(targets[at]!, places[at]!, first + at, line);
    }
  }

  /**
   * Emits the assignment to one target. For an indexed target, the slots from `place` on have the
   * table and the key.
   */
  #store(target: Target, place: number, value: number, line: number): void {
    if (target.kind === 'index') {
      locate(
        this.setIndex(place, place + 1, () => value),
        line,
        describe(target.object),
      );
    } else if (target.kind === 'global') {
      locate(this.withName(this.emit(Op.setGlobal, 0, value), target.name), line);
    } else if (target.kind === 'upvalue') {
      this.emit(Op.setUpvalueBox, this.body.upvalues.indexOf(target.variable), value);
    } else {
      this.emit(isBoxed(target.variable) ? Op.setBox : Op.move, target.variable.slot, value);
    }
  }
}
