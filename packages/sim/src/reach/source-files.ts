import { readdirSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { fileURLToPath } from 'node:url';

const BUILD = new URL('.', import.meta.resolve('@dle/server'));
const SOURCES = new URL('../src/', BUILD);
/** A file counts as run when this share of its functions has run. One constructor proves little. */
const LEAST_SHARE = 1 / 2;

interface Functions {
  /** By their offsets in the file. */
  readonly all: Set<number>;
  readonly run: Set<number>;
}

/** Asks V8 which functions of `apps/server/src` have run. */
export class SourceFiles {
  readonly #session = new Session();
  readonly #functions = new Map<string, Functions>();

  /** To be called before the server is loaded. V8 lists no functions that were compiled before. */
  async begin(): Promise<void> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.startPreciseCoverage', { callCount: false });
  }

  /** Returns the files that have not run so far, as paths below `src`. */
  async unreached(): Promise<string[]> {
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    for (const { url, functions } of result.filter(({ url }) => url.startsWith(BUILD.href))) {
      const path = url.slice(BUILD.href.length).replace(/\.js$/, '.ts');
      const known = this.#functions.get(path) ?? { all: new Set(), run: new Set() };
      this.#functions.set(path, known);
      for (const { functionName, ranges } of functions) {
        const { startOffset, count } = ranges[0]!;
        // The module itself, and the initial values of fields.
        if (startOffset === 0 || functionName.startsWith('<')) continue;
        known.all.add(startOffset);
        if (count > 0) known.run.add(startOffset);
      }
    }
    return sourcePaths().filter((path) => !this.#hasRun(path));
  }

  #hasRun(path: string): boolean {
    const known = this.#functions.get(path);
    if (known !== undefined) return known.run.size >= LEAST_SHARE * known.all.size;
    // A file of types is never loaded.
    const built = readFileSync(new URL(path.replace(/\.ts$/, '.js'), BUILD), 'utf8');
    return /^export \{\};$/m.test(built);
  }
}

export function sourcePaths(): string[] {
  return readdirSync(fileURLToPath(SOURCES), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.startsWith('test-support'))
    .map((path) => path.replaceAll('\\', '/'))
    .sort();
}
