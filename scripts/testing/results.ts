/** Counts the results of test files. */
import { relative } from 'node:path';
import type { TestModule } from 'vitest/node';
import type { StepResult } from './steps.ts';
import type { Budgets } from './tiers.ts';

/** A test that needs a tool says so in its name or in that of its suite: "(needs strace)". */
const NEED = /\((needs [^)]+)\)/;
/** The variables that decide which cases a test has. */
const SETTING = /^DLE_(?:TEST_(?:ROTATION|EFFORT|REDIS)|\w*SEEDS?)$/;
const SLOWEST = 20;

interface TestResult {
  readonly name: string;
  readonly state: string;
  readonly note: string | undefined;
  readonly tags: readonly string[];
}

export interface FileResult {
  readonly path: string;
  readonly state: string;
  readonly seconds: number;
  tests: TestResult[];
}

export interface Report {
  readonly files: readonly FileResult[];
  /** The failures that belong to no file. */
  readonly failures: string[];
  /** What the next tier adds. */
  readonly left?: string;
}

interface Timed {
  readonly name: string;
  readonly seconds: number;
}

/** A run of test.sh: the results of its steps before the tests, and the times of it. */
export interface Run {
  readonly steps: readonly StepResult[];
  readonly budgets: Budgets;
  readonly seconds: number;
  readonly testSeconds: number;
}

export function resultOf(module: TestModule): FileResult {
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
 * Paths are relative to `root`.
 */
export function count(files: readonly FileResult[], root: string) {
  const all = files.flatMap(({ path, tests }) => {
    const file = relative(root, path);
    return tests.map((test) => ({ ...test, file, title: `${file} > ${test.name}` }));
  });
  const inState = (state: string) => all.filter((test) => test.state === state);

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
  const skipped = new Map<string, number>();
  for (const { title, name, note, file } of inState('skipped')) {
    if (counted.has(title)) continue;
    counted.add(title);
    const reason = note ?? NEED.exec(name)?.[1] ?? `in ${file}`;
    skipped.set(reason, (skipped.get(reason) ?? 0) + 1);
  }
  return { passed: inState('passed').length, failures, skipped };
}

/** Prints the sum, whose last line is "N passed, N failed". Returns the number of failures. */
export function printSum(report: Report, root: string, run?: Run): number {
  const { passed, failures, skipped } = count(report.files, root);
  const steps = run?.steps ?? [];
  failures.push(...report.failures, ...steps.filter(({ isOk }) => !isOk).map(({ name }) => name));
  if (passed + failures.length === 0) failures.push('no test was run');
  const files = report.files.map((file) => ({ ...file, name: relative(root, file.path) }));
  printSlowest(files);
  console.log();
  for (const [reason, tests] of skipped) console.log(`${tests} skipped: ${reason}`);
  if (report.left !== undefined) console.log(`Left for ${report.left}`);
  if (run !== undefined) printBudgets(run, files);
  for (const failure of failures) console.log(`failed: ${failure}`);
  const failed = files.filter((file) => count([file], root).failures.length > 0);
  for (const name of new Set(failed.map(({ name }) => name))) {
    console.log(`repeat: ${commandFor(name, root)}`);
  }
  console.log(`${passed} passed, ${failures.length} failed`);
  return failures.length;
}

function printSlowest(files: readonly Timed[]): void {
  const slowest = files.toSorted((one, other) => other.seconds - one.seconds).slice(0, SLOWEST);
  if (slowest.length > 0) console.log('\nThe slowest files:');
  for (const { name, seconds } of slowest) {
    console.log(`${seconds.toFixed(0).padStart(5)} s  ${name}`);
  }
}

/** To exceed a budget is no failure, because a busy machine does that too. */
function printBudgets({ steps, budgets, seconds, testSeconds }: Run, files: readonly Timed[]) {
  const whole = { name: 'the whole run', seconds, budget: budgets.run };
  const parts = [
    ...steps,
    ...files.map((file) => ({ ...file, budget: budgets.file })),
    { name: 'the tests', seconds: testSeconds, budget: budgets.tests },
    whole,
  ];
  for (const part of parts) {
    const isOver = part.seconds > part.budget;
    if (!isOver && part !== whole) continue;
    const times = `${Math.ceil(part.seconds)} s of ${part.budget} s`;
    console.log(`${isOver ? 'over' : 'within'} its budget: ${part.name}, ${times}`);
  }
}

/** Returns the command that runs a file again with the same seeds. */
function commandFor(file: string, root: string): string {
  const settings = Object.entries(process.env).filter(([name]) => SETTING.test(name));
  const words = settings.map(([name, value]) => `${name}='${value}'`);
  return [`cd '${root}' &&`, ...words, 'npx vitest run', file].join(' ');
}

/** Exits also if a test has left something open, but only after the output is written. */
export function exitWith(failures: number): void {
  process.stdout.write('', () => process.exit(failures > 0 ? 1 : 0));
}
