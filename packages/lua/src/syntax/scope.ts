import { work } from '../runtime/budget.js';
import type { Lexer } from './lexer.js';
import type { Target, Variable } from './tree.js';

const MAX_LOCALS = 200;
const MAX_UPVALUES = 60;

/** The variables of the function that is being parsed. */
export class Scope {
  readonly outer: Scope | undefined;
  /** The variables that are in scope, oldest first. */
  readonly active: Variable[] = [];
  readonly upvalues: Variable[] = [];
  slots = 0;
  loops = 0;
  isVararg = false;
  usesVarargs = false;
  readonly #lexer: Lexer;
  readonly #line: number;

  constructor(lexer: Lexer, outer: Scope | undefined, line: number) {
    this.#lexer = lexer;
    this.outer = outer;
    this.#line = line;
  }

  /**
   * Creates a variable that is not yet in scope. `pending` is the number of such variables before
   * it.
   */
  create(name: string, pending = 0): Variable {
    const slot = this.active.length + pending;
    if (slot >= MAX_LOCALS) this.#tooMany(MAX_LOCALS, 'local variables');
    this.slots = Math.max(this.slots, slot + 1);
    return { name, slot, isCaptured: false, isAssigned: false };
  }

  declare(name: string): Variable {
    const variable = this.create(name);
    this.active.push(variable);
    return variable;
  }

  resolve(name: string, line: number): Target {
    work(this.active.length * (5 + (name.length >> 3)));
    const variable = this.active.findLast((found) => found.name === name);
    if (variable !== undefined) return { kind: 'local', variable };
    const outside = this.outer?.resolve(name, line) ?? { kind: 'global', name, line };
    if (!('variable' in outside)) return outside;
    outside.variable.isCaptured = true;
    if (!this.upvalues.includes(outside.variable)) {
      if (this.upvalues.length >= MAX_UPVALUES) this.#tooMany(MAX_UPVALUES, 'upvalues');
      this.upvalues.push(outside.variable);
    }
    return { kind: 'upvalue', variable: outside.variable };
  }

  #tooMany(limit: number, what: string): never {
    const owner = this.outer === undefined ? 'main function' : `function at line ${this.#line}`;
    this.#lexer.fail(`${owner} has more than ${limit} ${what}`);
  }
}
