/** Checks that the tests of each CI run hold each promise of docs/guarantees.md. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FileResult } from './results.ts';
import { TIERS } from './tiers.ts';

const TABLE = /^\| promise \| test \|\n.*\n((?:\|.*\n)+)/gm;
const CITATION = /\| `([^`]+\.test\.ts)`: "(.+)" \|$/;

/** Returns a failure for each promise that cites no test of CI. `files` include the long tests. */
export function promisesWithoutTest(files: readonly FileResult[], root: string): string[] {
  const page = join(root, 'docs/guarantees.md');
  const tables = existsSync(page) ? [...readFileSync(page, 'utf8').matchAll(TABLE)] : [];
  const isInCi = (tags: readonly string[]) => !TIERS.all.leftOut.some((tag) => tags.includes(tag));
  const isHeld = (row: string) => {
    const [, file, title] = CITATION.exec(row) ?? [];
    if (file === undefined || title === undefined) return false;
    const path = join(root, /^(packages|apps)\//.test(file) ? '' : 'apps/server/test', file);
    return files.some(
      (one) =>
        join(one.path) === path &&
        one.tests.some(({ name, tags }) => name.includes(title) && isInCi(tags)),
    );
  };
  return tables
    .flatMap(([, rows = '']) => rows.trimEnd().split('\n'))
    .filter((row) => !isHeld(row))
    .map((row) => `no test of CI holds this promise of docs/guarantees.md: ${row}`);
}
