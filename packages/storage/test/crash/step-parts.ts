import type { LogStore } from '../../src/store/log-store.js';
import type { Backups } from './backups.js';
import type { CompactionWatch } from './compaction-watch.js';
import type { Compactions } from './compactions.js';
import type { Faults } from './faults.js';
import type { HeldSnapshots } from './held-snapshots.js';
import type { LifeOptions } from './life-options.js';
import type { Reads } from './reads.js';
import type { Restores } from './restores.js';
import type { TurnRunner } from './turn-runner.js';
import type { Writes } from './writes.js';

export interface StepParts {
  readonly store: LogStore;
  readonly writes: Writes;
  readonly reads: Reads;
  readonly compactions: Compactions;
  readonly watch: CompactionWatch;
  readonly snapshots: HeldSnapshots;
  readonly backups: Backups;
  readonly restores: Restores;
  readonly faults: Faults;
  readonly turns: TurnRunner;
  readonly options: LifeOptions;
}
