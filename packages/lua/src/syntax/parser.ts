import type { Chunk } from '../runtime/instruction.js';
import { ExpressionParser } from './expression-parser.js';
import { Lexer } from './lexer.js';
import { Scope } from './scope.js';
import type {
  Block,
  Branch,
  Expression,
  FunctionBody,
  Statement,
  Target,
  Variable,
} from './tree.js';

const BLOCK_ENDS = new Set(['else', 'elseif', 'end', 'until', '<eof>']);

/** Parses a chunk as the body of a function, and resolves its names. @throws LuaError */
export function parse(source: string, chunk: Chunk): FunctionBody {
  return new Parser(new Lexer(source, chunk)).chunk();
}

class Parser extends ExpressionParser {
  chunk(): FunctionBody {
    this.scope.isVararg = true;
    const block = this.#statements();
    this.expect('<eof>');
    return { parameters: [], isVararg: true, slots: this.scope.slots, upvalues: [], block };
  }

  protected functionBody(isMethod: boolean, line: number): FunctionBody {
    const { lexer } = this;
    const scope = new Scope(lexer, this.scope, line);
    this.scope = scope;
    this.expect('(');
    if (isMethod) scope.declare('self');
    if (lexer.token !== ')') {
      do {
        if (lexer.token === '<name>') scope.declare(this.name());
        else if (this.accept('...')) scope.isVararg = true;
        else lexer.failNear("<name> or '...' expected");
      } while (!scope.isVararg && this.accept(','));
    }
    const parameters = [...scope.active];
    const arg = scope.isVararg ? scope.declare('arg') : undefined;
    this.expect(')');
    const block = this.#statements();
    this.close('end', 'function', line);
    this.scope = scope.outer!;
    if (arg !== undefined) {
      const values = scope.usesVarargs ? [] : [{ kind: 'arg' } as const];
      block.unshift({ kind: 'declare', variables: [arg], values });
    }
    const { isVararg, slots, upvalues } = scope;
    return { parameters, isVararg, slots, upvalues, block };
  }

  /** Parses statements up to the end of a block. Their variables stay in scope. */
  #statements(): Statement[] {
    const block: Statement[] = [];
    this.enterLevel();
    while (!BLOCK_ENDS.has(this.lexer.token)) {
      const statement = this.#statement();
      block.push(statement);
      this.accept(';');
      if (statement.kind === 'return' || statement.kind === 'break') break;
    }
    this.levels--;
    return block;
  }

  #block(): Block {
    const { active } = this.scope;
    const { length } = active;
    const block = this.#statements();
    active.length = length;
    return block;
  }

  #loopBody(opener: string, line: number): Block {
    this.expect('do');
    this.scope.loops++;
    const block = this.#block();
    this.scope.loops--;
    this.close('end', opener, line);
    return block;
  }

  #statement(): Statement {
    const { lexer } = this;
    const { line } = lexer;
    if (lexer.token === '<name>') return this.#callOrAssignment();
    if (this.accept('local')) return this.#local();
    if (this.accept('if')) return this.#if(line);
    if (this.accept('for')) return this.#for(line);
    if (this.accept('repeat')) return this.#repeat(line);
    if (this.accept('function')) return this.#function(line);
    if (this.accept('while')) {
      return { kind: 'while', condition: this.expression(), block: this.#loopBody('while', line) };
    }
    if (this.accept('do')) {
      const block = this.#block();
      this.close('end', 'do', line);
      return { kind: 'do', block };
    }
    if (this.accept('return')) {
      const isEmpty = BLOCK_ENDS.has(lexer.token) || lexer.token === ';';
      return { kind: 'return', values: isEmpty ? [] : this.expressions() };
    }
    if (this.accept('break')) {
      if (this.scope.loops === 0) lexer.failNear('no loop to break');
      return { kind: 'break' };
    }
    return this.#callOrAssignment();
  }

  #callOrAssignment(): Statement {
    const start = this.suffixed();
    if (start.kind === 'call') return start;
    const targets = [this.#target(start)];
    while (this.accept(',')) targets.push(this.#target(this.suffixed()));
    this.expect('=');
    return { kind: 'assign', targets, values: this.expressions(), line: this.lexer.lastLine };
  }

  #target(found: Expression): Target {
    if (found.kind === 'global' || found.kind === 'index') return found;
    if (!('variable' in found)) this.lexer.failNear('syntax error');
    found.variable.isAssigned = true;
    return found;
  }

  #local(): Statement {
    const { scope } = this;
    if (this.accept('function')) {
      const variable = scope.declare(this.name());
      return { kind: 'declareFunction', variable, body: this.functionBody(false, this.lexer.line) };
    }
    const variables = this.#names(this.name());
    const values = this.accept('=') ? this.expressions() : [];
    scope.active.push(...variables);
    return { kind: 'declare', variables, values };
  }

  #names(firstName: string): Variable[] {
    const variables = [this.scope.create(firstName)];
    while (this.accept(',')) variables.push(this.scope.create(this.name(), variables.length));
    return variables;
  }

  #if(line: number): Statement {
    const branches: Branch[] = [];
    do {
      const condition = this.expression();
      this.expect('then');
      branches.push({ condition, block: this.#block() });
    } while (this.accept('elseif'));
    const otherwise = this.accept('else') ? this.#block() : [];
    this.close('end', 'if', line);
    return { kind: 'if', branches, otherwise };
  }

  #for(start: number): Statement {
    const { lexer, scope } = this;
    const name = this.name();
    const kind = lexer.token === '=' ? 'for' : 'forIn';
    if (kind === 'forIn' && lexer.token !== ',' && lexer.token !== 'in') {
      lexer.failNear("'=' or 'in' expected");
    }
    const variables = this.#names(name);
    this.expect(kind === 'for' ? '=' : 'in');
    const firstLine = lexer.line;
    const values = kind === 'for' ? this.#range() : this.expressions();
    const line = kind === 'for' ? lexer.line : firstLine;
    scope.active.push(...variables);
    const block = this.#loopBody('for', start);
    scope.active.length -= variables.length;
    return { kind, variables, values, block, line };
  }

  #range(): Expression[] {
    const start = this.expression();
    this.expect(',');
    const limit = this.expression();
    return [start, limit, this.accept(',') ? this.expression() : { kind: 'constant', value: 1 }];
  }

  #repeat(line: number): Statement {
    const { scope } = this;
    const { length } = scope.active;
    scope.loops++;
    const block = this.#statements();
    scope.loops--;
    this.close('until', 'repeat', line);
    const condition = this.expression();
    scope.active.length = length;
    return { kind: 'repeat', condition, block };
  }

  #function(line: number): Statement {
    let found: Expression = this.scope.resolve(this.name(), line);
    while (this.accept('.')) found = this.field(found);
    const isMethod = this.accept(':');
    const targets = [this.#target(isMethod ? this.field(found) : found)];
    const body = this.functionBody(isMethod, line);
    return { kind: 'assign', targets, values: [{ kind: 'function', body }], line };
  }
}
