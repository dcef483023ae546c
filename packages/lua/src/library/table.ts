import { functionAt, intAt, stringAt, tableAt } from '../runtime/arguments.js';
import { SLICE, work } from '../runtime/budget.js';
import { call } from '../runtime/call.js';
import { positionAfter } from '../runtime/iterators.js';
import { toText } from '../runtime/numbers.js';
import { checkWritable, isLess } from '../runtime/operations.js';
import { fail, NATIVE_SITE } from '../runtime/stack.js';
import { TextBuilder } from '../runtime/text-builder.js';
import {
  first,
  isTrue,
  type LuaTable,
  type Native,
  NO_VALUES,
  type Results,
  typeName,
  type Value,
  type Values,
} from '../runtime/values.js';

function concat(args: Values): string {
  const separator = stringAt(args, 1, '');
  const table = tableAt(args, 0);
  const from = intAt(args, 2, 1);
  const last = intAt(args, 3, table.length());
  const text = new TextBuilder();
  for (let at = from; at <= last; at++) {
    const value = table.get(at);
    const piece = toText(value);
    if (piece === undefined) {
      fail(`invalid value (${typeName(value)}) at index ${at} in table for 'concat'`);
    }
    text.add(piece);
    if (at < last && separator !== '') text.add(separator);
  }
  return text.finish();
}

function insert(args: Values): Results {
  const table = tableAt(args, 0);
  if (args.length !== 2 && args.length !== 3) fail("wrong number of arguments to 'insert'");
  const end = table.length() + 1;
  const position = args.length === 2 ? end : intAt(args, 1);
  checkWritable(table);
  for (let at = end; at > position;) {
    const { array } = table;
    if (at > array.length || at < 2) {
      work(40);
      table.set(at, table.get(--at));
      continue;
    }
    const last = Math.max(position, at - SLICE, 1);
    work((at - last) * 2);
    for (; at > last; at--) array[at - 1] = array[at - 2];
  }
  table.set(position, args[args.length - 1]);
  return NO_VALUES;
}

function remove(args: Values): Results {
  const table = tableAt(args, 0);
  const end = table.length();
  const position = intAt(args, 1, end);
  if (position < 1 || position > end) return NO_VALUES;
  checkWritable(table);
  const removed = table.get(position);
  for (let at = position; at < end;) {
    const { array } = table;
    if (at >= array.length) {
      work(40);
      table.set(at, table.get(++at));
      continue;
    }
    const last = Math.min(end, at + SLICE, array.length);
    work((last - at) * 2);
    for (; at < last; at++) array[at - 1] = array[at];
  }
  table.set(end, undefined);
  return removed;
}

function sort(args: Values): Results {
  const table = tableAt(args, 0);
  const order = args[1] === undefined ? undefined : functionAt(args, 1);
  if (table.length() > 1) checkWritable(table);
  quicksort(table, 1, table.length(), (a, b) => {
    work(25);
    return order === undefined ? isLess(a, b, NATIVE_SITE) : isTrue(first(call(order, [a, b])));
  });
  return NO_VALUES;
}

/** Quicksort with the median of three. It leaves equal elements in the same order as Lua 5.1. */
function quicksort(
  table: LuaTable,
  from: number,
  to: number,
  isBefore: (a: Value, b: Value) => boolean,
): void {
  for (let low = from, high = to; low < high;) {
    if (isBefore(table.get(high), table.get(low))) swap(table, low, high);
    if (high - low === 1) return;
    const middle = (low + high) >>> 1;
    if (isBefore(table.get(middle), table.get(low))) swap(table, middle, low);
    else if (isBefore(table.get(high), table.get(middle))) swap(table, middle, high);
    if (high - low === 2) return;
    const pivot = table.get(middle);
    swap(table, middle, high - 1);
    let up = low;
    for (let down = high - 1; ; swap(table, up, down)) {
      while (isBefore(table.get(++up), pivot)) if (up > high) failOnOrder();
      while (isBefore(pivot, table.get(--down))) if (down < low) failOnOrder();
      if (down < up) break;
    }
    swap(table, high - 1, up);
    // Recurse only into the smaller part, which bounds the depth of the stack.
    if (up - low < high - up) {
      quicksort(table, low, up - 1, isBefore);
      low = up + 1;
    } else {
      quicksort(table, up + 1, high, isBefore);
      high = up - 1;
    }
  }
}

function swap(table: LuaTable, a: number, b: number): void {
  const value = table.get(a);
  table.set(a, table.get(b));
  table.set(b, value);
}

function failOnOrder(): never {
  fail('invalid order function for sorting');
}

export const TABLE_LIBRARY: Record<string, Native> = {
  concat,
  foreach: (args) => {
    const [table, visit] = [tableAt(args, 0), functionAt(args, 1)];
    let key: Value;
    for (let at = table.seek(0); at >= 0; at = positionAfter(table, key, at)) {
      key = table.keyAt(at);
      const result = first(call(visit, [key, table.valueAt(at)]));
      if (result !== undefined) return result;
    }
    return NO_VALUES;
  },
  foreachi: (args) => {
    const [table, visit] = [tableAt(args, 0), functionAt(args, 1)];
    for (let key = 1, end = table.length(); key <= end; key++) {
      const result = first(call(visit, [key, table.get(key)]));
      if (result !== undefined) return result;
    }
    return NO_VALUES;
  },
  getn: (args) => tableAt(args, 0).length(),
  insert,
  maxn: (args) => {
    const table = tableAt(args, 0);
    let max = 0;
    for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) {
      const key = table.keyAt(at);
      if (typeof key === 'number' && key > max) max = key;
    }
    return max;
  },
  remove,
  setn: (args) => tableAt(args, 0) && fail("'setn' is obsolete"),
  sort,
};
