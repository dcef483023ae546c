import loadLua from '@dle/lua/internal';

let loaded: ReturnType<typeof loadLua> | undefined;

/**
 * The exports of `@dle/lua`. An embedded node without a Redis port loads them only if it
 * leads, with the first script.
 */
export function engine(): ReturnType<typeof loadLua> {
  loaded ??= loadLua();
  return loaded;
}
