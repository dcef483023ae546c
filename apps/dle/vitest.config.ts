import { packageTests } from '../../vitest.shared.ts';

// The tests run the bundle, so it is brought up to date first.
export default packageTests({ globalSetup: 'bundle/build.ts' });
