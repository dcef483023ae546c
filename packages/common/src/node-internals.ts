/*
 * Decides whether dle may rely on behavior that Node and V8 do not promise. "Versions of Node" in
 * docs/install.md lists each such reliance, and the documented way that dle takes otherwise.
 */

/** The newest major version of Node with which all tests have passed. */
const NEWEST_TESTED_NODE = 26;

/** Whether this runtime is Node, in a version whose internals dle was tested with. */
export function knowsNodeInternals(): boolean {
  const { node, bun, deno } = process.versions;
  return (bun ?? deno) === undefined && Number.parseInt(node, 10) <= NEWEST_TESTED_NODE;
}

/** Sets flags of V8, and returns whether that is allowed. Call it only before a node serves. */
export function setV8Flags(flags: string): boolean {
  if (!knowsNodeInternals() || process.env.DLE_V8_FLAGS === '0') return false;
  process.getBuiltinModule('node:v8').setFlagsFromString(flags);
  return true;
}

type Collect = (options?: { readonly type: 'minor' }) => void;

let collector: Collect | undefined;

/**
 * Returns the function `gc`, if it can be had. The first call sets `--expose-gc` for a moment,
 * because V8 adds the function to the contexts that are created meanwhile.
 */
export function garbageCollector(): Collect | undefined {
  const find = () => process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc');
  collector ??= globalThis.gc ?? find();
  const isRefused = () =>
    /-no[-_]?expose[-_]gc/.test(`${process.env.NODE_OPTIONS} ${process.execArgv}`);
  if (collector === undefined && !isRefused() && setV8Flags('--expose-gc')) {
    collector = find();
    setV8Flags('--no-expose-gc');
  }
  return collector;
}
