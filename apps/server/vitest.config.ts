import { packageTests, projectTests } from '../../vitest.shared.ts';

const root = import.meta.dirname;
/** Brings the bundle of `dle-server` up to date. */
const BUNDLE = `${root}/bundle/build.ts`;
const MEMORY = 'test/memory/**/*.test.ts';

export default packageTests({
  projects: [
    projectTests({ name: 'server', root, exclude: [MEMORY], globalSetup: BUNDLE }),
    // A heap snapshot would take long with all that other files have left in the process.
    projectTests({ name: 'memory', root, include: [MEMORY], isolate: true }),
  ],
});
