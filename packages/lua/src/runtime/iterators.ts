import { intAt, tableAt } from './arguments.js';
import { rawEquals } from './operations.js';
import { LuaError } from './stack.js';
import { LuaFunction, type LuaTable, NO_VALUES, type Value } from './values.js';

/**
 * Returns the position of the key that follows `key`, or -1. `last` is a hint for the position of
 * `key`, which new keys may have changed.
 */
export function positionAfter(table: LuaTable, key: Value, last = -1): number {
  if (key === undefined) return table.seek(0);
  const position = last >= 0 && rawEquals(table.keyAt(last), key) ? last : table.positionOf(key);
  if (position < 0) throw new LuaError("invalid key to 'next'");
  return table.seek(position + 1);
}

/** The iterator of `pairs`. A `for` recognizes it, and walks the table without calls. */
export const NEXT: LuaFunction = new LuaFunction((args) => {
  const table = tableAt(args, 0);
  const position = positionAfter(table, args[1]);
  return position < 0 ? undefined : [table.keyAt(position), table.valueAt(position)];
});

/** The iterator of `ipairs`, which a `for` also recognizes. */
export const NEXT_INDEX: LuaFunction = new LuaFunction((args) => {
  const key = intAt(args, 1) + 1;
  const value = tableAt(args, 0).get(key);
  return value === undefined ? NO_VALUES : [key, value];
});
