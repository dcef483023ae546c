export { type Limits, Lua, type LuaOptions } from './lua.js';
export { allocate, type Spend, work } from './runtime/budget.js';
export { call } from './runtime/call.js';
export { fail, LuaError } from './runtime/stack.js';
export {
  first,
  LuaFunction,
  LuaTable,
  type Native,
  type Results,
  type Value,
  type Values,
} from './runtime/values.js';
