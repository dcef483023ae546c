import { mkdirSync, mkdtempDisposableSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/** File system types of tmpfs and ramfs on Linux, as returned by statfs. */
const IN_MEMORY = new Set([0x01021994, 0x858458f6]);

/**
 * Resolves `path` from the directory in which the command was typed. A package manager runs scripts
 * in the directory of their package.
 */
export function fromWhereTyped(path: string): string {
  return resolve(process.env.INIT_CWD ?? process.cwd(), path);
}

/** Whether the directory is in memory, where flushes are free and protect nothing. */
export function isInMemory(directory: string): boolean {
  return IN_MEMORY.has(statfsSync(directory).type);
}

/**
 * Calls `work` with a new directory in `parent`, and removes the directory afterwards in all cases.
 */
export async function withDataDirectory<Result>(
  parent: string | undefined,
  work: (directory: string) => Promise<Result>,
): Promise<Result> {
  const home = parent === undefined ? defaultParent() : fromWhereTyped(parent);
  mkdirSync(home, { recursive: true });
  using directory = mkdtempDisposableSync(join(home, 'dle-bench-'));
  return await work(directory.path);
}

/** Returns the directory of the system for temporary files, or another one if that is in memory. */
function defaultParent(): string {
  return isInMemory(tmpdir()) ? fromWhereTyped('.') : tmpdir();
}
