/** Runs the tests of a tier in one run of Vitest, whose workers all packages share. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createVitest } from 'vitest/node';
import { REPOSITORY } from '../workspace.ts';
import { PackageReporter } from './package-reporter.ts';
import { resultOf } from './results.ts';

/**
 * @typedef {import('./results.ts').Report} Report
 * @typedef {keyof typeof LEFT_OUT} Tier
 */

/** The tags that each tier leaves out. */
const LEFT_OUT = { quick: ['long', 'release'], all: ['release'], release: [] };

/** Finds the tag of a whole file. Vitest would import such a file only to skip its tests. */
const MODULE_TAG = /^(?:\/\/| \*) @module-tag (\w+)$/m;

/** Lets test clusters start from the bundle, which takes a quarter of the time of the modules. */
export function useBundle() {
  process.env.DLE_TEST_BIN ??= join(REPOSITORY, 'apps/dle/bin');
}

/**
 * @param {string} root the folder of the Vitest configuration
 * @param {Tier} tier
 * @param {string[]} filters parts of file names
 * @returns {Promise<Report>}
 */
export function runTier(root, tier, filters = []) {
  return runTests(root, tier, filters).catch((error) => {
    console.error(error);
    return { files: [], failures: ['the test run itself'] };
  });
}

/**
 * @param {string} root
 * @param {Tier} tier
 * @param {string[]} filters
 */
async function runTests(root, tier, filters) {
  // The command `vitest` sets this too.
  process.env.NODE_ENV ??= 'test';
  /** @type {string[]} */
  const tags = LEFT_OUT[tier];
  const vitest = await createVitest('test', {
    root,
    watch: false,
    // A forgotten `.only` would hide the other tests of its file.
    allowOnly: false,
    reporters: [new PackageReporter()],
    ...(tags.length > 0 && { tagsFilter: tags.map((tag) => `!${tag}`) }),
  });
  try {
    await vitest.standalone();
    const all = await vitest.globTestSpecifications(filters);
    const paths = all.map(({ moduleId }) => moduleId);
    const left = new Set(paths.filter((path) => tags.includes(tagOf(path))));
    const chosen = (tier === 'quick' ? onceEach(all) : all).filter(
      ({ moduleId }) => !left.has(moduleId),
    );
    const { testModules, unhandledErrors } = await vitest.runTestSpecifications(chosen, true);
    const failures = unhandledErrors.map((error) => `outside of a test: ${messageOf(error)}`);
    const files = testModules.map(resultOf);
    for (const file of files) {
      const { length } = file.tests;
      file.tests = file.tests.filter((test) => !test.tags.some((tag) => tags.includes(tag)));
      if (file.tests.length < length) left.add(file.path);
    }
    const next = tier === 'quick' ? '--all: the long' : '--release: the release';
    return {
      files,
      failures,
      ...(left.size > 0 && { left: `${next} tests of ${left.size} files` }),
    };
  } finally {
    await vitest.close();
  }
}

/**
 * Keeps a file that runs in several projects only in the last.
 * @param {readonly import('vitest/node').TestSpecification[]} files
 */
function onceEach(files) {
  const position = (/** @type {(typeof files)[number]} */ { project }) =>
    project.vitest.projects.indexOf(project);
  const sorted = files.toSorted((one, other) => position(one) - position(other));
  const byPath = new Map(sorted.map((file) => [file.moduleId, file]));
  return [...byPath.values()];
}

/** Returns the tag of a whole file, or an empty string. @param {string} file */
export function tagOf(file) {
  return MODULE_TAG.exec(readFileSync(file, 'utf8'))?.[1] ?? '';
}

/** @param {any} error as a worker has sent it: not an instance of `Error` */
function messageOf(error) {
  return String(error?.message ?? error).split('\n')[0];
}
