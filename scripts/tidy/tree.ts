/** Reads all files that the rules check: their lines, their code and their imports. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { type WorkspacePackage, workspacePackages } from '../workspace.ts';
import { blankOut } from './blank-out.ts';

/** Folders with generated files and test data, which the rules do not apply to. */
const SKIPPED_FOLDERS = new Set(['node_modules', 'dist', 'testdata', 'coverage']);
/** The data directory of a local cluster. */
const DATA = 'data';
const SOURCE = /\.(?:ts|tsx|mjs|js)$/;
const LOCK_FILE = 'pnpm-lock.yaml';
const TEXT = /\.(?:ts|tsx|mjs|js|json|md|sh|c|h|yaml)$/;
const IMPORT = /(?<![.\w])(?:from\s*|import\s*\(?\s*)(['"]) *\1/g;

interface Import {
  specifier: string;
  line: number;
}

export interface SourceFile {
  /** relative to the top folder, with forward slashes */
  path: string;
  lines: string[];
  /** the text with comments, strings and the like blanked out; '' if not code */
  code: string;
  imports: Import[];
}

export interface Problem {
  file: string;
  /** 1 when the whole file is meant */
  line: number;
  /** what is wrong, and what to do */
  message: string;
}

export interface Tree {
  root: string;
  packages: WorkspacePackage[];
  files: SourceFile[];
}

/** @param root the top folder of the repository */
export function readTree(root: string): Tree {
  const files = listFiles(root, '').map((path) => readSource(root, path));
  return { root, packages: workspacePackages(root), files };
}

function listFiles(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const { name } = entry;
    const path = posix.join(folder, name);
    if (!entry.isDirectory()) return TEXT.test(name) && name !== LOCK_FILE ? [path] : [];
    const isSkipped = SKIPPED_FOLDERS.has(name) || name.startsWith('.') || path === DATA;
    return isSkipped ? [] : listFiles(root, path);
  });
}

function readSource(root: string, path: string): SourceFile {
  const text = readFileSync(join(root, path), 'utf8');
  const code = SOURCE.test(path) ? blankOut(text) : '';
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  return { path, lines, code, imports: findImports(text, code) };
}

function findImports(text: string, code: string): Import[] {
  return [...code.matchAll(IMPORT)].map((match) => {
    const end = match.index + match[0].length - 1;
    const start = code.lastIndexOf(match[1], end - 1) + 1;
    return { specifier: text.slice(start, end), line: lineAt(code, start) };
  });
}

/** Returns the line number, from 1, of `offset`. */
export function lineAt(text: string, offset: number) {
  return text.slice(0, offset).split('\n').length;
}

/**
 * Returns the folder of the package that contains a file, such as `packages/net`. Returns undefined
 * for other files.
 */
export function packageOf(path: string) {
  return /^(?:packages|apps)\/[^/]+(?=\/)/.exec(path)?.[0];
}
