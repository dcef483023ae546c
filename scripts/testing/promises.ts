/** Checks that the tests of each CI run hold each promise of docs/guarantees.md. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const TABLE = /^\| promise \| test \|\n.*\n((?:\|.*\n)+)/gm;
const CITATION = /\| `([^`]+\.test\.ts)`: "(.+)" \|$/;

/**
 * Returns a failure for each promise that cites no test without the tag `release`.
 * @param {readonly import('./results.ts').FileResult[]} files of a run with the long tests
 * @param {string} root
 */
export function promisesWithoutTest(files, root) {
  const page = join(root, 'docs/guarantees.md');
  const tables = existsSync(page) ? [...readFileSync(page, 'utf8').matchAll(TABLE)] : [];
  /** @param {string} row */
  const isHeld = (row) => {
    const [, file, title] = CITATION.exec(row) ?? [];
    if (file === undefined || title === undefined) return false;
    const path = join(root, /^(packages|apps)\//.test(file) ? '' : 'apps/server/test', file);
    return files.some(
      (one) =>
        join(one.path) === path &&
        one.tests.some(({ name, tags }) => name.includes(title) && !tags.includes('release')),
    );
  };
  return tables
    .flatMap(([, rows = '']) => rows.trimEnd().split('\n'))
    .filter((row) => !isHeld(row))
    .map((row) => `no test of CI holds this promise of docs/guarantees.md: ${row}`);
}
