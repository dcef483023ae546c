import { settle, work } from './budget.js';
import type { Site } from './instruction.js';
import type { Coroutine, Frame, LuaFunction, LuaTable, Value } from './values.js';

/** The site of the calls that library functions make. */
export const NATIVE_SITE: Site = {
  chunk: { source: '=[C]', label: '[C]' },
  line: -1,
  left: undefined,
  right: undefined,
};

/**
 * An error that `pcall` catches. It does not extend `Error`, because a stack trace would only cost
 * time.
 */
export class LuaError {
  readonly value: Value;
  /** The `source` of the chunk that raised it, and the line there. */
  readonly source: string;
  readonly line: number;

  constructor(value: Value, site: Site = currentSite()) {
    work(3_000);
    this.value = typeof value === 'string' ? settle(value) : value;
    this.source = site.chunk.source;
    this.line = site.line;
  }
}

/** The deepest recursion of the decoders and encoders. It fills about half of the stack of Node. */
const MAX_LEVELS = 2_000;

interface Calls {
  /** The frame of the running Lua function, or of the caller of the running library function. */
  frame: Frame | undefined;
  /** Where the running library function was called. */
  site: Site;
  /** The calls in progress that libraries and operators have made. They need the stack of Node. */
  nested: number;
  /** The depth of the recursion inside a library. */
  levels: number;
  coroutine: Coroutine | undefined;
  stringMetatable: LuaTable | undefined;
}

/** One script runs at a time, and to its end, so all interpreters share this state. */
export const calls: Calls = {
  frame: undefined,
  site: NATIVE_SITE,
  nested: 0,
  levels: 0,
  coroutine: undefined,
  stringMetatable: undefined,
};

/** Where the running library function was called. */
export function currentSite(): Site {
  return calls.site;
}

/**
 * Returns the function that is `level` calls below the running library function, and its current
 * site. Both are missing for a frame that a tail call has replaced. Returns undefined if the stack
 * is not that deep.
 */
export function callAt(
  level: number,
): { callee?: LuaFunction | undefined; site?: Site } | undefined {
  let { frame, site } = calls;
  for (let left = level - 1; frame !== undefined; frame = frame.caller) {
    if (left === 0) return { callee: frame.callee, site };
    if (left <= frame.tailCalls) return {};
    work(10);
    left -= frame.tailCalls + 1;
    site = frame.site;
  }
  return undefined;
}

/** Counts a level of recursion. After an error, whatever catches it restores the count. */
export function descend(): void {
  if (++calls.levels > MAX_LEVELS) fail('stack overflow');
}

export function ascend(): void {
  calls.levels--;
}

/** The beginning of a message, such as `file:3: `. */
export function where(site: Site): string {
  return site.line < 0 ? '' : `${site.chunk.label}:${site.line}: `;
}

/** Raises a Lua error whose message begins with its place. */
export function fail(message: string, site: Site = currentSite()): never {
  throw new LuaError(where(site) + message, site);
}
