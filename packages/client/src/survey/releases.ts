/** Finds out which nodes run an old release of dle, and which a new one. */
import { BUILD_VERSION, compareVersions } from '@dle/common/internal';
import type { NodeStatus } from '@dle/protocol';
import { FIRST_CLUSTER_VERSION, NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { Finding } from './survey.js';

/**
 * Identifies a release. Both fields are needed: the first releases all have the same version, and
 * later ones may support the same cluster version.
 */
export interface Release {
  /** The highest cluster version that the release supports. */
  readonly level: number;
  readonly version: string;
}

/** The release that this command belongs to. */
export const OWN_RELEASE: Release = { level: NEWEST_CLUSTER_VERSION, version: BUILD_VERSION };

export function releaseOf({ node, members, version }: NodeStatus): Release {
  // A node that is in no cluster yet is not among its members.
  const own = members.find(({ id }) => id === node);
  const isOwnRelease = own === undefined && version === OWN_RELEASE.version;
  return isOwnRelease ? OWN_RELEASE : { level: own?.level ?? FIRST_CLUSTER_VERSION, version };
}

export function isOlder(one: Release, other: Release): boolean {
  return (compareVersions(one.version, other.version) || one.level - other.level) < 0;
}

/** Returns the releases of the nodes that have answered. */
export function releasesIn(findings: readonly Finding[]): Release[] {
  return findings.flatMap(({ status }) => (status === undefined ? [] : [releaseOf(status)]));
}

/** `releases` must not be empty. */
export function newestOf(releases: readonly Release[]): Release {
  return releases.reduce((newest, one) => (isOlder(newest, one) ? one : newest));
}

export function clusterVersion(findings: readonly Finding[]): number {
  return Math.max(...findings.map(({ status }) => status?.level ?? FIRST_CLUSTER_VERSION));
}

/** Returns a line for an upgrade that has begun and is not finished. */
export function describeUpgrade(findings: readonly Finding[]): string[] {
  const members = findings.filter(({ status }) => status?.members.length);
  if (members.length === 0) return [];
  const newest = newestOf(releasesIn(members));
  const old = members.filter(({ status }) => isOlder(releaseOf(status!), newest));
  if (old.length > 0) {
    const ids = old.map(({ node }) => node).join(', ');
    const subject = old.length === 1 ? `Node ${ids} runs` : `Nodes ${ids} run`;
    return [`${subject} an old release: "dle upgrade" shows what is left to do.`];
  }
  if (clusterVersion(members) >= newest.level) return [];
  return ['The upgrade is not finished: "dle upgrade" shows what is left to do.'];
}
