import { readlink, realpath } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

/** Resolves links, even if the target does not exist yet. They must not form a loop. */
export async function linkedPath(path: string): Promise<string> {
  const link = await readlink(path).catch(() => undefined);
  // A link that begins with `..` starts from the real directory.
  return link === undefined
    ? resolve(path)
    : linkedPath(resolve(await realpath(dirname(path)), link));
}

/** Paths that stand for standard output. It may not be possible to open it again as a file. */
export const STANDARD_OUTPUT: ReadonlySet<string> = new Set(['-', '/dev/stdout']);
