import { allocate } from '../runtime/budget.js';
import { calculate, checkKey, index, lengthOf } from '../runtime/operations.js';
import { isTrue, LuaTable, VARARGS_SLOT, type Value, type Values } from '../runtime/values.js';
import type { Expression, Field } from '../syntax/tree.js';
import { compileCall, compileList, compileOpen, isOpen, withRest } from './calls.js';
import { type Context, describe, type Evaluate } from './context.js';
import { compileBinary } from './operators.js';
import { readVariable } from './variables.js';

export function compileExpression(context: Context, node: Expression): Evaluate {
  const known = context.known(node);
  if (known !== undefined) return () => known;
  switch (node.kind) {
    case 'constant':
      return () => undefined;
    case 'local':
    case 'upvalue':
      return readVariable(context, node.variable);
    case 'global': {
      const { name } = node;
      const { table } = context.globals;
      const site = context.site(node.line);
      return () => index(table, name, site);
    }
    case 'index':
      return compileIndex(context, node.object, node.key, node.line);
    case 'varargs':
      return (frame) => (frame[VARARGS_SLOT] as Values)[0];
    case 'parentheses':
      return context.expression(node.inner);
    case 'call':
      return compileCall(context, node, true) as Evaluate;
    case 'function':
      return context.closure(node.body);
    case 'table':
      return compileTable(context, node.fields);
    case 'binary':
      return compileBinary(context, node);
    default:
      return compileUnary(context, node.kind, node.operand, node.line);
  }
}

function compileIndex(context: Context, from: Expression, by: Expression, line: number): Evaluate {
  const site = context.site(line, describe(from));
  const object = context.expression(from);
  const constant = context.known(by);
  if (constant !== undefined) return (frame) => index(object(frame), constant, site);
  const key = context.expression(by);
  return (frame) => index(object(frame), key(frame), site);
}

function compileUnary(context: Context, kind: string, node: Expression, line: number): Evaluate {
  const site = context.site(line, describe(node));
  const operand = context.expression(node);
  if (kind === 'not') return (frame) => !isTrue(operand(frame));
  if (kind === '#') return (frame) => lengthOf(operand(frame), site);
  return (frame) => {
    const value = operand(frame);
    return typeof value === 'number' ? -value : calculate('__unm', value, value, site);
  };
}

function compileTable(context: Context, fields: readonly Field[]): Evaluate {
  if (fields.every(({ key }) => key === undefined)) {
    const items = compileList(
      context,
      fields.map(({ value }) => value),
    );
    return (frame) => new LuaTable(items(frame));
  }
  const last = fields.at(-1)!;
  const rest = last.key === undefined && isOpen(last.value) && compileOpen(context, last.value);
  const parts = (rest ? fields.slice(0, -1) : fields).map(({ key, value, line }) => ({
    key: key && context.expression(key),
    value: context.expression(value),
    site: context.site(line),
  }));
  return (frame) => {
    const table = new LuaTable();
    const items: Value[] = [];
    for (const { key, value, site } of parts) {
      if (key === undefined) {
        items.push(value(frame));
      } else {
        const name = key(frame);
        const content = value(frame);
        checkKey(name, site);
        table.set(name, content);
      }
    }
    if (rest) withRest(items, rest(frame));
    allocate(items.length * 16);
    for (let at = 0; at < items.length; at++) {
      // A nil takes its place in the array too, so that `#` counts the items after it.
      if (items[at] === undefined) table.set(at + 1, false);
      table.set(at + 1, items[at]);
    }
    return table;
  };
}
