import type { Client } from '@dle/client';
import {
  describeHealth,
  type Finding,
  refusalIn,
  type Survey,
  surveyCluster,
} from '@dle/client/internal';
import { isDleError } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import type { FiguresView, MemberView } from '@dle/console/internal';
import type { NodeRole, NodeStatus, NodeUsage } from '@dle/protocol';
import { figuresOf } from './cluster-figures.js';

/** How long to wait for nodes that do not answer, in milliseconds. */
const SURVEY_MS = 2_000;

/** How long to wait for the usage of a node that has just reported its status, in milliseconds. */
const USAGE_MS = 1_000;

const ROLES: Readonly<Record<NodeRole, string>> = {
  leader: 'leader',
  follower: 'follower',
  preCandidate: 'looks for a leader',
  candidate: 'asks for votes',
  forming: 'starts',
  restarting: 'restarts',
  failed: 'has failed',
  removed: 'was removed',
};
const HEALTHY: ReadonlySet<NodeRole> = new Set(['leader', 'follower']);

/** What `dle status` would say about the cluster of this node. */
export interface ClusterHealth {
  readonly isWritable: boolean;
  readonly health: readonly string[];
  readonly members: readonly MemberView[];
  readonly figures: FiguresView;
}

/**
 * Asks all members for their status, as `dle status` does. `readsMetrics` says whether the role of
 * `client` may also read their usage.
 */
export async function viewCluster(
  client: Client,
  own: NodeStatus,
  readsMetrics: boolean,
): Promise<ClusterHealth> {
  const survey = await surveyCluster(client, addressesIn(own), SURVEY_MS);
  const { findings, leader } = survey;
  const leading = findings.find(({ node, status }) => node === leader && status)?.status;
  const usages = await Promise.all(
    findings.map(({ address, status }) =>
      status && readsMetrics ? usageOf(client, address) : undefined,
    ),
  );
  const measured = findings.flatMap(({ status }, at) =>
    status === undefined || status.cluster !== survey.cluster ? [] : { status, usage: usages[at] },
  );
  const versions = measured.map(({ status }) => status.version);
  return {
    figures: figuresOf(measured, leading ?? survey.newest, timeOfDay()),
    isWritable: leader !== undefined && leading?.reason === undefined,
    health: describeHealth(survey),
    members: findings.map((finding, at) => ({
      ...viewMember(finding, survey, leading),
      ...(finding.status && viewResources(finding.status, usages[at], versions)),
    })),
  };
}

/** Returns where to reach a node and the other members. Its own entry may be out of date. */
export function addressesIn({ node, address, members }: NodeStatus): string[] {
  const others = members.filter(({ id }) => id !== node);
  return [...new Set([address, ...others.map((member) => member.address)])];
}

/**
 * Asks a node for its usage. Returns undefined if its data is not open.
 */
export async function usageOf(client: Client, address: string): Promise<NodeUsage | undefined> {
  try {
    return await client.usage(address, { timeoutMs: USAGE_MS });
  } catch (thrown) {
    if (isDleError(thrown)) return undefined;
    throw thrown;
  }
}

function viewResources(
  { version, uptimeMs, bytes: dataBytes }: NodeStatus,
  usage: NodeUsage | undefined,
  versions: readonly string[],
): Partial<MemberView> {
  const { memoryBytes, connections, diskFreeBytes } = usage ?? {};
  const isOutdated = versions.some(
    (one) => one.localeCompare(version, 'en', { numeric: true }) > 0,
  );
  return { version, isOutdated, uptimeMs, dataBytes, memoryBytes, connections, diskFreeBytes };
}

function viewMember(
  { node: id, address, status, error }: Finding,
  { leader }: Survey,
  leading: NodeStatus | undefined,
): MemberView {
  const member = leading?.members.find((one) => one.id === id);
  const isLearner = member?.kind === 'learner' && status?.role === 'follower';
  const silence = refusalIn(error) ? 'refuses to answer' : 'no answer';
  const role = status === undefined ? silence : isLearner ? 'learner' : ROLES[status.role];
  const complaint = status?.reason ?? status?.degraded;
  return {
    id,
    address,
    state: status?.degraded === undefined ? role : `${role}, degraded`,
    isLeader: id !== undefined && id === leader && status !== undefined,
    hasProblem: status === undefined || !HEALTHY.has(status.role) || complaint !== undefined,
    // Show no lag for a silent member, because a new leader assumes that it lacks the whole log.
    lag: id === leader || status === undefined ? undefined : member?.lag,
  };
}
