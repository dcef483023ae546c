/** A piece of source. */
export interface Chunk {
  /** The name of the chunk as it was given, such as `@file`. */
  readonly source: string;
  /** The name as error messages show it. */
  readonly label: string;
}

/** A place in the source that can fail or call a function. */
export interface Site {
  readonly chunk: Chunk;
  /** The line in the source, or -1 outside of Lua code. */
  readonly line: number;
  /** The variables that the operands come from, such as `local 'x'`. */
  readonly left: string | undefined;
  readonly right: string | undefined;
}

/**
 * The opcodes. Each comment says what the instruction does with its fields `a`, `b` and `c`. `a` is
 * usually the slot for the result. An operand is a slot of the frame, or the bitwise complement of
 * the index of a constant.
 */
export const Op = {
  /** a = b */
  move: 0,
  /** a = a new box with b */
  newBox: 1,
  /** a = the content of the box in b */
  getBox: 2,
  /** The content of the box in a = b */
  setBox: 3,
  /** a = the upvalue number b */
  getUpvalue: 4,
  /** a = the content of the upvalue number b */
  getUpvalueBox: 5,
  /** The content of the upvalue number a = b */
  setUpvalueBox: 6,
  /** a = the global `name` */
  getGlobal: 7,
  /** a = the constant c, which is the global `name` or its field b, unless `setfenv` has been used */
  getKnown: 8,
  /** The global `name` = b */
  setGlobal: 9,
  /** a = b[c] */
  getIndex: 10,
  /** a = b[`name`] */
  getField: 11,
  /** a[b] = c */
  setIndex: 12,
  /** a[`name`] = c */
  setField: 13,
  /** a = a table with room for b items and c other keys */
  newTable: 14,
  /** Stores the list in the table a, after b items. */
  setList: 15,
  /** a = the table `arg` */
  argTable: 16,
  add: 17,
  subtract: 18,
  multiply: 19,
  divide: 20,
  modulo: 21,
  power: 22,
  concatenate: 23,
  negate: 24,
  not: 25,
  length: 26,
  /**
   * This and the next ones are conditional jumps. They go to `target` if their outcome equals a: 1
   * for true, 0 for false.
   */
  test: 27,
  equal: 28,
  /** A test for equality with the constant c, which needs neither work nor metamethods. */
  same: 29,
  less: 30,
  atMost: 31,
  /** The compiler links the instructions around it, so it never runs. */
  jump: 32,
  /** Counts the work c of one pass of a loop, and goes to `target`. */
  loop: 33,
  /** Prepares a numeric `for`. The slots from a on have the start, the limit and the step. */
  forStart: 34,
  /**
   * Steps a numeric `for`. If there is another pass, it sets the variable b, counts the work c, and
   * goes to `target`.
   */
  forStep: 35,
  /**
   * Steps a generic `for`. The slots from a on have the iterator, its state, the last key and its
   * position. For `pairs` and `ipairs`, it sets the c variables from b on itself, and skips the
   * call of the iterator that follows.
   */
  iterate: 36,
  /** Unless the variable b is nil, it counts the work c, and begins the next pass at `target`. */
  iterated: 37,
  /** Calls b with the list. c results go to the slots from a on. */
  call: 38,
  /** Like `call`, but the frame of a Lua function replaces that of the caller. */
  tailCall: 39,
  /** c values of `...` go to the slots from a on. */
  varargs: 40,
  /** Returns the list. */
  return: 41,
  /**
   * a = a closure of the inner function number b. The list says what it captures: slots, and
   * bitwise complements of upvalue numbers.
   */
  closure: 42,
} as const;
export type Op = (typeof Op)[keyof typeof Op];

const NO_OPERANDS: readonly number[] = [];

/** An instruction. All have the same fields, so that V8 keeps the reads of them monomorphic. */
export class Instruction implements Site {
  readonly op: Op;
  readonly a: number;
  readonly b: number;
  readonly c: number;
  next: Instruction = this;
  target: Instruction = this;
  list: readonly number[] = NO_OPERANDS;
  /** Whether the list continues with all values of the previous instruction. */
  isOpen = false;
  name = '';
  hash = 0;
  readonly chunk: Chunk;
  line = 0;
  left: string | undefined = undefined;
  right: string | undefined = undefined;

  constructor(chunk: Chunk, op: Op, a: number, b: number, c: number) {
    this.chunk = chunk;
    this.op = op;
    this.a = a;
    this.b = b;
    this.c = c;
  }
}
