import { call, Lua, LuaError, type Spend } from '../src/index.js';
import { stringOf } from '../src/library/base.js';
import { NO_VALUES } from '../src/runtime/values.js';

const lua = new Lua();

/** Runs a script, and returns its results with commas between them, or `error: ` and its error. */
export function run(source: string, spend: Spend = () => {}): string {
  try {
    return lua.run({ spend }, () =>
      [call(lua.compile(source, '@test'), NO_VALUES)].flat().map(stringOf).join(', '),
    );
  } catch (thrown) {
    if (thrown instanceof LuaError) return `error: ${thrown.value}`;
    throw thrown;
  }
}
