import { packageTests } from '../../vitest.shared.ts';

// Helpers keep hooks and state for the file that imports them.
export default packageTests({ isolate: true });
