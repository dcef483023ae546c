/**
 * Exports for the other packages of this repository. With them, the console shows the same health
 * as `dle status`.
 */

export { checkClientOptions } from './base/client-options.js';
export { credentialsIn } from './base/credentials.js';
export { connectWith } from './client.js';
export { resolveDifference, skipCommand } from './replicate/operator-calls.js';
export { describeHealth } from './survey/health.js';
export { type Finding, refusalIn, type Survey, surveyCluster } from './survey/survey.js';
export { isUnknownRequest } from './transport/call-errors.js';
export {
  ASK_NODE,
  type AskNode,
  DirectReads,
  type DirectReadsComponents,
  type FilePages,
  type FileReads,
  type OpenFiles,
} from './transport/direct-reads.js';
export { type LocalNode, refuseCluster } from './transport/local-node.js';
export { FIRST_WAIT_MS } from './watch/watch-polls.js';
