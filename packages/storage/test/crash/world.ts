import type { Random } from '@dle/common';
import type { Dice } from '@dle/common/testing';
import type { MemVfs } from '../../src/testing/mem-vfs.js';
import type { Vfs } from '../../src/vfs/vfs.js';
import type { BackupOnDisk } from './backup-on-disk.js';
import type { Coverage } from './coverage.js';
import type { History } from './history.js';
import type { Model } from './model.js';
import type { Versions } from './versions.js';
import type { VirtualTime } from './virtual-time.js';
import type { Workload } from './workload.js';

export const DIRECTORY = '/store';
/** Directories of the backup and of the restored store. */
export const BACKUP = '/backup';
export const RESTORED = '/restored';

/** Everything that survives the processes of a run. */
export interface World {
  readonly dice: Dice;
  readonly time: VirtualTime;
  readonly vfs: MemVfs;
  /** Random numbers for the store. */
  readonly storeRandom: Random;
  /** The disk that the store uses. */
  readonly disk: Vfs;
  readonly model: Model;
  readonly workload: Workload;
  readonly history: History;
  readonly coverage: Coverage;
  readonly versions: Versions;
  readonly backup: BackupOnDisk;
  /** Possible contents of `RESTORED` after a finished restore. */
  restored: readonly Model[];
  /** Whether a clear is in progress. */
  isClearing: boolean;
  /** Stores of earlier lives that were never closed. */
  readonly remains: unknown[];
}
