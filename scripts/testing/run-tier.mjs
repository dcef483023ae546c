/** Runs the quick tests or all tests in one run of Vitest. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createVitest } from 'vitest/node';
import { REPOSITORY } from '../workspace.mjs';
import { PackageReporter } from './package-reporter.mjs';
import { resultOf } from './results.mjs';

/** @typedef {import('./results.mjs').Report} Report */

/**
 * Finds the tag `long` of a whole file. Quick runs leave such files out, because Vitest would
 * import them only to skip their tests.
 */
const LONG_FILE = /^(?:\/\/| \*) @module-tag long$/m;

/** Lets test clusters start from the bundle, which takes a quarter of the time of the modules. */
export function useBundle() {
  process.env.DLE_TEST_BIN ??= join(REPOSITORY, 'apps/dle/bin');
}

/**
 * @param {string} root the folder of the Vitest configuration
 * @param {'quick' | 'all'} tier
 * @param {{ filters?: string[], done?: Report }} options `filters` are parts of file names. `done`
 *   is a quick run, whose tests are left out.
 * @returns {Promise<Report>}
 */
export function runTier(root, tier, { filters = [], done }) {
  return runTests(root, tier, filters, done).catch((error) => {
    console.error(error);
    return { files: [], failures: ['the test run itself'], left: [] };
  });
}

/**
 * @param {string} root
 * @param {'quick' | 'all'} tier
 * @param {string[]} filters
 * @param {Report | undefined} done
 */
async function runTests(root, tier, filters, done) {
  // The command `vitest` sets this too.
  process.env.NODE_ENV ??= 'test';
  const isQuick = tier === 'quick';
  const vitest = await createVitest('test', {
    root,
    watch: false,
    // A forgotten `.only` would hide the other tests of its file.
    allowOnly: false,
    reporters: [new PackageReporter()],
    ...(isQuick && { tagsFilter: ['!long'] }),
  });
  try {
    await vitest.standalone();
    const all = await vitest.globTestSpecifications(filters);
    const chosen = isQuick ? quickFiles(all) : done ? remainingFiles(all, done) : all;
    const { testModules, unhandledErrors } = await vitest.runTestSpecifications(chosen, true);
    const failures = unhandledErrors.map((error) => `outside of a test: ${messageOf(error)}`);
    const files = testModules.map(resultOf);
    if (!isQuick) return { files, failures, left: [] };
    const left = new Set(all.map(({ moduleId }) => moduleId).filter(isLong));
    for (const file of files) {
      if (file.tests.some((test) => test.isLong)) left.add(file.path);
      file.tests = file.tests.filter((test) => !test.isLong);
    }
    return { files, failures, left: [...left] };
  } finally {
    await vitest.close();
  }
}

/**
 * Returns the files without the tag `long`. A file that runs in several projects runs only in the
 * last.
 * @param {readonly import('vitest/node').TestSpecification[]} files
 */
function quickFiles(files) {
  const position = (/** @type {(typeof files)[number]} */ { project }) =>
    project.vitest.projects.indexOf(project);
  const sorted = files.toSorted((one, other) => position(one) - position(other));
  const byPath = new Map(sorted.map((file) => [file.moduleId, file]));
  return [...byPath.values()].filter(({ moduleId }) => !isLong(moduleId));
}

/**
 * Returns what the quick run `done` has left: whole files, and the long tests of its own files.
 * @param {readonly import('vitest/node').TestSpecification[]} files
 * @param {Report} done
 */
function remainingFiles(files, done) {
  const paths = new Set(done.files.map(({ path }) => path));
  const begun = new Set(quickFiles(files).filter(({ moduleId }) => paths.has(moduleId)));
  return files.flatMap((file) => {
    if (!begun.has(file)) return file;
    if (!done.left.includes(file.moduleId)) return [];
    return file.project.createSpecification(file.moduleId, { testTagsFilter: ['long'] });
  });
}

/** @param {string} file */
export function isLong(file) {
  return LONG_FILE.test(readFileSync(file, 'utf8'));
}

/** @param {any} error as a worker has sent it: not an instance of `Error` */
function messageOf(error) {
  return String(error?.message ?? error).split('\n')[0];
}
