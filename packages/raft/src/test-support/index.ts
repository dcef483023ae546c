/** For the tests of other packages. This folder is not published. */

export { configurationProblem } from '../testing/configuration-invariants.js';
export { EventQueue } from '../testing/event-queue.js';
export { HistoryHash } from '../testing/history-hash.js';
export { Invariants } from '../testing/invariants.js';
export { Links } from '../testing/links.js';
export { firstEntry } from '../testing/test-entry.js';
