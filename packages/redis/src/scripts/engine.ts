import loadLua from '@dle/lua/internal';

let loaded: ReturnType<typeof loadLua> | undefined;

/** The exports of `@dle/lua`. An embedded node loads them with its first script. */
export function engine(): ReturnType<typeof loadLua> {
  loaded ??= loadLua();
  return loaded;
}
