import type * as Lua from '@dle/lua/internal';
import loadLua from '@dle/lua/internal/load';

let loaded: typeof Lua | undefined;

/**
 * Returns the exports of `@dle/lua`, which are loaded on first use. An embedded node may never run
 * a script.
 */
export function engine(): typeof Lua {
  loaded ??= loadLua();
  return loaded;
}

/** Loads them now. By the first script, an upgrade may have replaced the files of a server. */
export async function preloadLua(): Promise<void> {
  loaded ??= await import('@dle/lua/internal');
}
