/** As `load-server.cts`, for the code that reads the files of a directory. */
function loadReader(): typeof import('./embedded-reader.js') {
  return require('./embedded-reader.js');
}

export = loadReader;
