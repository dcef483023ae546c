import loadLua from '@dle/lua/internal';

let loaded: ReturnType<typeof loadLua> | undefined;

/**
 * Returns the exports of `@dle/lua`, which are loaded on first use. An embedded node without a
 * Redis port needs them only when it runs a script as the leader.
 */
export function engine(): ReturnType<typeof loadLua> {
  loaded ??= loadLua();
  return loaded;
}
