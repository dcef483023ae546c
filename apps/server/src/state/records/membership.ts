import type { Configuration } from '@dle/raft';
import { membersOf } from '@dle/raft/internal';
import { clusterVersionOf } from '../../base/shared/cluster-version.js';
import { isMemberList, type Member } from '../../base/shared/member.js';

/**
 * How many ids of removed members the configuration remembers, newest first. They take some
 * kilobytes, and a cluster rarely removes as many members.
 */
const MAX_RETIRED = 1_000;

/** A cluster whose majority was lost, and whose data another cluster continues. */
export interface ReplacedCluster {
  readonly cluster: string;
  /** Where its other members were. They may be started again. */
  readonly addresses: readonly string[];
}

/** The data that the server adds to a Raft configuration. */
export interface Membership {
  readonly cluster: string;
  readonly members: readonly Member[];
  /** Ids of removed members, which are never reused. */
  readonly retired: readonly number[];
  /** The cluster version. Membership changes keep it. */
  readonly level: number;
  /** Whether clients need a token. */
  readonly wantsTokens?: boolean;
  /**
   * The SHA-256 of the administrator tokens in the settings of the members, in hexadecimal digits.
   * They apply at members whose settings have none.
   */
  readonly adminHashes?: readonly string[] | undefined;
  /**
   * The clusters that this one has replaced. Their members must not elect a leader or serve clients
   * any more.
   */
  readonly replaced?: readonly ReplacedCluster[];
}

/**
 * Returns the first configuration of a cluster. Cluster id and members are in one log entry, so a
 * crash cannot separate them.
 */
export function firstConfiguration(
  cluster: string,
  members: readonly Member[],
  level: number,
  adminHashes: readonly string[] = [],
): Configuration {
  const tokens = adminHashes.length > 0 && { wantsTokens: true, adminHashes };
  const membership: Membership = { cluster, members, retired: [], level, ...tokens };
  return { voters: members.map(({ id }) => id), members: membership };
}

/** Returns the membership in `configuration`, or undefined if a server did not write it. */
export function membershipOf(configuration: Configuration | undefined): Membership | undefined {
  const membership = configuration?.members as Partial<Membership> | undefined;
  const { cluster, members, retired = [] } = membership ?? {};
  if (typeof cluster !== 'string' || !isMemberList(members) || !isIdList(retired)) return undefined;
  // The last configuration of a change still lists the members that it has removed.
  const ids = membersOf(configuration!);
  const present = members.filter(({ id }) => ids.includes(id));
  const known = { cluster, members: present, retired, level: clusterVersionOf(configuration) };
  return {
    ...known,
    ...(membership?.wantsTokens === true && { wantsTokens: true }),
    ...(isTextList(membership?.adminHashes) && { adminHashes: membership.adminHashes }),
    ...(isReplacedList(membership?.replaced) && { replaced: membership.replaced }),
  };
}

/** Returns the membership after `member` was added. */
export function withMember(membership: Membership, member: Member): Membership {
  return { ...membership, members: [...membership.members, member] };
}

/** Returns the membership after `member` has changed its address. */
export function withMoved(membership: Membership, member: Member): Membership {
  const members = membership.members.map((one) => (one.id === member.id ? member : one));
  return { ...membership, members };
}

/**
 * Returns the membership after `id` was removed. The address of the removed member stays in it
 * until the change is complete.
 */
export function withRetired(membership: Membership, id: number): Membership {
  return { ...membership, retired: [...membership.retired, id].slice(-MAX_RETIRED) };
}

/** Says that the cluster `old` has been replaced by the cluster `by`. */
export function replacement(old: string, by: string): string {
  return `cluster ${old} has been replaced by cluster ${by}, which continues its data`;
}

function isReplacedList(value: unknown): value is readonly ReplacedCluster[] {
  return (
    Array.isArray(value) &&
    value.every((one) => typeof one?.cluster === 'string' && isTextList(one.addresses))
  );
}

export function isTextList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((text) => typeof text === 'string');
}

export function isIdList(value: unknown): value is readonly number[] {
  return Array.isArray(value) && value.every((id) => Number.isSafeInteger(id));
}
