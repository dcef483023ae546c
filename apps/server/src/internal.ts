/** For the other packages of this repository. Not a public API. */

export {
  createStore,
  type NewNode,
  type Restored,
  restoreBackup,
  verifyBackup,
} from './backup/restore.js';
export { withSurvivingState } from './backup/surviving-log.js';
export { removeUnfinished } from './backup/work-directory.js';
export { type BackupProgress, type WrittenBackup, writeBackup } from './backup/write-backup.js';
export { firstConfiguration } from './membership/membership.js';
export { VERSION_FOR } from './shared/cluster-version.js';
export { Thresholds, thresholds } from './shared/thresholds.js';
export { Tally } from './state/key-counts.js';
