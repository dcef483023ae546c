/** Checks that the quick tests hold each promise of docs/guarantees.md. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const TABLE = /^\| promise \| test \|\n.*\n((?:\|.*\n)+)/gm;
const CITATION = /\| `([^`]+\.test\.ts)`: "(.+)" \|$/;

/**
 * Returns a failure for each promise that cites no test without the tag `long`.
 * @param {readonly import('./results.mjs').FileResult[]} files the files of a quick run
 * @param {string} root
 */
export function promisesWithoutQuickTest(files, root) {
  const page = join(root, 'docs/guarantees.md');
  const tables = existsSync(page) ? [...readFileSync(page, 'utf8').matchAll(TABLE)] : [];
  /** @param {string} row */
  const isHeld = (row) => {
    const [, file, title] = CITATION.exec(row) ?? [];
    if (file === undefined || title === undefined) return false;
    const path = join(root, file.startsWith('packages/') ? '' : 'apps/server/test', file);
    return files.some(
      (one) => join(one.path) === path && one.tests.some(({ name }) => name.includes(title)),
    );
  };
  return tables
    .flatMap(([, rows = '']) => rows.trimEnd().split('\n'))
    .filter((row) => !isHeld(row))
    .map((row) => `no quick test holds this promise of docs/guarantees.md: ${row}`);
}
