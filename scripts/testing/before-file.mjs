/** Runs in the worker before each test file. */
import { sep } from 'node:path';
import { expect } from 'vitest';

// A test has the same working directory in a run of its package and in a run of all packages.
const file = /** @type {string} */ (expect.getState().testPath).replaceAll(sep, '/');
process.chdir(file.slice(0, file.lastIndexOf('/test/')));

// Node prints warnings past Vitest, which then cannot tell which test they belong to.
process.removeAllListeners('warning').on('warning', (warning) => console.warn(warning));
