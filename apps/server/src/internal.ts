/** For the other packages of this repository. Not a public API. */

export { VERSION_FOR } from './base/shared/cluster-version.js';
export { Thresholds, thresholds } from './base/shared/thresholds.js';
export { START_FLAGS } from './cli/start-flags.js';
export { describeLosses, repairNode } from './cluster/backup/repair-node.js';
export {
  createStore,
  type NewNode,
  type Restored,
  restoreBackup,
  verifyBackup,
} from './cluster/backup/restore.js';
export { withSurvivingState } from './cluster/backup/surviving-log.js';
export { removeUnfinished } from './cluster/backup/work-directory.js';
export {
  type BackupProgress,
  type WrittenBackup,
  writeBackup,
} from './cluster/backup/write-backup.js';
export { startHolder } from './node/holder.js';
export type { RelayedAnswer, RelayedRequest } from './ports/http/directory-console.js';
export { firstConfiguration } from './state/records/membership.js';
export { Tally } from './state/records/tally.js';
