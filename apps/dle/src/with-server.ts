import { DleError } from '@dle/common';
import loadServer from './load-server.cjs';

type Server = ReturnType<typeof loadServer>;

/** Bundlers must not follow the `import()`, so the path is put together when it runs. */
const SERVER_PATH = ['.', 'embedded-server.js'];

function importServer(): Promise<Server> {
  return import(/* webpackIgnore: true */ /* @vite-ignore */ SERVER_PATH.join('/'));
}

/** Calls `start` with the server: at once if `require` can load it, and else after an `import()`. */
export function withServer<Started>(start: (server: Server) => Promise<Started>): Promise<Started> {
  let server: Server;
  try {
    server = loadServer();
  } catch (thrown) {
    // Some runtimes cannot `require` an ES module, and Node cannot while it is still importing a
    // part of that module.
    return importServer().then(start, () => Promise.reject(thrown));
  }
  // Under tsx, `require` loads a second copy of all modules, with another `DleError`. Use
  // `import()` then.
  return server.DleError === DleError ? start(server) : importServer().then(start);
}
