import type { StepParts } from './step-parts.js';
import type { World } from './world.js';

type Parts = Pick<StepParts, 'backups' | 'compactions' | 'restores' | 'faults' | 'turns'>;

/** Makes a backup, sometimes during a compaction and while `write` is called. */
export async function backUp(
  { dice }: World,
  { backups, compactions, faults, turns }: Parts,
  write: () => Promise<void>,
): Promise<void> {
  const fault = dice.below(100);
  if (fault < 5) faults.planFlushError(10);
  else if (fault < 8) faults.planWriteError(10);
  else faults.planEndInBackup(30);
  if (dice.chance(0.3)) {
    // The compaction is reading or writing when the backup begins.
    void compactions.start();
    await turns.turns(dice.magnitude(30));
  }
  const done = backups.start();
  compactions.held = true;
  if (dice.chance(0.3)) await write();
  if (dice.chance(0.4)) await turns.outcomeOf(done, 'backup');
}

/** Restores the last backup, or opens it directly, and compares it with the model. */
export async function restore({ dice }: World, { backups, restores, turns }: Parts): Promise<void> {
  // A backup must not change while it is read.
  await turns.outcomeOf(backups.ended(), 'backup');
  await (dice.chance(0.7) ? restores.restore() : restores.openAsItIs());
}
