import { allocate, work } from './budget.js';
import { callHandler, frameOf, prepend } from './call.js';
import type { Instruction, Op } from './instruction.js';
import { NEXT, NEXT_INDEX, positionAfter } from './iterators.js';
import { toNumber } from './numbers.js';
import {
  assign,
  calculate,
  concatenate,
  equals,
  index,
  isAtMost,
  isLess,
  lengthOf,
  modulo,
  power,
} from './operations.js';
import { calls, fail } from './stack.js';
import {
  Box,
  Frame,
  isList,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  nils,
  type Results,
  type Value,
  type Values,
} from './values.js';

/** The limit of Lua for calls in progress. */
const MAX_DEPTH = 20_000;

/**
 * A library function returns this to suspend a coroutine. `execute` then returns, and leaves its
 * frames as they are.
 */
export const YIELD: Values = [];

type Ops = typeof Op;

/**
 * Runs instructions from `start` on, until a frame returns that has no `returnsTo`. `given` are
 * the results of the instruction before `start`.
 *
 * The cases are number literals, because V8 builds a jump table only from those.
 */
export function execute(entry: Frame, start: Instruction, given: Results): Results {
  let frame = entry;
  let { slots } = frame;
  let { constants } = frame.callee!.code!;
  /** All values of the last call or `...`. */
  let results = given;
  calls.frame = frame;
  for (let next = start; ;) {
    const at = next;
    const { a, b, c } = at;
    next = at.next;
    switch (at.op) {
      case 0 satisfies Ops['move']:
        slots[a] = b < 0 ? constants[~b] : slots[b];
        break;
      case 1 satisfies Ops['newBox']:
        allocate(48);
        (slots as (Value | Box)[])[a] = new Box(b < 0 ? constants[~b] : slots[b]);
        break;
      case 2 satisfies Ops['getBox']:
        slots[a] = (slots[b] as unknown as Box).value;
        break;
      case 3 satisfies Ops['setBox']:
        (slots[a] as unknown as Box).value = b < 0 ? constants[~b] : slots[b];
        break;
      case 4 satisfies Ops['getUpvalue']:
        slots[a] = frame.callee!.upvalues[b] as Value;
        break;
      case 5 satisfies Ops['getUpvalueBox']:
        slots[a] = (frame.callee!.upvalues[b] as Box).value;
        break;
      case 6 satisfies Ops['setUpvalueBox']:
        (frame.callee!.upvalues[a] as Box).value = b < 0 ? constants[~b] : slots[b];
        break;
      case 7 satisfies Ops['getGlobal']: {
        const globals = frame.callee!.environment!;
        slots[a] = globals.field(at.name, at.hash) ?? index(globals, at.name, at);
        break;
      }
      case 8 satisfies Ops['getKnown']: {
        const { environment, code } = frame.callee!;
        if (environment === code!.globals) {
          slots[a] = constants[~c];
        } else {
          const global = index(environment, at.name, at);
          slots[a] = b < 0 ? index(global, constants[~b], at) : global;
        }
        break;
      }
      case 9 satisfies Ops['setGlobal']:
        assign(frame.callee!.environment, at.name, b < 0 ? constants[~b] : slots[b], at);
        break;
      case 10 satisfies Ops['getIndex']: {
        const object = b < 0 ? constants[~b] : slots[b];
        const key = c < 0 ? constants[~c] : slots[c];
        const isPlain = object instanceof LuaTable && object.metatable === undefined;
        slots[a] = isPlain ? object.get(key) : index(object, key, at);
        break;
      }
      case 11 satisfies Ops['getField']: {
        const object = b < 0 ? constants[~b] : slots[b];
        const table = object instanceof LuaTable ? object : undefined;
        const value = table?.field(at.name, at.hash);
        const isFinal = value !== undefined || (table !== undefined && !table.metatable);
        slots[a] = isFinal ? value : index(object, at.name, at);
        break;
      }
      case 12 satisfies Ops['setIndex']: {
        const object = a < 0 ? constants[~a] : slots[a];
        const key = b < 0 ? constants[~b] : slots[b];
        if (isWritable(object) && key !== undefined && !Number.isNaN(key))
          object.set(key, c < 0 ? constants[~c] : slots[c]);
        else assign(object, key, c < 0 ? constants[~c] : slots[c], at);
        break;
      }
      case 13 satisfies Ops['setField']: {
        const object = a < 0 ? constants[~a] : slots[a];
        if (isWritable(object))
          object.setHashed(at.name, at.hash, c < 0 ? constants[~c] : slots[c]);
        else assign(object, at.name, c < 0 ? constants[~c] : slots[c], at);
        break;
      }
      case 14 satisfies Ops['newTable']:
        slots[a] = new LuaTable(b === 0 ? undefined : nils(b), c);
        break;
      case 15 satisfies Ops['setList']:
        setList(slots[a] as LuaTable, b, listOf(at, slots, constants, results));
        break;
      case 16 satisfies Ops['argTable']: {
        const table = new LuaTable(frame.varargs.slice(), 1);
        table.set('n', frame.varargs.length);
        slots[a] = table;
        break;
      }
      case 17 satisfies Ops['add']: {
        const x = b < 0 ? constants[~b] : slots[b];
        const y = c < 0 ? constants[~c] : slots[c];
        if (typeof x === 'number' && typeof y === 'number') slots[a] = x + y;
        else slots[a] = calculate('__add', x, y, at);
        break;
      }
      case 18 satisfies Ops['subtract']: {
        const x = b < 0 ? constants[~b] : slots[b];
        const y = c < 0 ? constants[~c] : slots[c];
        if (typeof x === 'number' && typeof y === 'number') slots[a] = x - y;
        else slots[a] = calculate('__sub', x, y, at);
        break;
      }
      case 19 satisfies Ops['multiply']: {
        const x = b < 0 ? constants[~b] : slots[b];
        const y = c < 0 ? constants[~c] : slots[c];
        if (typeof x === 'number' && typeof y === 'number') slots[a] = x * y;
        else slots[a] = calculate('__mul', x, y, at);
        break;
      }
      case 20 satisfies Ops['divide']: {
        const x = b < 0 ? constants[~b] : slots[b];
        const y = c < 0 ? constants[~c] : slots[c];
        if (typeof x === 'number' && typeof y === 'number') slots[a] = x / y;
        else slots[a] = calculate('__div', x, y, at);
        break;
      }
      case 21 satisfies Ops['modulo']: {
        const x = b < 0 ? constants[~b] : slots[b];
        const y = c < 0 ? constants[~c] : slots[c];
        if (typeof x === 'number' && typeof y === 'number') slots[a] = modulo(x, y);
        else slots[a] = calculate('__mod', x, y, at);
        break;
      }
      case 22 satisfies Ops['power']: {
        const x = b < 0 ? constants[~b] : slots[b];
        const y = c < 0 ? constants[~c] : slots[c];
        if (typeof x === 'number' && typeof y === 'number') slots[a] = power(x, y);
        else slots[a] = calculate('__pow', x, y, at);
        break;
      }
      case 23 satisfies Ops['concatenate']:
        slots[a] = concatenate(
          b < 0 ? constants[~b] : slots[b],
          c < 0 ? constants[~c] : slots[c],
          at,
        );
        break;
      case 24 satisfies Ops['negate']: {
        const x = b < 0 ? constants[~b] : slots[b];
        slots[a] = typeof x === 'number' ? -x : calculate('__unm', x, x, at);
        break;
      }
      case 25 satisfies Ops['not']: {
        const x = b < 0 ? constants[~b] : slots[b];
        slots[a] = x === undefined || x === false;
        break;
      }
      case 26 satisfies Ops['length']:
        slots[a] = lengthOf(b < 0 ? constants[~b] : slots[b], at);
        break;
      case 27 satisfies Ops['test']: {
        const x = b < 0 ? constants[~b] : slots[b];
        if ((x !== undefined && x !== false) === (a === 1)) next = at.target;
        break;
      }
      case 28 satisfies Ops['equal']:
        if (
          equals(b < 0 ? constants[~b] : slots[b], c < 0 ? constants[~c] : slots[c], at) ===
          (a === 1)
        )
          next = at.target;
        break;
      case 29 satisfies Ops['same']:
        if (((b < 0 ? constants[~b] : slots[b]) === constants[~c]) === (a === 1)) next = at.target;
        break;
      case 30 satisfies Ops['less']:
        if (
          isLess(b < 0 ? constants[~b] : slots[b], c < 0 ? constants[~c] : slots[c], at) ===
          (a === 1)
        )
          next = at.target;
        break;
      case 31 satisfies Ops['atMost']:
        if (
          isAtMost(b < 0 ? constants[~b] : slots[b], c < 0 ? constants[~c] : slots[c], at) ===
          (a === 1)
        )
          next = at.target;
        break;
      case 33 satisfies Ops['loop']:
        work(c);
        next = at.target;
        break;
      case 34 satisfies Ops['forStart']:
        startFor(slots, at);
        break;
      case 35 satisfies Ops['forStep']: {
        const step = slots[a + 2] as number;
        const limit = slots[a + 1] as number;
        const value = (slots[a] as number) + step;
        if (!(step > 0 ? value <= limit : limit <= value)) break;
        work(c);
        slots[a] = slots[b] = value;
        next = at.target;
        break;
      }
      case 36 satisfies Ops['iterate']:
        if (iterate(slots, at)) next = next.next;
        break;
      case 37 satisfies Ops['iterated']:
        if (slots[b] === undefined) break;
        work(c);
        slots[a + 2] = slots[b];
        next = at.target;
        break;
      case 38 satisfies Ops['call']:
      case 39 satisfies Ops['tailCall']: {
        const found = b < 0 ? constants[~b] : slots[b];
        const callee = found instanceof LuaFunction ? found : callHandler(found, at);
        const { code } = callee;
        const { list } = at;
        const isTail = at.op === (39 satisfies Ops['tailCall']);
        const caller = isTail ? frame.caller : frame;
        const site = isTail ? frame.site : at;
        let inner: Frame;
        if (code !== undefined && callee === found && !code.isVararg && !at.isOpen) {
          // The arguments go straight into the variables of the function.
          work(code.cost);
          allocate(128 + code.slots * 8);
          const variables = nils(code.slots);
          for (let to = Math.min(list.length, code.parameters) - 1; to >= 0; to--) {
            const from = list[to]!;
            variables[to] = from < 0 ? constants[~from] : slots[from];
          }
          inner = new Frame(callee, variables, NO_VALUES, caller, site);
        } else {
          const listed = listOf(at, slots, constants, results);
          const args = callee === found ? listed : prepend(found, listed);
          if (code === undefined) {
            work(30);
            calls.site = at;
            results = callee.native!(args);
            if (results === YIELD) return results;
            store(slots, at, results);
            break;
          }
          inner = frameOf(callee, args, caller, site);
        }
        if (inner.depth > MAX_DEPTH) fail('stack overflow', at);
        inner.returnsTo = isTail ? frame.returnsTo : at;
        if (isTail) inner.tailCalls = frame.tailCalls + 1;
        calls.frame = frame = inner;
        slots = inner.slots;
        constants = code.constants;
        next = code.start;
        break;
      }
      case 40 satisfies Ops['varargs']:
        results = frame.varargs;
        store(slots, at, results);
        break;
      case 41 satisfies Ops['return']: {
        const { list } = at;
        if (list.length === 1 && !at.isOpen) {
          const from = list[0]!;
          results = from < 0 ? constants[~from] : slots[from];
        } else if (list.length > 0) {
          results = listOf(at, slots, constants, results);
        } else if (!at.isOpen) {
          results = NO_VALUES;
        }
        const { returnsTo } = frame;
        if (returnsTo === undefined) return results;
        calls.frame = frame = frame.caller!;
        slots = frame.slots;
        constants = frame.callee!.code!.constants;
        store(slots, returnsTo, results);
        next = returnsTo.next;
        break;
      }
      case 42 satisfies Ops['closure']:
        makeClosure(frame, at);
        break;
    }
  }
}

