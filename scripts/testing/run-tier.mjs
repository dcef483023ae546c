/** Runs the quick tests or all tests in one run of Vitest, and prints their sum. */
import { readFileSync } from 'node:fs';
import { createVitest } from 'vitest/node';
import { PackageReporter } from './package-reporter.mjs';
import { promisesWithoutQuickTest } from './promises.mjs';
import { count } from './results.mjs';

/**
 * Finds the tag `long` of a whole file. Quick runs leave such files out, because Vitest would
 * import them only to skip their tests.
 */
const LONG_FILE = /^(?:\/\/| \*) @module-tag long$/m;

/**
 * Returns the number of failures. Each failed step of test.sh counts as one.
 * @param {string} root the folder of the Vitest configuration
 * @param {'quick' | 'all'} tier
 * @param {readonly string[]} failedSteps
 */
export async function runTier(root, tier, failedSteps) {
  const sum = await runTests(root, tier).catch((error) => {
    console.error(error);
    return { passed: 0, failures: ['the test run itself'], notes: [] };
  });
  const failures = [...sum.failures, ...failedSteps];
  if (sum.passed + sum.failures.length === 0) failures.push('no test was run');
  console.log();
  for (const note of sum.notes) console.log(note);
  for (const failure of failures) console.log(`failed: ${failure}`);
  console.log(`${sum.passed} passed, ${failures.length} failed`);
  return failures.length;
}

/**
 * @param {string} root
 * @param {'quick' | 'all'} tier
 */
async function runTests(root, tier) {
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
    const files = await vitest.globTestSpecifications();
    const chosen = isQuick ? quickFiles(files) : files;
    const { testModules, unhandledErrors } = await vitest.runTestSpecifications(chosen, true);
    const { passed, failures, skipped, long } = count(testModules, root, isQuick);
    failures.push(...unhandledErrors.map((error) => `outside of a test: ${messageOf(error)}`));
    failures.push(...promisesWithoutQuickTest(testModules, root));
    const notes = [...skipped].map(([reason, tests]) => `${tests} skipped: ${reason}`);
    if (isQuick) {
      const longFiles = new Set(files.map(({ moduleId }) => moduleId).filter(isLong)).size;
      notes.push(
        'Left for ./scripts/test.sh --all:',
        `  ${longFiles} long test files, and ${long} long tests in other files`,
        '  the store once more without the native addon, and net without direct I/O',
        '  the checks of the packed packages, of the installation from git, and of Windows',
      );
    }
    return { passed, failures, notes };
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

/** @param {string} file */
function isLong(file) {
  return LONG_FILE.test(readFileSync(file, 'utf8'));
}

/** @param {any} error as a worker has sent it: not an instance of `Error` */
function messageOf(error) {
  return String(error?.message ?? error).split('\n')[0];
}
