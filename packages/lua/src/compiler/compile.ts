import { LuaFunction } from '../runtime/values.js';
import { parse } from '../syntax/parser.js';
import type { Globals } from './emitter.js';
import { FunctionCompiler } from './statements.js';

/** The most characters of source that a message shows as the name of a chunk. */
const SHOWN_SOURCE = 43;

/**
 * Compiles source into a function. The function has no state, so all runs can share it.
 *
 * @throws LuaError for a syntax error
 */
export function compile(source: string, name: string, globals: Globals): LuaFunction {
  const chunk = { source: name, label: labelOf(name, SHOWN_SOURCE) };
  // As in Lua, a syntax error shows 20 more characters of the name.
  const body = parse(source, { source: name, label: labelOf(name, SHOWN_SOURCE + 20) });
  return new LuaFunction(undefined, new FunctionCompiler(chunk, globals, body).compile());
}

function labelOf(name: string, room: number): string {
  const start = name.slice(0, 2 * room).split('\0', 1)[0]!;
  if (start.startsWith('=')) return start.slice(1, room + 17);
  if (start.startsWith('@')) {
    return name.length > room + 10 ? `...${name.slice(-room - 9)}` : start.slice(1);
  }
  const shown = start.split(/[\r\n]/, 1)[0]!.slice(0, room);
  return `[string "${shown}${shown.length < start.length ? '...' : ''}"]`;
}
