import { basename } from 'node:path';
import { DleError, type Logger } from '@dle/common';
import { FLUSH_MARK_NAME, type Vfs } from '@dle/storage/internal';
import {
  Replica,
  type ReplicaComponents,
  type ReplicaOptions,
} from '../../state/replica/replica.js';
import { isDamage, isDiskFailure, isPathError } from './damage.js';
import { canBeRepaired, type Identity, readIdentity } from './identity.js';
import { resumeStoreReset } from './store-reset.js';

/**
 * Local state with the id of the cluster. The node needs it until it has received the first
 * configuration, and if the log is damaged.
 */
export const CLUSTER_STATE = 'cluster';

export interface OpenReplicaComponents extends ReplicaComponents {
  readonly vfs: Vfs;
  readonly logger: Logger;
}

export interface OpenReplicaOptions extends ReplicaOptions {
  /** Id of this node. */
  readonly id: number;
  readonly lost?: LostData | undefined;
  /**
   * Called when the data is damaged. Resolves when the next attempt to open it is due, with whether
   * the store was reset. Rejects if there is no further attempt.
   */
  readonly awaitRepair: (
    identity: Identity | undefined,
    damage: DleError,
    earlier: EarlierRepairs,
  ) => Promise<boolean>;
}

/** What a running node knows of its files after they were deleted or replaced. */
export interface LostData {
  readonly identity: Identity;
  /** The sequence number of the last flushed frame. */
  readonly flushed: number;
}

export interface EarlierRepairs {
  /** The number of earlier calls of `awaitRepair`. */
  readonly attempts: number;
  /** Whether the last call has reset the store, so that the damage is in the new, empty store. */
  readonly wasReset: boolean;
}

export interface OpenedReplica {
  readonly replica: Replica;
  /** The identity file as it was found. */
  readonly identity: Identity | undefined;
  /** What was damaged, if the replica was reset and has to catch up. Otherwise undefined. */
  readonly damage: string | undefined;
}

/**
 * Opens the replica of a node. If it is damaged, this calls `awaitRepair` and tries again. After
 * a repair the store is empty: the node is the same member and knows that it has lost data.
 *
 * Rejects with the error of `LogStore.open` if a write or flush has failed, or if no other member
 * can repair the data. No file is changed in these cases either.
 *
 * @throws DleError `DLE_ABORTED` if the node stops; otherwise as `LogStore.open` does
 */
export async function openReplica(
  components: OpenReplicaComponents,
  options: OpenReplicaOptions,
): Promise<OpenedReplica> {
  try {
    return await openOrReset(components, options);
  } catch (thrown) {
    const error = DleError.from(thrown);
    const lacksDescriptors = (error.cause as NodeJS.ErrnoException | undefined)?.code === 'EMFILE';
    const isDisk = isDiskFailure(error) && !isPathError(error) && !lacksDescriptors;
    throw isDisk ? withDiskAdvice(error, options.directory) : error;
  }
}

async function openOrReset(
  components: OpenReplicaComponents,
  options: OpenReplicaOptions,
): Promise<OpenedReplica> {
  const { logger } = components;
  const { directory } = options;
  // Checks the path and its permissions first, so that the error names them.
  await components.vfs.makeDirectory(directory);
  await components.vfs.list(directory).catch((thrown: unknown) => {
    if (isPathError(DleError.from(thrown))) throw thrown;
  });
  for (let attempts = 0, wasReset = false; ; attempts++) {
    const found = await readIdentity(components, directory);
    const isForeign = found !== undefined && found.instance !== options.lost?.identity.instance;
    const lost = isForeign ? undefined : options.lost;
    // An older copy of the file does not know all terms in which this node has voted.
    const identity = lost?.identity ?? found;
    const damage = await resumeStoreReset(components, directory);
    try {
      const { lastSegment = 0 } = identity ?? {};
      // After a reset, the segment ids start again.
      const reachesSegment = damage === undefined ? lastSegment : 0;
      const replica = await Replica.open(components, { ...options, reachesSegment });
      if (lost !== undefined && damage === undefined && replica.store.log.flushed < lost.flushed) {
        await replica.abandon(logger);
        throw olderCopy(directory);
      }
      return { replica, identity, damage };
    } catch (thrown) {
      const error = DleError.from(thrown);
      if (!isDamage(error)) throw error;
      logger.error({ code: error.code }, `the data is damaged: ${error.message}`);
      const isOnlyCopy = identity !== undefined && !canBeRepaired(identity, options.id);
      if (isOnlyCopy && basename(String(error.details?.file)) === FLUSH_MARK_NAME) {
        logger.warn(
          {},
          'no other member has the data: this node continues with the data it can read',
        );
        const replica = await Replica.open(components, { ...options, isOnlyCopy });
        return { replica, identity, damage };
      }
      wasReset = await options.awaitRepair(identity, error, { attempts, wasReset });
    }
  }
}

function olderCopy(directory: string): DleError {
  const message =
    `the data in ${directory} was replaced by an older copy while the node was running, and lacks ` +
    'acknowledged writes. Always stop a node before you change its files';
  return new DleError('DLE_CORRUPT', message, { details: { file: directory } });
}

function withDiskAdvice(cause: DleError, directory: string): DleError {
  const { code, details, retryable, effect } = cause;
  const advice =
    code === 'DLE_DISK_FULL' ? 'free space on the disk' : 'check the disk and the system log';
  const text = `${cause.message}. The data in ${directory} is unchanged: ${advice}`;
  return new DleError(code, text, { cause: cause.cause, retryable, effect, details });
}
