import loadLua from '@dle/lua/internal';

let loaded: ReturnType<typeof loadLua> | undefined;

/** The exports of `@dle/lua`. A node that runs no script never loads them. */
export function engine(): ReturnType<typeof loadLua> {
  loaded ??= loadLua();
  return loaded;
}
