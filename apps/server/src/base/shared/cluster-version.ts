import { DleError } from '@dle/common';
import { FIRST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { Configuration } from '@dle/raft';
import { decodeBaseState } from '@dle/raft/internal';
import type { Floor } from '@dle/storage';

/**
 * The oldest cluster version at which a node serves clients, and the release that has introduced
 * it. A node runs beside no earlier release, and raises the version of older data: see
 * `VersionRaise`.
 */
export const OLDEST_SERVED = { version: 9, release: '0.8.0' } as const;

/**
 * What a cluster can do from which cluster version on. The cluster version, `level` on the wire and
 * on disk, is a part of the configuration.
 */
export const VERSION_FOR = {
  /** A node compresses its sorted tables. An older release cannot open its data then. */
  compression: 8,
  /**
   * The processes that share a directory read its files. A node of an older release, which may
   * answer a write without its flush mark, cannot open the data then.
   */
  directReads: 10,
} as const;

/**
 * Returns the cluster version in `configuration`. A leader uses the newest configuration in its
 * log, because the entries that it writes are committed only together with that configuration.
 */
export function clusterVersionOf(configuration: Configuration | undefined): number {
  const { level } = (configuration?.members ?? {}) as { readonly level?: unknown };
  return typeof level === 'number' ? level : FIRST_CLUSTER_VERSION;
}

/** Whether a node may serve clients under `configuration`. */
export function isServed(configuration: Configuration | undefined): boolean {
  return clusterVersionOf(configuration) >= OLDEST_SERVED.version;
}

/**
 * Whether a node may compress the data below `floor`, which holds a committed configuration.
 * `committed` is the version of a later one. A version that is only in the log does not count:
 * another leader can replace it, and the node must then still be able to return to its old release.
 */
export function mayCompress({ state }: Floor, committed: number = FIRST_CLUSTER_VERSION): boolean {
  const version = Math.max(committed, clusterVersionOf(decodeBaseState(state)?.configuration));
  return version >= VERSION_FOR.compression;
}

/**
 * Returns why a node that supports versions up to `newest` cannot take part in a cluster of
 * `version`, or undefined if it can.
 */
export function outdated(
  node: number,
  newest: number = FIRST_CLUSTER_VERSION,
  version: number = FIRST_CLUSTER_VERSION,
): DleError | undefined {
  if (newest < OLDEST_SERVED.version) {
    const { release } = OLDEST_SERVED;
    const message =
      `node ${node} runs a release before ${release}, which cannot run beside one after ${release}. ` +
      `Upgrade all nodes to ${release} first, or stop all nodes and restart them together with ` +
      'the new release';
    return new DleError('DLE_HELLO_REFUSED', message);
  }
  if (newest >= version) return undefined;
  const message =
    `node ${node} runs a release that is too old for this cluster: it supports cluster version ${newest}, but ` +
    `the cluster has been upgraded to version ${version}. Start it with the release of the other members`;
  return new DleError('DLE_HELLO_REFUSED', message);
}
