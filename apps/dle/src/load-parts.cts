/*
 * Loads a part of the package on the first call, without waiting. This file is CommonJS because
 * bundlers follow `require` within one file, and make a second file for `import()`.
 */
export = {
  server: (): typeof import('./embedded-server.js') => require('./embedded-server.js'),
  reader: (): typeof import('./embedded-reader.js') => require('./embedded-reader.js'),
};
