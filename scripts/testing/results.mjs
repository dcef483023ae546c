/** Counts the results of test files. */
import { relative } from 'node:path';

/** A test that needs a tool says so in its name or in that of its suite: "(needs strace)". */
const NEED = /\((needs [^)]+)\)/;

/**
 * @typedef {import('vitest/node').TestModule} TestModule
 * @typedef {object} Results
 * @property {number} passed
 * @property {string[]} failures one line for each
 * @property {Map<string, number>} skipped the number of skipped tests for each reason
 * @property {number} long the number of long tests that were left out
 */

/**
 * @param {readonly TestModule[]} modules
 * @param {string} root paths are relative to this folder
 * @param {boolean} isQuick whether the long tests were left out
 * @returns {Results}
 */
export function count(modules, root, isQuick = false) {
  const tests = modules.flatMap((module) => [...module.children.allTests()]);
  const fileOf = (/** @type {TestModule} */ { moduleId }) => relative(root, moduleId);
  const nameOf = (/** @type {import('vitest/node').TestCase} */ test) =>
    `${fileOf(test.module)} > ${test.fullName}`;
  const inState = (/** @type {string} */ state) =>
    tests.filter((test) => test.result().state === state);

  const failures = inState('failed').map(nameOf);
  for (const module of modules) {
    // A file also fails without a failed test: if an import or a hook has failed, or the worker has
    // died.
    const hasEnded = module.state() === 'passed' || module.state() === 'skipped';
    const hasFailedTest = [...module.children.allTests('failed')].length > 0;
    if (!hasEnded && !hasFailedTest) failures.push(fileOf(module));
  }

  // A file can run in several projects. A test is skipped only if it has run in none of them.
  const counted = new Set([...inState('passed'), ...inState('failed')].map(nameOf));
  const skipped = new Map();
  let long = 0;
  for (const test of inState('skipped')) {
    if (counted.has(nameOf(test))) continue;
    counted.add(nameOf(test));
    const result = test.result();
    const note = result.state === 'skipped' ? result.note : undefined;
    const reason = note ?? NEED.exec(test.fullName)?.[1] ?? `in ${fileOf(test.module)}`;
    if (isQuick && test.tags.includes('long')) long++;
    else skipped.set(reason, (skipped.get(reason) ?? 0) + 1);
  }
  return { passed: inState('passed').length, failures, skipped, long };
}
