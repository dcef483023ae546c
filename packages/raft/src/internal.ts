/** Tools for the other packages of this repository. They may change in any release. */

export { membersOf } from './core/configuration.js';
export { reachedByQuorum, type VoterSets } from './core/quorum.js';
export {
  decodeBaseState,
  decodeConfiguration,
  encodeBaseState,
} from './log/configuration-codec.js';
export { CONFIGURATION_KEY, LogBatch } from './log/log-batch.js';
export { endOfLog, type LogEnd } from './log/log-end.js';
export type { Runtime } from './member/options.js';
export { startMember } from './member/raft-member.js';
export { acceptsConnections, inspectMember, recoverMember } from './member/recovery.js';
