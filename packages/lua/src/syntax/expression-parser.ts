import { parseNumber } from '../runtime/numbers.js';
import type { Lexer } from './lexer.js';
import { Scope } from './scope.js';
import type { BinaryOperator, Expression, Field, FunctionBody } from './tree.js';

/** How strongly each operator binds to its left and to its right. */
const PRIORITIES = new Map<string, readonly [left: number, right: number]>([
  ['or', [1, 1]],
  ['and', [2, 2]],
  ...['==', '~=', '<', '<=', '>', '>='].map((operator) => [operator, [3, 3]] as const),
  ['..', [5, 4]],
  ...['+', '-'].map((operator) => [operator, [6, 6]] as const),
  ...['*', '/', '%'].map((operator) => [operator, [7, 7]] as const),
  ['^', [10, 9]],
]);
const UNARY_PRIORITY = 8;
const MAX_LEVELS = 200;

/** The part of the parser that reads expressions. */
export abstract class ExpressionParser {
  protected readonly lexer: Lexer;
  protected scope: Scope;
  protected levels = 0;

  constructor(lexer: Lexer) {
    this.lexer = lexer;
    this.scope = new Scope(lexer, undefined, 0);
  }

  protected abstract functionBody(isMethod: boolean, line: number): FunctionBody;

  protected enterLevel(): void {
    if (++this.levels > MAX_LEVELS) this.lexer.fail('chunk has too many syntax levels');
  }

  protected accept(token: string): boolean {
    if (this.lexer.token !== token) return false;
    this.lexer.next();
    return true;
  }

  protected expect(token: string): void {
    if (!this.accept(token)) this.lexer.failNear(`'${token}' expected`);
  }

  protected close(token: string, opener: string, line: number): void {
    if (line === this.lexer.line) this.expect(token);
    else if (!this.accept(token)) {
      this.lexer.failNear(`'${token}' expected (to close '${opener}' at line ${line})`);
    }
  }

  protected name(): string {
    const { text } = this.lexer;
    this.expect('<name>');
    return text;
  }

  protected field(object: Expression): Expression {
    const key: Expression = { kind: 'constant', value: this.name() };
    return { kind: 'index', object, key, line: this.lexer.lastLine };
  }

  protected expressions(): Expression[] {
    const list = [this.expression()];
    while (this.accept(',')) list.push(this.expression());
    return list;
  }

  /** Reads operators that bind more strongly than `limit`. */
  protected expression(limit = 0): Expression {
    const { lexer } = this;
    this.enterLevel();
    const kind = lexer.token;
    let left: Expression;
    if (kind === 'not' || kind === '-' || kind === '#') {
      lexer.next();
      left = { kind, operand: this.expression(UNARY_PRIORITY), line: lexer.lastLine };
    } else {
      left = this.#simple();
    }
    for (;;) {
      const operator = lexer.token as BinaryOperator;
      const priority = PRIORITIES.get(operator);
      if (priority === undefined || priority[0] <= limit) break;
      lexer.next();
      const right = this.expression(priority[1]);
      left = { kind: 'binary', operator, left, right, line: lexer.lastLine };
    }
    this.levels--;
    return left;
  }

  /** Reads a name or parentheses, and the fields and calls that follow. */
  protected suffixed(): Expression {
    const { lexer } = this;
    for (let found = this.#prefix(); ;) {
      const { token } = lexer;
      if (token === '.' || token === '[' || token === ':') lexer.next();
      if (token === '.') {
        found = this.field(found);
      } else if (token === '[') {
        const key = this.expression();
        this.expect(']');
        found = { kind: 'index', object: found, key, line: lexer.lastLine };
      } else if (token === ':') {
        found = this.#call(found, this.name());
      } else if (token === '(' || token === '{' || token === '<string>') {
        found = this.#call(found, undefined);
      } else {
        return found;
      }
    }
  }

  #prefix(): Expression {
    const { line, token } = this.lexer;
    if (token === '<name>') return this.scope.resolve(this.name(), line);
    if (!this.accept('(')) this.lexer.failNear('unexpected symbol');
    const inner = this.expression();
    this.close(')', '(', line);
    return { kind: 'parentheses', inner };
  }

  #simple(): Expression {
    const { lexer, scope } = this;
    const { token, text } = lexer;
    switch (token) {
      case '<number>':
        return this.#constant(parseNumber(text));
      case '<string>':
        return this.#constant(text);
      case 'nil':
        return this.#constant(undefined);
      case 'true':
      case 'false':
        return this.#constant(token === 'true');
      case '...':
        if (!scope.isVararg) lexer.failNear("cannot use '...' outside a vararg function");
        scope.usesVarargs = true;
        lexer.next();
        return { kind: 'varargs' };
      case '{':
        return this.#table();
      case 'function':
        lexer.next();
        return { kind: 'function', body: this.functionBody(false, lexer.line) };
      default:
        return this.suffixed();
    }
  }

  #constant(value: undefined | boolean | number | string): Expression {
    this.lexer.next();
    return { kind: 'constant', value };
  }

  #call(callee: Expression, method: string | undefined): Expression {
    const { lexer } = this;
    const { line, token } = lexer;
    if (token === '{' || token === '<string>') {
      return { kind: 'call', callee, method, args: [this.#simple()], line };
    }
    if (token !== '(') lexer.failNear('function arguments expected');
    if (line !== lexer.lastLine) lexer.failNear('ambiguous syntax (function call x new statement)');
    lexer.next();
    const args = lexer.token === ')' ? [] : this.expressions();
    this.close(')', '(', line);
    return { kind: 'call', callee, method, args, line };
  }

  #table(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    const fields: Field[] = [];
    lexer.next();
    while (lexer.token !== '}') {
      let key: Expression | undefined;
      if (this.accept('[')) {
        key = this.expression();
        this.expect(']');
      } else if (lexer.token === '<name>' && lexer.isBeforeAssignment()) {
        key = this.#constant(lexer.text);
      }
      if (key !== undefined) this.expect('=');
      fields.push({ key, value: this.expression(), line: lexer.lastLine });
      if (!this.accept(',') && !this.accept(';')) break;
    }
    this.close('}', '{', line);
    return { kind: 'table', fields };
  }
}
