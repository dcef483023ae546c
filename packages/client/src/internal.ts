/** For the other packages of this repository. The console says the same as `dle status`. */

export { describeHealth } from './admin/health.js';
export { type Finding, refusalIn, type Survey, surveyCluster } from './admin/survey.js';
export { resolveDifference, skipCommand } from './replicate/operator-calls.js';
export { isUnknownRequest } from './transport/call-errors.js';
export { FIRST_WAIT_MS } from './watch/watch-polls.js';
