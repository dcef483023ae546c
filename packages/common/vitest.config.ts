import { packageTests } from '../../vitest.shared.ts';

// A test resets the modules.
export default packageTests({ isolate: true });