/** Stores the results of a call or of `...` in the c slots from a on, filled up with nil. */
export function store(slots: Value[], { a, c }: Instruction, results: Results): void {
  if (c === 0) return;
  if (isList(results)) {
    for (let at = 0; at < c; at++) slots[a + at] = at < results.length ? results[at] : undefined;
  } else {
    slots[a] = results;
    for (let at = 1; at < c; at++) slots[a + at] = undefined;
  }
}

function listOf(at: Instruction, slots: Values, constants: Values, rest: Results): Value[] {
  const { list, isOpen } = at;
  const more = !isOpen ? 0 : isList(rest) ? rest.length : 1;
  if (more > 1) allocate(more * 16);
  const values = nils(list.length + more);
  for (let to = 0; to < list.length; to++) {
    const from = list[to]!;
    values[to] = from < 0 ? constants[~from] : slots[from];
  }
  if (more === 0) return values;
  if (isList(rest)) for (let to = 0; to < more; to++) values[list.length + to] = rest[to];
  else values[list.length] = rest;
  return values;
}

function isWritable(value: Value): value is LuaTable {
  return value instanceof LuaTable && value.metatable === undefined && !value.isReadOnly;
}

function setList(table: LuaTable, before: number, values: Values): void {
  if (before + values.length > table.array.length) table.resize(before + values.length);
  const { array } = table;
  for (let at = 0; at < values.length; at++) array[before + at] = values[at];
}

