/** Checks that all files name the same version. */
import { versionPattern } from '../release/version-places.ts';
import type { Problem, Tree } from './tree.ts';

export function* versionProblems({ files, packages }: Tree): Generator<Problem> {
  const version = packages[0]?.manifest.version;
  for (const { path, lines } of files) {
    const pattern = versionPattern(path);
    if (pattern === undefined) continue;
    for (const [index, text] of lines.entries()) {
      for (const found of (text.match(pattern) ?? []).filter((found) => found !== version)) {
        const message = `version ${found}, not ${version}: all packages share one`;
        yield { file: path, line: index + 1, message };
      }
    }
  }
}
