import { DleError, toText } from '@dle/common';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { IndexedConfiguration } from '@dle/raft';
import { clusterVersionOf } from '../../base/shared/cluster-version.js';
import type { Member } from '../../base/shared/member.js';
import { membershipOf } from '../../state/records/membership.js';
import type { Replica } from '../../state/replica/replica.js';
import { isDamage } from './damage.js';
import type { Identity } from './identity.js';
import { CLUSTER_STATE } from './open-replica.js';

/** What a node that starts knows about its cluster from its own files. */
export interface StoredMembership {
  readonly cluster: string;
  /** Whether the node has got its log from other members of this cluster. */
  readonly hasJoined: boolean;
  /** The last configuration in the log. Undefined if there is none or it cannot be read. */
  readonly configuration: IndexedConfiguration | undefined;
  /** Entries up to this index are known to be committed. */
  readonly commit: number;
  /** The members according to the identity file. */
  readonly members: readonly Member[];
}

/**
 * Reads the cluster of this node from its log, or from the identity file if the log is damaged.
 * Returns undefined if the node is in no cluster yet.
 *
 * @throws DleError `DLE_FORMAT` if the cluster needs a newer release; the error of the log if that
 *   cannot be read and there is no identity file
 */
export async function readStoredMembership(
  { log, store }: Pick<Replica, 'log' | 'store'>,
  identity: Identity | undefined,
): Promise<StoredMembership | undefined> {
  const state = store.log.localState(CLUSTER_STATE);
  const joined = state && toText(state);
  let configuration: IndexedConfiguration | undefined;
  let cluster = joined;
  try {
    configuration = await log.latestConfiguration();
    cluster = membershipOf(configuration?.configuration)?.cluster ?? cluster;
  } catch (thrown) {
    if (identity === undefined || !isDamage(thrown)) throw thrown;
    cluster = identity.cluster;
  }
  refuseNewer(clusterVersionOf(configuration?.configuration));
  if (cluster === undefined) return undefined;
  const { members = [] } = identity?.cluster === cluster ? identity : {};
  return {
    cluster,
    hasJoined: joined === cluster,
    configuration,
    commit: store.log.commit,
    members,
  };
}

function refuseNewer(version: number): void {
  if (version <= NEWEST_CLUSTER_VERSION) return;
  const message =
    `the cluster of this node has been upgraded to cluster version ${version}, but this release supports only ` +
    `versions up to ${NEWEST_CLUSTER_VERSION}: start the node with a newer release`;
  throw new DleError('DLE_FORMAT', message);
}
