/** Counts the results of test files. */
import { relative } from 'node:path';

/** A test that needs a tool says so in its name or in that of its suite: "(needs strace)". */
const NEED = /\((needs [^)]+)\)/;
/** The variables that decide which cases a test has. */
const SETTING = /^DLE_(?:TEST_(?:ROTATION|EFFORT|REDIS)|\w*SEEDS?)$/;
const SLOWEST = 20;

/**
 * @typedef {{ name: string, state: string, note: string | undefined, tags: string[] }} TestResult
 * @typedef {{ path: string, state: string, seconds: number, tests: TestResult[] }} FileResult
 * @typedef {object} Report
 * @property {FileResult[]} files
 * @property {string[]} failures those that belong to no file
 * @property {string} [left] what the next tier adds
 * @typedef {{ name: string, seconds: number }} Timed
 * @typedef {Timed & { isOk: boolean }} Step a step of test.sh
 */

/**
 * @param {import('vitest/node').TestModule} module
 * @returns {FileResult}
 */
export function resultOf(module) {
  const tests = [...module.children.allTests()].map((test) => {
    const result = test.result();
    const note = result.state === 'skipped' ? result.note : undefined;
    return { name: test.fullName, state: result.state, note, tags: test.tags };
  });
  const { collectDuration, duration } = module.diagnostic();
  const seconds = (collectDuration + duration) / 1000;
  return { path: module.moduleId, state: module.state(), seconds, tests };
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

  // A file can run in several projects. A test is skipped only if it has run in none.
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
 * @param {readonly Step[]} steps
 */
export function printSum(report, root, steps = []) {
  const { passed, failures, skipped } = count(report.files, root);
  if (passed + failures.length === 0) failures.push('no test was run');
  failures.push(...report.failures, ...steps.filter(({ isOk }) => !isOk).map(({ name }) => name));
  const files = report.files.map((file) => ({ ...file, name: relative(root, file.path) }));
  printSlowest('steps', steps);
  printSlowest('files', files);
  console.log();
  for (const [reason, tests] of skipped) console.log(`${tests} skipped: ${reason}`);
  if (report.left !== undefined) console.log(`Left for ${report.left}`);
  for (const failure of failures) console.log(`failed: ${failure}`);
  const failed = files.filter((file) => count([file], root).failures.length > 0);
  for (const name of new Set(failed.map(({ name }) => name))) {
    console.log(`repeat: ${commandFor(name, root)}`);
  }
  console.log(`${passed} passed, ${failures.length} failed`);
  return failures.length;
}

/**
 * @param {string} kind
 * @param {readonly Timed[]} all
 */
function printSlowest(kind, all) {
  const slowest = all.toSorted((one, other) => other.seconds - one.seconds).slice(0, SLOWEST);
  if (slowest.length > 0) console.log(`\nThe slowest ${kind}:`);
  for (const { name, seconds } of slowest)
    console.log(`${seconds.toFixed(0).padStart(5)} s  ${name}`);
}

/**
 * Returns the command that runs a file again with the same seeds.
 * @param {string} file
 * @param {string} root
 */
function commandFor(file, root) {
  const settings = Object.entries(process.env).filter(([name]) => SETTING.test(name));
  const words = settings.map(([name, value]) => `${name}='${value}'`);
  return [`cd '${root}' &&`, ...words, 'npx vitest run', file].join(' ');
}

/**
 * Exits also if a test has left something open, but only after the output is written.
 * @param {number} failures
 */
export function exitWith(failures) {
  process.stdout.write('', () => process.exit(failures > 0 ? 1 : 0));
}
