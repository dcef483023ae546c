/** Counts the results of test files. */
import { relative } from 'node:path';

/** A test that needs a tool says so in its name or in that of its suite: "(needs strace)". */
const NEED = /\((needs [^)]+)\)/;

/**
 * Results are plain data, because each package is tested in a process of its own.
 * @typedef {{ name: string, state: string, note: string | undefined, isLong: boolean }} TestResult
 * @typedef {{ path: string, state: string, tests: TestResult[] }} FileResult
 * @typedef {object} Report
 * @property {FileResult[]} files
 * @property {string[]} failures those that belong to no file
 * @property {string[]} left the files with long tests that were left out
 */

/**
 * @param {import('vitest/node').TestModule} module
 * @returns {FileResult}
 */
export function resultOf(module) {
  const tests = [...module.children.allTests()].map((test) => {
    const result = test.result();
    const note = result.state === 'skipped' ? result.note : undefined;
    return { name: test.fullName, state: result.state, note, isLong: test.tags.includes('long') };
  });
  return { path: module.moduleId, state: module.state(), tests };
}

/** @param {readonly Report[]} reports */
export function merge(reports) {
  return {
    files: reports.flatMap(({ files }) => files),
    failures: reports.flatMap(({ failures }) => failures),
    left: reports.flatMap(({ left }) => left),
  };
}

/**
 * Returns the number of passed tests, a line for each failure, and the skipped tests by reason.
 * @param {readonly FileResult[]} files
 * @param {string} root paths are relative to this folder
 */
export function count(files, root) {
  const all = files.flatMap(({ path, tests }) => {
    const file = relative(root, path);
    return tests.map((test) => ({ ...test, file, title: `${file} > ${test.name}` }));
  });
  const inState = (/** @type {string} */ state) => all.filter((test) => test.state === state);

  const failures = inState('failed').map(({ title }) => title);
  for (const { path, state, tests } of files) {
    // A file also fails without a failed test: if an import or a hook has failed, or the worker has
    // died.
    const hasEnded = state === 'passed' || state === 'skipped';
    const hasFailedTest = tests.some((test) => test.state === 'failed');
    if (!hasEnded && !hasFailedTest) failures.push(relative(root, path));
  }

  // A file can run in several projects and tiers. A test is skipped only if it has run in none.
  const counted = new Set([...inState('passed'), ...inState('failed')].map(({ title }) => title));
  const skipped = new Map();
  for (const { title, name, note, file } of inState('skipped')) {
    if (counted.has(title)) continue;
    counted.add(title);
    const reason = note ?? NEED.exec(name)?.[1] ?? `in ${file}`;
    skipped.set(reason, (skipped.get(reason) ?? 0) + 1);
  }
  return { passed: inState('passed').length, failures, skipped };
}

/**
 * Prints the sum, whose last line is "N passed, N failed". Returns the number of failures.
 * @param {Report} report
 * @param {string} root
 */
export function printSum(report, root) {
  const { passed, failures, skipped } = count(report.files, root);
  if (passed + failures.length === 0) failures.push('no test was run');
  failures.push(...report.failures);
  console.log();
  for (const [reason, tests] of skipped) console.log(`${tests} skipped: ${reason}`);
  if (report.left.length > 0) {
    console.log(`Left for --all: the long tests of ${report.left.length} files`);
  }
  for (const failure of failures) console.log(`failed: ${failure}`);
  console.log(`${passed} passed, ${failures.length} failed`);
  return failures.length;
}

/**
 * Exits also if a test has left something open, but only after the output is written.
 * @param {number} failures
 */
export function exitWith(failures) {
  process.stdout.write('', () => process.exit(failures > 0 ? 1 : 0));
}
