/** A local variable. The flags are final when its block has been parsed. */
export interface Variable {
  readonly name: string;
  /** Its number among the variables of its function that are in scope. */
  readonly slot: number;
  isCaptured: boolean;
  isAssigned: boolean;
}

export interface FunctionBody {
  readonly parameters: readonly Variable[];
  readonly isVararg: boolean;
  readonly slots: number;
  /** The variables of outer functions that it or its inner functions use. */
  readonly upvalues: readonly Variable[];
  readonly block: Block;
}

export type BinaryOperator =
  | ('+' | '-' | '*' | '/' | '%' | '^' | '..')
  | ('==' | '~=' | '<' | '<=' | '>' | '>=')
  | ('and' | 'or');

export interface Binary {
  readonly kind: 'binary';
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
  readonly line: number;
}

export interface Call {
  readonly kind: 'call';
  /** The function that is called, or the object if `method` is set. */
  readonly callee: Expression;
  readonly method: string | undefined;
  readonly args: readonly Expression[];
  readonly line: number;
}

export interface Field {
  readonly key: Expression | undefined;
  readonly value: Expression;
  readonly line: number;
}

export type Target =
  | { readonly kind: 'local' | 'upvalue'; readonly variable: Variable }
  | { readonly kind: 'global'; readonly name: string; readonly line: number }
  | {
      readonly kind: 'index';
      readonly object: Expression;
      readonly key: Expression;
      readonly line: number;
    };

export type Expression =
  | Target
  | Binary
  | Call
  | { readonly kind: 'constant'; readonly value: undefined | boolean | number | string }
  | { readonly kind: 'varargs' }
  /** A function that declares `...` and does not use it has them in the table `arg`, with `n`. */
  | { readonly kind: 'arg' }
  | { readonly kind: 'parentheses'; readonly inner: Expression }
  | { readonly kind: 'not' | '-' | '#'; readonly operand: Expression; readonly line: number }
  | { readonly kind: 'function'; readonly body: FunctionBody }
  | { readonly kind: 'table'; readonly fields: readonly Field[] };

export interface Loop {
  readonly kind: 'for' | 'forIn';
  readonly variables: readonly Variable[];
  readonly values: readonly Expression[];
  readonly block: Block;
  readonly line: number;
}

export interface Assignment {
  readonly kind: 'assign';
  readonly targets: readonly Target[];
  readonly values: readonly Expression[];
  readonly line: number;
}

export interface Branch {
  readonly condition: Expression;
  readonly block: Block;
}

export type Statement =
  | Call
  | Loop
  | Assignment
  | {
      readonly kind: 'declare';
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
    }
  | { readonly kind: 'declareFunction'; readonly variable: Variable; readonly body: FunctionBody }
  | { readonly kind: 'do'; readonly block: Block }
  | { readonly kind: 'if'; readonly branches: readonly Branch[]; readonly otherwise: Block }
  | ({ readonly kind: 'while' | 'repeat' } & Branch)
  | { readonly kind: 'return'; readonly values: readonly Expression[] }
  | { readonly kind: 'break' };

export type Block = readonly Statement[];
