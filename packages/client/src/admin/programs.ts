/**
 * Finds out which nodes run an old release of dle, and which a new one. A release is called a
 * "program" here.
 */
import { BUILD_VERSION, compareVersions } from '@dle/common/internal';
import type { NodeStatus } from '@dle/protocol';
import { FIRST_LEVEL, NEWEST_LEVEL } from '@dle/protocol/internal';
import type { Finding } from './survey.js';

/**
 * Identifies a release. Both fields are needed: the first releases all have the same version, and
 * later ones may support the same cluster version.
 */
export interface Program {
  /** The highest cluster version that the release supports. */
  readonly level: number;
  readonly version: string;
}

/** The release that this command belongs to. */
export const OWN_PROGRAM: Program = { level: NEWEST_LEVEL, version: BUILD_VERSION };

export function programOf({ node, members, version }: NodeStatus): Program {
  // A node that is in no cluster yet is not among its members.
  const own = members.find(({ id }) => id === node);
  const isOwnProgram = own === undefined && version === OWN_PROGRAM.version;
  return isOwnProgram ? OWN_PROGRAM : { level: own?.level ?? FIRST_LEVEL, version };
}

export function isOlder(one: Program, other: Program): boolean {
  return (compareVersions(one.version, other.version) || one.level - other.level) < 0;
}

/** Returns the programs of the nodes that have answered. */
export function programsIn(findings: readonly Finding[]): Program[] {
  return findings.flatMap(({ status }) => (status === undefined ? [] : [programOf(status)]));
}

/** `programs` must not be empty. */
export function newestOf(programs: readonly Program[]): Program {
  return programs.reduce((newest, one) => (isOlder(newest, one) ? one : newest));
}

export function clusterLevel(findings: readonly Finding[]): number {
  return Math.max(...findings.map(({ status }) => status?.level ?? FIRST_LEVEL));
}

/** Returns a line for an upgrade that has begun and is not finished. */
export function describeUpgrade(findings: readonly Finding[]): string[] {
  const members = findings.filter(({ status }) => status?.members.length);
  if (members.length === 0) return [];
  const newest = newestOf(programsIn(members));
  const old = members.filter(({ status }) => isOlder(programOf(status!), newest));
  if (old.length > 0) {
    const ids = old.map(({ node }) => node).join(', ');
    const subject = old.length === 1 ? `Node ${ids} runs` : `Nodes ${ids} run`;
    return [`${subject} an old program: "dle upgrade" shows what is left to do.`];
  }
  if (clusterLevel(members) >= newest.level) return [];
  return ['The upgrade is not finished: "dle upgrade" shows what is left to do.'];
}
