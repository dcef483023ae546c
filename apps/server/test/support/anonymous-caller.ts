import { Access, type Caller } from '../../src/state/access/access.js';

/** A client without a token, in a cluster that requires none. */
export const ANONYMOUS: Caller = new Access({
  roster: {},
  refused: () => {},
}).caller(undefined);
