/* The parts of the package that are loaded at their first use. */
import { DleError } from '@dle/common';
import parts from './load-parts.cjs';

export function withServer<Result>(
  use: (server: ReturnType<typeof parts.server>) => Promise<Result>,
): Promise<Result> {
  return withPart(parts.server, 'embedded-server.js', use);
}

export function withReader<Result>(
  use: (reader: ReturnType<typeof parts.reader>) => Promise<Result>,
): Promise<Result> {
  return withPart(parts.reader, 'embedded-reader.js', use);
}

/** Calls `use` with a part: at once if `require` can load it, and else after an `import()`. */
function withPart<Part extends { readonly DleError: unknown }, Result>(
  load: () => Part,
  file: string,
  use: (part: Part) => Promise<Result>,
): Promise<Result> {
  // Bundlers must not follow the `import()`, so the path is put together when it runs.
  const imported = (): Promise<Part> =>
    import(/* webpackIgnore: true */ /* @vite-ignore */ ['.', file].join('/'));
  let part: Part;
  try {
    part = load();
  } catch (thrown) {
    // Some runtimes cannot `require` an ES module, and Node cannot while it is still importing a
    // part of that module.
    return imported().then(use, () => Promise.reject(thrown));
  }
  // Under tsx, `require` loads a second copy of all modules, with another `DleError`. Use
  // `import()` then.
  return part.DleError === DleError ? use(part) : imported().then(use);
}
