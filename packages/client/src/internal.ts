/** For the other packages of this repository. The console says the same as `dle status`. */
export { isUnknownRequest } from './call-errors.js';
export { describeHealth } from './cli/status/health.js';
export { type Finding, refusalIn, type Survey, surveyCluster } from './cli/status/survey.js';
export { FIRST_WAIT_MS } from './watch-polls.js';
