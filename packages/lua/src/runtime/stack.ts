import { work } from './budget.js';
import type { Frame, LuaTable, Value } from './values.js';

/** A piece of source. */
export interface Chunk {
  /** As it was given, such as `@file`. */
  readonly source: string;
  /** As messages show it. */
  readonly label: string;
}

/** A place in the source that can fail or call a function. */
export interface Site {
  readonly chunk: Chunk;
  /** -1 outside of Lua code. */
  readonly line: number;
  /** The JavaScript frames between the start of the function and a function called from here. */
  readonly frames: number;
  /** The variables that the operands come from, such as `local 'x'`. */
  readonly left: string | undefined;
  readonly right: string | undefined;
}

/** Where the functions of the libraries call other functions. */
export const NATIVE_SITE: Site = {
  chunk: { source: '=[C]', label: '[C]' },
  line: -1,
  frames: 8,
  left: undefined,
  right: undefined,
};

/** An error that `pcall` catches. It is no `Error`, because a stack trace would only cost time. */
export class LuaError {
  readonly value: Value;
  /** The `source` of the chunk that raised it, and the line there. */
  readonly source: string;
  readonly line: number;

  constructor(value: Value, site: Site = currentSite()) {
    work(3_000);
    this.value = value;
    this.source = site.chunk.source;
    this.line = site.line;
  }
}

/** Fills about half of the stack of Node. The rest is for the host, the parser and patterns. */
const MAX_FRAMES = 4_000;

interface Calls {
  /** The site of each call in progress, up to `top`. */
  readonly sites: Site[];
  top: number;
  /** The sum of their `frames`. */
  frames: number;
  tail: Frame | undefined;
  stringMetatable: LuaTable | undefined;
}

/** One script runs at a time, and to its end, so all interpreters share this state. */
export const calls: Calls = {
  sites: [NATIVE_SITE],
  top: 0,
  frames: 0,
  tail: undefined,
  stringMetatable: undefined,
};

/** Where the running function was called. */
export function currentSite(): Site {
  return calls.sites[calls.top]!;
}

/** Counts the frames of a recursion. After an error, whatever catches it restores the count. */
export function descend(frames: number, site: Site = currentSite()): void {
  calls.frames += frames;
  if (calls.frames > MAX_FRAMES) fail(site.line < 0 ? 'C stack overflow' : 'stack overflow', site);
}

export function ascend(frames: number): void {
  calls.frames -= frames;
}

/** The beginning of a message, such as `file:3: `. */
export function where(site: Site): string {
  return site.line < 0 ? '' : `${site.chunk.label}:${site.line}: `;
}

/** Raises a Lua error whose message begins with its place. */
export function fail(message: string, site: Site = currentSite()): never {
  throw new LuaError(where(site) + message, site);
}
