export { stringOf } from './library/base.js';
export { type Limits, Lua, type LuaOptions } from './lua.js';
export { allocate, joinStrings, SLICE, type Spend, touch, work } from './runtime/budget.js';
export { call, protectedCall } from './runtime/call.js';
export { formatNumber, toInteger, toNumber, toText } from './runtime/numbers.js';
export { fail, LuaError } from './runtime/stack.js';
export { byteSet, find, skip, untilZero } from './runtime/text.js';
export { TextBuilder } from './runtime/text-builder.js';
export {
  first,
  LuaFunction,
  LuaTable,
  type Native,
  NO_VALUES,
  type Results,
  type Value,
  type Values,
} from './runtime/values.js';
