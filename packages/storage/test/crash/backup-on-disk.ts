import type { Model } from './model.js';

/** The possible content of the backup directory, which survives every process. */
export class BackupOnDisk {
  /** Content of the last finished backup. Undefined if there is none. */
  made: Model | undefined;
  /** Contents of backups that began later. Each may be complete although its process has ended. */
  begun: Model[] = [];

  /** All contents that a reader of the backup may find. */
  get possible(): readonly Model[] {
    return this.made === undefined ? this.begun : [this.made, ...this.begun];
  }
}
