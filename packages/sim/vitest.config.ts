import { packageTests } from '../../vitest.shared.ts';

// seeds.test.ts must be the first in its process to load the server.
export default packageTests({ isolate: true, env: { DLE_NATIVE: '0' } });
