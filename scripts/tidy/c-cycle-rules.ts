/**
 * Finds C files that use each other, and so cannot be understood or moved separately. Biome's
 * `noImportCycles` does this for TypeScript and JavaScript.
 */
import { posix } from 'node:path';
import { lineAt, type Problem, type Tree } from './tree.ts';

interface Edge {
  to: string;
  file: string;
  line: number;
}

const C_FILE = /\.[ch]$/;
const C_INCLUDE = /^#include "(.+)"/gm;
/** Comments, strings, and declarations of functions. A name in them is not a use. */
const C_IGNORED = /\/\*[\s\S]*?\*\/|\/\/.*|"(?:\\.|[^"\\\n])*"|^\w[\w *]*\([^;{]*\);/gm;
/** The definition of a function that other files can call. */
const C_DEFINITION = /^(?!static)\w[\w *]*?(\w+)\([^;{]*\{/gm;

/** Reports each cycle once, at the use that closes it. */
export function* cCycleProblems(tree: Tree): Generator<Problem> {
  const edges = usesBetweenCFiles(tree);
  const finished = new Set();
  const trail = [] as string[];

  function* walk(path: string): Generator<Problem> {
    trail.push(path);
    for (const { to, file, line } of edges.get(path) ?? []) {
      const start = trail.indexOf(to);
      if (start !== -1) {
        const cycle = [...trail.slice(start), to].join(' → ');
        const message = `these files form a cycle: ${cycle}; move what both need to a file of its own`;
        yield { file, line, message };
      } else if (!finished.has(to)) yield* walk(to);
    }
    trail.pop();
    finished.add(path);
  }
  for (const path of edges.keys()) if (!finished.has(path)) yield* walk(path);
}

/**
 * A C file and its header count as one. It uses another one if it includes its header, or names one
 * of its functions.
 */
function usesBetweenCFiles({ files }: Tree): Map<string, Edge[]> {
  const paths = new Set(files.map(({ path }) => path));
  const unitOf = (path: string) => {
    const source = path.replace(C_FILE, '.c');
    return paths.has(source) ? source : path;
  };
  const sources = files
    .filter(({ path }) => C_FILE.test(path))
    .map(({ path, lines }) => {
      const text = lines.join('\n');
      return { path, text, code: text.replace(C_IGNORED, (part) => part.replace(/./g, ' ')) };
    });
  const definedIn = new Map(
    sources.flatMap(({ path, code }) =>
      [...code.matchAll(C_DEFINITION)].map(([, name]) => [name, path]),
    ),
  );
  const edges: Map<string, Edge[]> = new Map();
  for (const { path, text, code } of sources) {
    const from = unitOf(path);
    const found = edges.get(from) ?? [];
    edges.set(from, found);
    const add = (used: string | undefined, offset: number) => {
      const to = used && unitOf(used);
      if (!to || to === from || found.some((edge) => edge.to === to)) return;
      found.push({ to, file: path, line: lineAt(text, offset) });
    };
    for (const { 1: name, index } of text.matchAll(C_INCLUDE))
      add(posix.join(posix.dirname(path), name), index);
    for (const { 0: name, index } of code.matchAll(/\w+/g)) add(definedIn.get(name), index);
  }
  return edges;
}
