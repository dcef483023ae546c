import { DleError } from '@dle/common';
import type { Floor } from '@dle/storage';
import type { SnapshotImporter } from '@dle/storage/internal';
import type { Replica } from '../../state/replica/replica.js';
import type { IdentityKeeper } from '../data/identity.js';
import type { RaftRunner } from '../raft/raft-runner.js';

/** The components that are needed to replace the replica. */
export interface ReplacementComponents {
  readonly raftRunner: RaftRunner;
  readonly identity: IdentityKeeper;
  /** Opens the replica in the data directory. */
  readonly open: () => Promise<Replica>;
}

/**
 * Replaces the replica by a snapshot that was received completely. The new replica keeps the term
 * and vote of this node. Returns false if the snapshot is no longer needed; then the old replica
 * continues. It also continues if the import fails.
 *
 * Rejects if the import fails or no replica can be opened.
 */
export async function installSnapshot(
  { raftRunner, identity, open }: ReplacementComponents,
  importer: SnapshotImporter,
  floor: Floor,
): Promise<boolean> {
  let isInstalled = false;
  let failure: DleError | undefined;
  await raftRunner.replace('installingSnapshot', async (old, stopped) => {
    // Raft has stopped, so the answer cannot change any more (Raft paper, figure 13, step 6).
    if (stopped?.raft.core.needsSnapshot(floor) !== true) {
      await importer.abandon();
      await old.close();
      return open();
    }
    const states = old.store.log.localStates();
    try {
      await old.close();
      // The log of the snapshot starts with another segment id. The closed log starts no segment.
      await identity.forgetSegments();
      await importer.finish(states);
      isInstalled = true;
    } catch (thrown) {
      failure = DleError.from(thrown);
      await old.close();
    }
    return open();
  });
  if (failure !== undefined) throw failure;
  return isInstalled;
}
