import { allocate, LONG_STRING, work } from '../runtime/budget.js';
import { hashOfString } from '../runtime/hash.js';
import type { Chunk } from '../runtime/instruction.js';
import { Instruction, Op } from '../runtime/instruction.js';
import { execute } from '../runtime/machine.js';
import type { Code, LuaTable, Value } from '../runtime/values.js';
import type { FunctionBody } from '../syntax/tree.js';

export interface Globals {
  /** The table of the globals. Scripts cannot change it. */
  readonly table: LuaTable;
  /** The names whose values differ from run to run. */
  readonly inputs: readonly string[];
}

/** A place to jump to. */
export interface Label {
  at: number;
}

const INSTRUCTION_BYTES = 256;
/** The work to run an instruction, and to pass one value of a list. */
const INSTRUCTION_COST = 10;
const CALL_COST = 20;

/** Collects the instructions of one function. */
export class Emitter {
  protected readonly chunk: Chunk;
  protected readonly globals: Globals;
  protected readonly body: FunctionBody;
  /** The first free slot, above the variables and the intermediate values that are in use. */
  protected top: number;
  /** The work of the instructions so far. */
  protected cost = 0;
  /** The functions that this one defines. */
  protected readonly inner: Code[] = [];
  #slots: number;
  readonly #instructions: Instruction[] = [];
  readonly #jumps: [Instruction, Label][] = [];
  readonly #constants: Value[] = [undefined, false, true];

  constructor(chunk: Chunk, globals: Globals, body: FunctionBody) {
    this.chunk = chunk;
    this.globals = globals;
    this.body = body;
    this.top = this.#slots = body.slots;
  }

  protected emit(op: Op, a = 0, b = 0, c = 0): Instruction {
    allocate(INSTRUCTION_BYTES);
    work(200);
    const instruction = new Instruction(this.chunk, op, a, b, c);
    this.#instructions.push(instruction);
    this.cost += INSTRUCTION_COST;
    return instruction;
  }

  protected withList(instruction: Instruction, list: readonly number[], isOpen = false): void {
    instruction.list = list;
    instruction.isOpen = isOpen;
    this.cost += list.length * INSTRUCTION_COST;
  }

  protected withName(instruction: Instruction, name: string): Instruction {
    instruction.name = name;
    instruction.hash = hashOfString(name);
    if (name.length >= LONG_STRING) this.cost += name.length >> 2;
    return instruction;
  }

  protected jump(instruction: Instruction, label: Label): void {
    this.#jumps.push([instruction, label]);
  }

  /** Binds the label to the next instruction. */
  protected place(label: Label = { at: 0 }): Label {
    label.at = this.#instructions.length;
    return label;
  }

  /** Returns the operand for a value. */
  protected constant(value: Value): number {
    if (value === undefined) return ~0;
    if (typeof value === 'boolean') return value ? ~2 : ~1;
    return ~(this.#constants.push(value) - 1);
  }

  /**
   * Reserves `count` slots for intermediate values, and returns the first. Lowering `top` frees
   * them.
   */
  protected reserve(count = 1): number {
    this.top += count;
    this.#slots = Math.max(this.#slots, this.top);
    return this.top - count;
  }

  protected finish(): Code {
    this.emit(Op.return);
    const all = this.#instructions;
    work(all.length * 30);
    for (const [instruction, { at }] of this.#jumps) instruction.target = all[at]!;
    // Link each instruction past any plain jumps. These go only forward, so in a pass from the end,
    // their targets are already resolved.
    const final = (found: Instruction) => (found.op === Op.jump ? found.target : found);
    for (let at = all.length - 2; at >= 0; at--) {
      all[at]!.next = final(all[at + 1]!);
      if (all[at]!.op === Op.jump) all[at]!.target = final(all[at]!.target);
    }
    for (const [instruction] of this.#jumps) instruction.target = final(instruction.target);
    return {
      start: final(all[0]!),
      constants: this.#constants,
      inner: this.inner,
      globals: this.globals.table,
      slots: this.#slots,
      parameters: this.body.parameters.length,
      isVararg: this.body.isVararg,
      cost: CALL_COST + this.cost,
      run: execute,
    };
  }
}
