/** Runs the tests of a tier in one run of Vitest, whose workers all packages share. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createVitest, type TestSpecification } from 'vitest/node';
import { REPOSITORY } from '../workspace.ts';
import { PackageReporter } from './package-reporter.ts';
import { type Report, resultOf } from './results.ts';
import { timeoutOf } from './steps.ts';
import type { Tier } from './tiers.ts';

/** Finds the tag of a whole file. Vitest would import such a file only to skip its tests. */
const MODULE_TAG = /^(?:\/\/| \*) @module-tag (\w+)$/m;

interface Options {
  /** Parts of file names. */
  readonly filters?: string[];
  /** The seconds after which the run ends. Vitest cannot end a test that blocks its worker. */
  readonly timeout?: number;
}

/** Lets test clusters start from the bundle, which takes a quarter of the time of the modules. */
export function useBundle(): void {
  process.env.DLE_TEST_BIN ??= join(REPOSITORY, 'apps/dle/bin');
}

/** `root` is the folder of the Vitest configuration. */
export function runTier(root: string, tier: Tier, options: Options = {}): Promise<Report> {
  return runTests(root, tier, options).catch((error) => {
    console.error(error);
    return { files: [], failures: ['the test run itself'] };
  });
}

async function runTests(root: string, tier: Tier, options: Options): Promise<Report> {
  const { leftOut, budgets } = tier;
  const effort = Math.max(1, Number(process.env.DLE_TEST_EFFORT ?? 1));
  const { filters = [], timeout = timeoutOf(budgets.tests * effort) } = options;
  // The command `vitest` sets this too.
  process.env.NODE_ENV ??= 'test';
  const vitest = await createVitest('test', {
    root,
    watch: false,
    // A forgotten `.only` would hide the other tests of its file.
    allowOnly: false,
    reporters: [new PackageReporter()],
    tagsFilter: leftOut.map((tag) => `!${tag}`),
  });
  let hangs = false;
  try {
    await vitest.standalone();
    const all = await vitest.globTestSpecifications(filters);
    const paths = all.map(({ moduleId }) => moduleId);
    const left = new Set(paths.filter((path) => leftOut.includes(tagOf(path))));
    const last = lastOfEach(all);
    const chosen = all
      .filter(({ moduleId }) => !left.has(moduleId))
      .filter((file) => last.includes(file) || tier.hasAllModes(tagOf(file.moduleId)));
    hangs = await Promise.race([
      vitest.runTestSpecifications(chosen, true).then(() => false),
      sleep(timeout * 1_000, true, { ref: false }),
    ]);
    const errors = vitest.state.getUnhandledErrors();
    const failures = errors.map((error) => `outside of a test: ${messageOf(error)}`);
    const files = vitest.state.getTestModules().map(resultOf);
    if (hangs) failures.push(`the tests have not ended within ${timeout} s`);
    for (const file of files) {
      const { length } = file.tests;
      file.tests = file.tests.filter((test) => !test.tags.some((tag) => leftOut.includes(tag)));
      if (file.tests.length < length) left.add(file.path);
    }
    return {
      files,
      failures,
      ...(left.size > 0 && { left: `${tier.next} tests of ${left.size} files` }),
    };
  } finally {
    // This would wait for the worker that hangs. Vitest kills it when this process exits.
    if (!hangs) await vitest.close();
  }
}

/** Keeps a file that runs in several projects only in the last. */
function lastOfEach(files: readonly TestSpecification[]): TestSpecification[] {
  const position = ({ project }: TestSpecification) => project.vitest.projects.indexOf(project);
  const sorted = files.toSorted((one, other) => position(one) - position(other));
  const byPath = new Map(sorted.map((file) => [file.moduleId, file]));
  return [...byPath.values()];
}

/** Returns the tag of a whole file, or an empty string. */
export function tagOf(file: string): string {
  return MODULE_TAG.exec(readFileSync(file, 'utf8'))?.[1] ?? '';
}

/** An error that a worker has sent is a plain object. */
function messageOf(error: unknown): string {
  return String((error as Partial<Error> | undefined)?.message ?? error).split('\n')[0];
}
