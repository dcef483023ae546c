/**
 * An entry point of its own, because it has types of Node. The types of `dle` include those of
 * `/internal`, and must compile without these.
 */
export { type Hold, type Presence, SharedDirectory } from './shared-directory.js';
