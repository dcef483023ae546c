/** Runs in the worker before each test file. */
import { sep } from 'node:path';
import { configureGlobal } from 'fast-check';
import { expect } from 'vitest';
import './load-sources.ts';

// Property tests have the same cases in each run with the same rotation.
const { DLE_TEST_SEED, DLE_TEST_ROTATION = '1' } = process.env;
configureGlobal({ seed: Number(DLE_TEST_SEED ?? DLE_TEST_ROTATION) });

// A test has the same working directory in a run of its package and in a run of all packages.
const file = expect.getState().testPath!.replaceAll(sep, '/');
process.chdir(file.slice(0, file.lastIndexOf('/test/')));

// Node prints warnings directly, so Vitest could not tell which test they belong to. They go
// through `console.warn` instead.
process.removeAllListeners('warning').on('warning', (warning) => console.warn(warning));
