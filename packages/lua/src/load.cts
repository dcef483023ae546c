/**
 * Loads the engine on the first call, without waiting. This file is CommonJS because bundlers
 * follow `require`, and do not follow `createRequire`.
 */
function loadLua(): typeof import('./internal.js') {
  return require('./internal.js');
}

export = loadLua;