function startFor(slots: Value[], at: Instruction): void {
  const { a } = at;
  const start = toNumber(slots[a]) ?? fail("'for' initial value must be a number", at);
  slots[a + 1] = toNumber(slots[a + 1]) ?? fail("'for' limit must be a number", at);
  const step = toNumber(slots[a + 2]) ?? fail("'for' step must be a number", at);
  slots[a + 2] = step;
  // Lua subtracts the step, and adds it again before the first pass, which can round the start.
  slots[a] = start - step;
}

/**
 * Steps a `for` over `pairs` or `ipairs` without a call. Returns false if the iterator has to be
 * called.
 */
function iterate(slots: Value[], at: Instruction): boolean {
  const { a, b, c } = at;
  const table = slots[a + 1];
  const last = slots[a + 2];
  if (!(table instanceof LuaTable) || c > 2) return false;
  let value: Value;
  if (slots[a] === NEXT_INDEX && typeof last === 'number' && (last | 0) === last) {
    value = table.get(last + 1);
    slots[b] = value === undefined ? undefined : last + 1;
  } else if (slots[a] === NEXT) {
    calls.site = at;
    const position = positionAfter(table, last, slots[a + 3] as number);
    slots[a + 3] = position;
    slots[b] = position < 0 ? undefined : table.keyAt(position);
    value = position < 0 ? undefined : table.valueAt(position);
  } else {
    return false;
  }
  if (c === 2) slots[b + 1] = value;
  return true;
}

function makeClosure({ callee, slots }: Frame, { a, b, list }: Instruction): void {
  allocate(128 + list.length * 8);
  const upvalues: (Value | Box)[] = nils(list.length);
  // Store the closure before its upvalues are read, because a local function captures itself.
  slots[a] = new LuaFunction(undefined, callee!.code!.inner[b], upvalues, callee!.environment);
  for (let at = 0; at < list.length; at++) {
    const from = list[at]!;
    upvalues[at] = from < 0 ? callee!.upvalues[~from] : slots[from];
  }
}
