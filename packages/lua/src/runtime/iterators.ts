import { intAt, tableAt } from './arguments.js';
import { LuaError } from './stack.js';
import { LuaFunction, NO_VALUES } from './values.js';

/** The iterator of `pairs`. A `for` recognizes it, and walks the table without calls. */
export const NEXT: LuaFunction = new LuaFunction((args) => {
  const table = tableAt(args, 0);
  const previous = args[1] === undefined ? -1 : table.positionOf(args[1]);
  if (previous < 0 && args[1] !== undefined) throw new LuaError("invalid key to 'next'");
  const position = table.seek(previous + 1);
  return position < 0 ? undefined : [table.keyAt(position), table.valueAt(position)];
});

/** The same for `ipairs`. */
export const NEXT_INDEX: LuaFunction = new LuaFunction((args) => {
  const key = intAt(args, 1) + 1;
  const value = tableAt(args, 0).get(key);
  return value === undefined ? NO_VALUES : [key, value];
});
